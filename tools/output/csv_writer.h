// Rows of JSON values as CSV or TSV.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/status.h"
#include "env/posix/spool.h"
#include "tools/output/output.h"

namespace ashlar::tools {

inline constexpr std::size_t kMostFieldColumns = 1000;

struct CsvStyle {
  char delimiter = ',';
  bool guards_formulas = true;
};

// Formats cells and prints lines. Threads: one.
class CsvWriter {
 public:
  CsvWriter(const Output& out, CsvStyle style) : out_(out), style_(style) {}

  // The cell for a user's text. Numbers need no such care: -5 must stay a number.
  std::string text_cell(std::string_view text) const;
  std::string line(const std::vector<std::string>& cells,
                   const std::vector<bool>& is_quoted = {}) const;
  // Prints a line() with `empty_cells` more cells, and a line end.
  void print(std::string line, std::size_t empty_cells = 0) const;

 private:
  const Output& out_;
  const CsvStyle style_;
};

// A table with the key and a column for each member of the documents, in order of appearance. The
// header depends on all rows, so they are spooled until finish(). Values other than objects, and
// objects that would add too many columns, go into the column "value".
//
// Text that looks like another value is in quotes or, if it looks like an object or an array, after
// an apostrophe. The header's "key" is then in quotes too, which tells import not to guess types.
//
// Threads: one.
class FieldTable {
 public:
  // `is_typed`: the header has that mark in any case.
  FieldTable(const Output& out, CsvStyle style, bool is_typed = false)
      : writer_(out, style), is_typed_(is_typed) {}

  // `value` may be any bytes. Errors are those of Spool.
  Status add(std::string_view key, std::string_view value);
  // kAborted after an interrupt.
  Status finish();
  // The number of values in the column "value" that were not members.
  uint64_t whole_values() const { return whole_values_; }

 private:
  // False, with nothing changed, if the object has too many new members.
  bool add_members(std::string_view object);
  void set_json(const std::string& name, std::string_view json);
  void set_text(const std::string& name, std::string text);
  void set_cell(const std::string& name, std::string text, bool is_quoted = false);
  std::vector<std::string> header() const;

  const CsvWriter writer_;
  std::map<std::string, std::size_t> columns_;  // the key's column is 0
  bool is_typed_;
  uint64_t whole_values_ = 0;
  std::vector<std::string> cells_;  // of the current row
  std::vector<bool> is_quoted_;
  Spool rows_;
};

}  // namespace ashlar::tools
