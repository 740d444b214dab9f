// The payloads of DUMP and RESTORE: a type byte and a value as in an RDB file, the RDB version (2
// bytes), and a checksum of all that (8).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "types/store.h"

namespace ashlar::redis::rdb {

// Of what Store::load() gave for a key that exists, in the oldest version that can hold it. The
// payload is charged to the allowance.
Result<std::string> dump_payload(Store& store, Key key, const Object& object);

// Nullopt if the version is unknown or the checksum is wrong. As in Redis 8.8, 0 is no checksum.
std::optional<unsigned> payload_version(std::string_view payload);

// Replaces the key with a payload of that version. After an error the caller undoes the writes.
//   kInvalidArgument  the payload is malformed.
//   kUnsupported      Ashlar lacks its type, or the database the format version for its content.
Status restore_payload(Store& store, Key key, std::string_view payload, unsigned version,
                       uint64_t expires_at_ms);

// The payload of FUNCTION DUMP has an opcode and the code of each library in place of a value.
Result<std::string> dump_libraries(const std::vector<std::string_view>& codes,
                                   Allowance* allowance);
// For a payload that has a payload_version(). kInvalidArgument if it is malformed, and kTooLarge if
// the libraries take more than `maximum_bytes`.
Result<std::vector<std::string>> read_libraries(std::string_view payload,
                                                std::size_t maximum_bytes);

}  // namespace ashlar::redis::rdb
