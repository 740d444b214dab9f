// Finds the delimiter, the header and the key column of a table from its first rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

struct CsvLayout {
  char delimiter = ',';
  uint64_t header_line = 0;              // the data rows start after it
  std::vector<std::string> header;       // as written; a name may be empty or repeated
  std::vector<std::size_t> key_columns;  // empty: the rows are numbered
  // The first column is "key", as in the tables that export and find write.
  bool is_export = false;
  // Only that name is in quotes, which marks an export whose cells show their types (FieldTable).
  bool is_typed = false;
};

// Consumes nothing. A text without rows has a layout without columns.
//   kInvalidArgument  the header is unclear or lacks a column of --key; the message says what to
//   type.
Result<CsvLayout> find_csv_layout(TextInput& input, const SourceOptions& options,
                                  const OnNote& on_note);

}  // namespace ashlar::tools
