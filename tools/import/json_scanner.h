// Cuts a stream of JSON into records: the objects of JSON Lines, of indented JSON, or of an array.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "tools/import/text_input.h"

namespace ashlar::tools {

// Lines end with LF, CRLF or CR. Columns count bytes.
struct TextPosition {
  void advance(std::string_view text);

  uint64_t line = 1;
  uint64_t column = 1;
  bool after_return = false;
};

struct JsonRecord {
  TextPosition start;
  std::string_view text;     // not validated; in place until the scanner's next call
  std::string_view problem;  // in place of a text: what is wrong between records
};

// Only quotes and brackets are paired. After a record in which they do not pair, the scanner
// resumes at the next line that can start one. It reads no further than the end of a record's last
// line, so that it can follow a live pipe.
//
// Threads: one.
class JsonScanner {
 public:
  // `has_row_lines`: an array on a line of its own is one record, and not a list of them.
  JsonScanner(TextInput& input, bool has_row_lines)
      : input_(input), buffer_(input.buffer()), allows_array_(!has_row_lines) {}

  // False at the end.
  //   kTooLarge         a record has more than 3 GiB.
  //   kInvalidArgument  the last record was broken, and no later one can be found reliably.
  Result<bool> next(JsonRecord* record);
  bool in_array() const { return in_array_; }

 private:
  enum class After : unsigned char { kOpening, kElement, kComma, kProblem };

  Status skip_blanks();
  Status skip_broken_record();
  // Consumes a comma or the closing bracket of the array. True if `record` now has a problem.
  bool take_punctuation(char sign, JsonRecord* record);
  Status take_container(JsonRecord* record);
  Status take_broken(std::size_t length, JsonRecord* record);
  Status take_stray(JsonRecord* record);
  void take(std::size_t length, JsonRecord* record);
  void consume(std::size_t length);

  // Reads more of a record; false at the end of the input.
  Result<bool> more();
  // The offset of the first byte from `from` on that `matches`, or of the end of the input.
  template <typename Predicate>
  Result<std::size_t> find(std::size_t from, Predicate matches);

  const TextInput& input_;
  ReadBuffer& buffer_;
  TextPosition position_;
  bool starts_line_ = true;  // only blanks precede position_ in its line
  bool allows_array_;
  bool in_array_ = false;
  After after_ = After::kOpening;
  TextPosition comma_;
  uint64_t broken_column_ = 0;  // of an indented record whose other lines are to be skipped
  bool is_lost_ = false;
};

}  // namespace ashlar::tools
