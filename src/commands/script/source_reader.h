// Hands a script's source text to LuaJIT's compiler.
#pragma once

#include <cstddef>
#include <string_view>

namespace ashlar::redis::script_commands {

// Lua 5.1 reads an unknown escape such as '\.' as the character itself, and LuaJIT refuses it. The
// reader therefore leaves out the backslashes of such escapes.
//
// Ownership: the source must outlive the reader. Threads: one.
class SourceReader {
 public:
  explicit SourceReader(std::string_view source) : source_(source) {}

  // Returns the next piece of at most `maximum_bytes`, which is empty only at the end.
  std::string_view next(std::size_t maximum_bytes);

 private:
  // Advances `scanned_` to the next unknown escape, or to the end.
  void scan();

  std::string_view source_;
  std::size_t delivered_ = 0;
  std::size_t scanned_ = 0;
  char quote_ = 0;  // of the string that `scanned_` is in
};

}  // namespace ashlar::redis::script_commands
