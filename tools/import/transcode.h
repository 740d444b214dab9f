// Converts text to UTF-8 as it is read.
#pragma once

#include <memory>
#include <string>

#include "tools/import/read_buffer.h"

namespace ashlar::tools {

// The text of `input` in UTF-8. An invalid sequence becomes the byte 0xFF, which is never valid
// UTF-8, so that the parser can report it with its line.
//   kInvalidArgument  ICU does not know `encoding`.
Result<ReadBytes> transcode(std::unique_ptr<ReadBuffer> input, const std::string& encoding);

}  // namespace ashlar::tools
