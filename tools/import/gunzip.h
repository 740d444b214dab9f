// Decompresses gzip (RFC 1952) as it is read.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "tools/import/read_buffer.h"

namespace ashlar::tools {

inline constexpr std::string_view kGzipMagic = "\x1f\x8b";

// The content of all members of the gzip stream in `input`. Reading fails with kInvalidArgument,
// and with `name` in the message, if the stream is damaged or cut short.
ReadBytes gunzip(std::unique_ptr<ReadBuffer> input, std::string name);

}  // namespace ashlar::tools
