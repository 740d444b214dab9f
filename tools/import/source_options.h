// What the user has said about a file to import. Whatever is left out is guessed from the content.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/cell_date.h"

namespace ashlar::tools {

enum class SourceFormat : unsigned char {
  kGuess,
  kEntries,  // the lines of an export
  kJson,     // objects, one after another or in an array; entries or documents
  kTable,    // CSV or TSV
};

enum class Quoting : unsigned char {
  kGuess,  // standard, except for quotes in TSV that would join whole rows
  kStandard,
  kNone,
};

struct SourceOptions {
  SourceFormat format = SourceFormat::kGuess;
  std::string encoding;
  std::string key_field;  // one name, or several with commas between them
  std::string key_prefix;
  std::string array_name;      // the documents are in this array inside an object
  std::string members_name;    // this object maps keys to documents; "." is the outermost
  bool has_row_lines = false;  // each line is a JSON array of cells
  bool numbers_keys = false;
  bool has_integer_keys = false;  // even the text 1.0 makes the key 1
  bool skips_bad = false;
  bool with_ms = false;  // each $date has milliseconds, even if they are zero

  // For tables. Zero or empty means not given.
  char delimiter = 0;
  char decimal_mark = 0;
  std::optional<DateOrder> date_order;
  bool keeps_all_rows = false;  // even those that look like totals, or are cut off
  Quoting quoting = Quoting::kGuess;
  uint64_t header_line = 0;
  std::vector<std::string> column_names;  // there is no header
  std::vector<std::string> text_columns;
  std::vector<std::string> numeric_columns;
  std::vector<std::string> null_texts;
};

}  // namespace ashlar::tools
