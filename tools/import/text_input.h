// The text of a file to import: decompressed, in UTF-8, and without a byte order mark.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "env/posix/spool.h"
#include "tools/import/read_buffer.h"
#include "tools/import/transcode.h"

namespace ashlar::tools {

// The start of a text from which its format and layout are guessed.
inline constexpr std::size_t kSampleBytes = std::size_t{256} << 10;

struct RawInput {
  std::string name;
  ReadBytes read;
  std::function<Status()> rewind{};  // empty for a pipe
};

// Reads `spool`, which must outlive the result, from its start.
ReadBytes spool_reader(const Spool& spool);

// The text is not validated; parsers do that, because they know the line.
//
// Threads: one.
class TextInput {
 public:
  // An empty `encoding` means UTF-8. A byte order mark overrides it.
  static Result<std::unique_ptr<TextInput>> open(RawInput raw, std::string encoding);

  const std::string& name() const { return raw_.name; }
  // Whether the user or a byte order mark has named the encoding.
  bool has_stated_encoding() const { return !encoding_.empty(); }
  // Invalid after allow_rewind() and rewind().
  ReadBuffer& buffer() { return *buffer_; }

  // Call it before anything is consumed. It reads all of a pipe into a spool.
  Status allow_rewind();
  bool can_rewind() const { return raw_.rewind || spool_; }
  Status rewind();
  // From now on the text is only_array() of the rest. It invalidates buffer(), and lasts until
  // rewind().
  void narrow_to_array(const std::string& array_name);

  // The cause and the remedy for a byte of the text that is not UTF-8.
  std::string encoding_problem(char byte) const;
  // kInvalidArgument with "NAME, line N, PROBLEM".
  Status error_at(uint64_t line, std::string_view problem) const;

 private:
  TextInput(RawInput raw, std::string encoding);
  Status start();
  bool is_converted() const;

  const RawInput raw_;
  std::string encoding_;
  std::unique_ptr<Spool> spool_;
  std::unique_ptr<ReadBuffer> buffer_;
};

}  // namespace ashlar::tools
