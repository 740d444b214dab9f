// Checking that collections agree with their heads, and rebuilding those that do not.
//
// A collection is sound if its head decodes, its owner record names its key, and its members and
// items agree with the head and with each other. Records whose head is gone are no fault: the
// sweeper removes them.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "ashlar/status.h"

namespace ashlar {
class Engine;
class WriteCompanionSource;
}  // namespace ashlar

namespace ashlar::redis {

// Further collections are only counted, in a last line.
inline constexpr std::size_t kMaximumCollectionsListed = 10'000;

// Appends a line for each collection that is not sound. kAborted once go_on() returns false.
Status verify_collections(Engine& engine, const std::function<bool()>& go_on,
                          std::vector<std::string>* problems);

// Rebuilds each such collection from its remaining records, or deletes its key if none remains, and
// appends a line that says so. Also removes records without an owner, which the sweeper would never
// find. The files must be undamaged, and no server may be running on the database.
Status mend_collections(Engine& engine, const WriteCompanionSource& indexes,
                        std::vector<std::string>* notes);

}  // namespace ashlar::redis
