// The columns of a table: their names and types, and the document that a row makes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/column_survey.h"
#include "tools/import/csv_layout.h"
#include "tools/import/csv_parser.h"

namespace ashlar::tools {

// survey() sees every row, then choose_types() is called, and then append_document() for each row.
// No row may have more cells than the header, empty ones aside.
//
// Ownership: the constructor's arguments must outlive it. Threads: one.
class CsvColumns {
 public:
  CsvColumns(const CsvLayout& layout, const SourceOptions& options, const OnNote& on_note);

  void survey(const CsvRow& row);
  // Whether all cells surveyed so far in the first column are numbers.
  bool starts_with_numbers() const { return columns_[0].survey.has_only_numbers(); }

  // Tells the user of each choice. `has_exported_keys`: the keys are an export's first column.
  //   kInvalidArgument  a column's numbers are ambiguous, --text or --numeric names no column,
  //                     or a column of --numeric has other cells.
  Status choose_types(const TextInput& input, bool has_exported_keys);

  // False if a cell does not have its column's type, so that the file must have changed.
  bool append_document(const CsvRow& row, std::string* out) const;
  // The cell without the apostrophe that export puts before a formula, and without the
  // ObjectId(…) that mongoexport puts around an id.
  std::string_view text_of(std::string_view cell) const;
  bool is_null(std::string_view cell) const;

 private:
  struct Column {
    std::string name;    // empty if the column is left out
    std::string member;  // the name as JSON, with its colon
    ColumnSurvey survey;
    ColumnType type = ColumnType::kText;
    // About the cells that have a value.
    bool has_bare_cell = false;
    bool has_needless_quotes = false;

    bool is_quoted() const { return has_needless_quotes && !has_bare_cell; }
  };

  void choose_names();
  void restore_key_field();
  // Which columns are text whatever their cells look like.
  Result<std::vector<bool>> find_text_columns() const;
  bool is_null(const CsvRow& row, std::size_t at) const;
  Status choose_type(Column& column, const DecimalHints& hints, const TextInput& input) const;
  void report_types() const;
  void report_markers() const;
  bool append_cell(std::string_view cell, ColumnType type, std::string* out) const;

  const CsvLayout& layout_;
  const SourceOptions& options_;
  const OnNote& on_note_;
  std::vector<Column> columns_;
  uint64_t guarded_cells_ = 0;
};

}  // namespace ashlar::tools
