// What the stored records of ashlar-server mean.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::tools {

// For example `member "f" of collection 17`, or `hash of size 2, inline`. Empty for any other
// record. `value` is nullopt for a deletion and for a value in a value file.
std::string server_record_text(std::string_view stored, std::optional<std::string_view> value,
                               uint64_t expiry);

}  // namespace ashlar::tools
