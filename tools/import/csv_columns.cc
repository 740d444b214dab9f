#include "tools/import/csv_columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/try.h"
#include "document/json_reader.h"
#include "document/json_text.h"
#include "tools/format/csv_text.h"
#include "tools/format/json_text.h"
#include "tools/format/units.h"
#include "tools/import/cell_number.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostReportedColumns = 40;

std::string_view type_name(ColumnType type, bool is_grouped) {
  if (type == ColumnType::kBoolean) return "boolean";
  if (type == ColumnType::kJson) return "JSON";
  if (type == ColumnType::kPointNumber) return is_grouped ? "number like 1,234.5" : "number";
  if (type == ColumnType::kCommaNumber) return "number with a decimal comma";
  return "text";
}

bool needs_brackets(std::string_view name) {
  return std::ranges::any_of(name, [](unsigned char byte) {
    return byte < 0x80 && std::isalnum(byte) == 0 && byte != '_' && byte != '-';
  });
}

}  // namespace

CsvColumns::CsvColumns(const CsvLayout& layout, const SourceOptions& options, const OnNote& on_note)
    : layout_(layout), options_(options), on_note_(on_note), columns_(layout.header.size()) {
  for (const std::string& name : options.numeric_columns) {
    if (const auto found = find_name(layout.header, name)) {
      columns_[*found].survey = ColumnSurvey(/*is_numeric=*/true);
    }
  }
}

// R quotes the text "NA", and leaves a missing value bare.
bool CsvColumns::is_null(const CsvRow& row, std::size_t at) const {
  if (at >= row.cells.size() || is_null(row.cells[at])) return true;
  const Column& column = columns_[at];
  const bool may_be_marker =
      column.type != ColumnType::kText || (column.is_quoted() && !row.is_quoted[at]);
  return may_be_marker && is_missing_marker(row.cells[at]);
}

bool CsvColumns::is_null(std::string_view cell) const {
  return cell.empty() || std::ranges::find(options_.null_texts, cell) != options_.null_texts.end();
}

std::string_view CsvColumns::text_of(std::string_view cell) const {
  constexpr std::string_view kObjectId = "ObjectId(";
  constexpr std::size_t kObjectIdDigits = 24;
  if (cell.size() == kObjectId.size() + kObjectIdDigits + 1 && cell.starts_with(kObjectId) &&
      cell.ends_with(')')) {
    return cell.substr(kObjectId.size(), kObjectIdDigits);
  }
  // ="007" is how reports make a spreadsheet keep leading zeros.
  if (!layout_.is_export && cell.size() > 3 && cell.starts_with("=\"") &&
      cell.find('"', 2) == cell.size() - 1) {
    return cell.substr(2, cell.size() - 3);
  }
  const bool is_guarded = layout_.is_export && cell.starts_with('\'') && needs_formula_guard(cell);
  return is_guarded ? cell.substr(1) : cell;
}

void CsvColumns::survey(const CsvRow& row) {
  for (std::size_t at = 0; at < std::min(row.cells.size(), columns_.size()); ++at) {
    const std::string_view cell = row.cells[at];
    if (is_null(cell)) continue;
    Column& column = columns_[at];
    column.survey.add(cell, row.line);
    if (!row.is_quoted[at]) {
      column.has_bare_cell = column.has_bare_cell || !is_missing_marker(cell);
    } else if (!column.has_needless_quotes) {
      column.has_needless_quotes = cell.find_first_of(",;|\t\"\r\n ") == std::string_view::npos;
    }
    if (cell[0] == '\'' && text_of(cell).size() < cell.size()) ++guarded_cells_;
  }
}

void CsvColumns::choose_names() {
  std::set<std::string, std::less<>> taken(layout_.header.begin(), layout_.header.end());
  std::map<std::string, std::size_t> uses;
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    const std::string written(text_of(layout_.header[at]));
    Column& column = columns_[at];
    if (written.empty() && column.survey.is_empty()) continue;
    column.name = written;
    if (written.empty() || ++uses[written] > 1) {
      column.name = written.empty() ? fmt::format("column_{}", at + 1)
                                    : fmt::format("{}_{}", written, uses[written]);
      while (!taken.insert(column.name).second) column.name += '_';
      on_note_(fmt::format("column {} has no name of its own, and is stored as {}", at + 1,
                           quoted_excerpt(column.name)));
    }
    append_json_string(column.name, &column.member);
    column.member += ':';
  }
}

// An export has the entry's key in the column "key", and a field of that name in "value.key".
void CsvColumns::restore_key_field() {
  const auto field = std::ranges::find(columns_, "value.key", &Column::name);
  if (field == columns_.end()) return;
  field->name = std::exchange(columns_[0].name, {});
  field->member = columns_[0].member;
}

