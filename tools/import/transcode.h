// Converts text to UTF-8 as it is read.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "tools/import/read_buffer.h"

namespace ashlar::tools {

inline constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
inline constexpr std::size_t kLongestMarkBytes = 4;

// ICU's name for the encoding whose byte order mark `text` starts with; empty if it has none.
std::string_view marked_encoding(std::string_view text);

// The text of `input` in UTF-8, including its byte order mark. An invalid sequence becomes the byte
// 0xFF, which is never valid UTF-8, so that the parser can report it with its line.
//   kInvalidArgument  ICU does not know `encoding`, or the name leaves the byte order open.
Result<ReadBytes> transcode(std::unique_ptr<ReadBuffer> input, const std::string& encoding);

}  // namespace ashlar::tools
