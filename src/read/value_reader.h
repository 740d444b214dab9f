// Following a pointer to a large value.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/value_pointer.h"
#include "version/version.h"

namespace ashlar {

// The value that `encoded_pointer` leads to, which must have been stored under `key`: without a
// copy if the value file is in memory; otherwise it is read into *buffer. The view is valid under
// the caller's EpochGuard, and as long as the buffer. kCorruption if it is not there, or not that
// key's.
Result<std::string_view> view_pointed_value(const Version& version, std::string_view key,
                                            std::string_view encoded_pointer, std::string* buffer);

// Brings that value closer; false if it is not in memory. Under an EpochGuard.
bool prefetch_pointed_value(const Version& version, std::string_view encoded_pointer);

// kCorruption if these are not an encoded pointer's bytes.
Status decode_pointer(std::string_view encoded, ValuePointer* pointer);
// kCorruption, which says that the file is not there.
Status missing_value_file(const ValuePointer& pointer);

// Copies the bytes from `offset` on into `part`, without reading all of the value each time. False
// if view_pointed_value() must be used instead: the file is resident, a segment, or not in
// `version`.
Result<bool> read_pointed_part(const Version& version, std::string_view key,
                               const ValuePointer& pointer, uint64_t offset, std::span<char> part);

}  // namespace ashlar
