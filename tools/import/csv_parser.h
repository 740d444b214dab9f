// Splits CSV (RFC 4180) and TSV into rows and cells.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::tools {

// Views into the text or the parser, valid until the next row is parsed.
struct CsvRow {
  uint64_t line = 0;  // on which it starts
  std::string_view text;
  std::vector<std::string_view> cells;  // empty cells at the end are included
  std::vector<bool> is_quoted;          // for each cell
  bool has_line_end = false;
  std::string_view problem;  // why it has no cells
};

// Rows end with LF, CRLF or CR. Blanks around a cell are dropped unless they are inside quotes.
// Inside quotes CRLF becomes LF, and so does CR if the rows end with it. A quote within an unquoted
// cell is text; in TSV, which is often written without quoting, so is one that does not pair.
//
// Threads: one.
class CsvParser {
 public:
  // `keeps_returns`: line ends inside quotes stay as they are.
  CsvParser(char delimiter, bool reads_quotes, bool keeps_returns = false)
      : delimiter_(delimiter), reads_quotes_(reads_quotes), keeps_returns_(keeps_returns) {}

  // Parses the row at the start of `text` and returns its length, or 0 if it needs more text.
  // `is_last`: there is none. A row with a problem ends with its first line.
  std::size_t parse(std::string_view text, bool is_last, CsvRow* row);
  // Replaces the last row by its first line alone. `text` is the same as before.
  std::size_t parse_first_line(std::string_view text, CsvRow* row);
  // The line on which the next row starts.
  uint64_t line() const { return line_; }

 private:
  bool is_padding(char byte) const { return (byte == ' ' || byte == '\t') && byte != delimiter_; }
  bool ends_cell(char byte) const { return byte == delimiter_ || byte == '\n' || byte == '\r'; }
  std::size_t skip_padding(std::string_view text, std::size_t at) const;
  // These return the offset after the cell. npos: it is not quoted properly.
  std::size_t take_plain(std::string_view text, std::size_t at, CsvRow* row) const;
  std::size_t take_quoted(std::string_view text, std::size_t at, bool is_last, CsvRow* row);
  std::size_t refuse(std::string_view problem, std::string_view text, bool is_last, CsvRow* row);
  std::size_t finish(std::string_view text, std::size_t end, bool is_last, CsvRow* row);
  std::string_view decode(std::string_view cell);

  const char delimiter_;
  const bool reads_quotes_;
  const bool keeps_returns_;
  uint64_t line_ = 1;
  bool rows_end_with_return_ = false;
  std::vector<std::size_t> encoded_;  // the cells with doubled quotes or line breaks
  std::string decoded_;
};

}  // namespace ashlar::tools