Result<std::vector<bool>> CsvColumns::find_text_columns() const {
  std::vector<bool> is_text(columns_.size());
  for (const bool names_text : {false, true}) {
    for (const std::string& name : names_text ? options_.text_columns : options_.numeric_columns) {
      const auto found = find_name(layout_.header, name);
      if (!found) {
        return Status::invalid_argument(fmt::format("{}: there is no column {}",
                                                    names_text ? "--text" : "--numeric",
                                                    quoted_excerpt(name)));
      }
      is_text[*found] = names_text;
    }
  }
  // Quotes mean text only in a table that leaves other numbers bare.
  const bool has_bare_numbers = std::ranges::any_of(columns_, [](const Column& column) {
    return column.has_bare_cell && column.survey.has_only_numbers();
  });
  for (std::size_t at = 0; at < columns_.size() && has_bare_numbers; ++at) {
    const Column& column = columns_[at];
    if (is_text[at] || !column.is_quoted() || column.survey.is_numeric()) continue;
    is_text[at] = true;
    if (!column.survey.has_only_numbers()) continue;
    on_note_(
        fmt::format("note: the column {0} is stored as text, because it is in quotes and other "
                    "numbers are not; --numeric {0} stores numbers",
                    quoted_excerpt(column.name)));
  }
  return is_text;
}

Status CsvColumns::choose_types(const TextInput& input, bool has_exported_keys) {
  choose_names();
  if (has_exported_keys) restore_key_field();
  ASHLAR_TRY_ASSIGN(const std::vector<bool> is_text, find_text_columns());
  DecimalHints hints = {.given = options_.decimal_mark, .delimiter = layout_.delimiter};
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    if (!is_text[at]) columns_[at].survey.add_to(&hints);
  }
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    if (is_text[at] || columns_[at].name.empty()) continue;
    ASHLAR_TRY(choose_type(columns_[at], hints, input));
  }
  report_types();
  report_markers();
  return {};
}

Status CsvColumns::choose_type(Column& column, const DecimalHints& hints,
                               const TextInput& input) const {
  column.type = column.survey.type(column.name, hints, layout_.is_export);
  if (column.type == ColumnType::kAmbiguous) {
    const CellExample& cell = column.survey.ambiguous_cell();
    return input.error_at(
        cell.line,
        fmt::format("{} in the column {} is ambiguous: its mark may be decimal or separate "
                    "thousands; give --decimal point or --decimal comma, or keep it as text with "
                    "--text COLUMN",
                    cell.text, quoted_excerpt(column.name)));
  }
  if (column.type == ColumnType::kText && column.survey.is_numeric()) {
    const CellExample cell = column.survey.spoiling_cell(hints.given);
    return input.error_at(cell.line,
                          fmt::format("--numeric: {} in the column {} is not a number like the "
                                      "others; correct it, or store it as null with --null TEXT",
                                      cell.text, quoted_excerpt(column.name)));
  }
  const std::string doubt = column.survey.doubt(column.name, column.type, hints);
  if (doubt.empty()) return {};
  on_note_(fmt::format("warning: the column {} {}", quoted_excerpt(column.name), doubt));
  return {};
}

void CsvColumns::report_markers() const {
  std::vector<std::string> names;
  std::string_view example;
  for (const Column& column : columns_) {
    if (column.type == ColumnType::kText || column.survey.marker_cell().line == 0) continue;
    names.push_back(column.name);
    example = column.survey.marker_cell().text;
  }
  if (names.empty()) return;
  on_note_(fmt::format("note: cells such as {} are stored as null in {}; --text COLUMNS keeps them",
                       example, name_list(names)));
}

void CsvColumns::report_types() const {
  std::string list;
  for (std::size_t at = 0; at < std::min(columns_.size(), kMostReportedColumns); ++at) {
    const Column& column = columns_[at];
    if (column.name.empty()) continue;
    list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", quoted_excerpt(column.name),
                        type_name(column.type, column.survey.is_grouped(column.type)));
  }
  if (list.empty()) return;
  on_note_(fmt::format("columns: {}{}", list, columns_.size() > kMostReportedColumns ? ", …" : ""));
  if (const auto odd = std::ranges::find_if(columns_, needs_brackets, &Column::name);
      odd != columns_.end()) {
    on_note_(fmt::format("note: in a query, write a field such as {0} as $[{0}]",
                         quoted_excerpt(odd->name)));
  }
  if (guarded_cells_ > 0) {
    on_note_(fmt::format("the apostrophe that guards against formulas is removed from {}",
                         human_count(guarded_cells_, "cell", "cells")));
  }
}

bool CsvColumns::append_document(const CsvRow& row, std::string* out) const {
  char separator = '{';
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    const Column& column = columns_[at];
    if (column.name.empty()) continue;
    *out += separator;
    *out += column.member;
    separator = ',';
    if (is_null(row, at)) {
      *out += "null";
    } else if (!append_cell(row.cells[at], column.type, out)) {
      return false;
    }
  }
  *out += separator == '{' ? "{}" : "}";
  return true;
}

bool CsvColumns::append_cell(std::string_view cell, ColumnType type, std::string* out) const {
  if (type == ColumnType::kText) {
    append_json_string(text_of(cell), out);
    return true;
  }
  if (type == ColumnType::kBoolean) {
    const bool is_true = is_word(cell, "true");
    *out += is_true ? "true" : "false";
    return is_true || is_word(cell, "false");
  }
  if (type == ColumnType::kJson) {
    if (!check_json_document(cell).ok()) return false;
    *out += compact_json(cell);
    return true;
  }
  const auto number =
      read_cell_number(cell, type == ColumnType::kCommaNumber ? ',' : '.', /*accepts_codes=*/true);
  if (number) number->append_json(out);
  return number.has_value();
}

}  // namespace ashlar::tools
