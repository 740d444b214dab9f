// Choosing a key of a database at random.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "types/store.h"

namespace ashlar::redis {

// Nullopt if the database is empty. The choice is uniform among up to 1,024 keys. In a larger
// database it follows the engine's estimates of range sizes, which include deleted keys and old
// versions, and the cost grows with the logarithm of the size.
Result<std::optional<std::string>> random_key(Store& store, int database,
                                              const std::function<uint64_t()>& random);

}  // namespace ashlar::redis
