#include "tools/import/csv_columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/try.h"
#include "document/json_reader.h"
#include "document/json_text.h"
#include "tools/import/cell_number.h"
#include "tools/import/document_keys.h"
#include "tools/io/csv_text.h"
#include "tools/io/json_text.h"
#include "tools/io/units.h"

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

}  // namespace

CsvColumns::CsvColumns(const CsvLayout& layout, const SourceOptions& options, const OnNote& on_note)
    : layout_(layout), options_(options), on_note_(on_note), columns_(layout.header.size()) {}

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
    columns_[at].survey.add(cell, row.line);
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

Status CsvColumns::choose_types(const TextInput& input) {
  choose_names();
  std::vector<bool> is_text(columns_.size());
  for (const std::string& name : options_.text_columns) {
    const auto found = find_name(layout_.header, name);
    if (!found)
      return Status::invalid_argument("--text: there is no column " + quoted_excerpt(name));
    is_text[*found] = true;
  }
  DecimalHints hints = {.given = options_.decimal_mark, .delimiter = layout_.delimiter};
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    if (!is_text[at]) columns_[at].survey.add_to(&hints);
  }
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    if (!is_text[at]) ASHLAR_TRY(choose_type(columns_[at], hints, input));
  }
  report_types();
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
  // Spreadsheets separate with tabs in every locale, so the delimiter says nothing about the mark.
  if (const CellExample& cell = column.survey.ambiguous_cell();
      cell.line != 0 && column.type == ColumnType::kPointNumber && hints.delimiter == '\t' &&
      hints.given == 0 && !hints.has_points) {
    on_note_(fmt::format(
        "warning: {} in line {} of the column {} is read with a decimal point; if the point "
        "separates thousands, give --decimal comma",
        cell.text, cell.line, quoted_excerpt(column.name)));
  }
  if (column.type != ColumnType::kText) return {};
  if (const CellExample amount = column.survey.amount_cell(); amount.line != 0) {
    on_note_(
        fmt::format("warning: the column {} is stored as text, because {} in line {} has a unit, "
                    "a currency or an accounting sign; save it as plain numbers to compare them",
                    quoted_excerpt(column.name), amount.text, amount.line));
  } else if (const CellExample cell = column.survey.spoiling_cell(hints.given); cell.line != 0) {
    on_note_(
        fmt::format("warning: the column {} is stored as text, because {} in line {} is not a "
                    "number like the others; correct it, or store it as null with --null TEXT",
                    quoted_excerpt(column.name), cell.text, cell.line));
  }
  return {};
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
  const auto has_dot = [](const Column& column) {
    return column.name.find('.') != std::string::npos;
  };
  if (const auto dotted = std::ranges::find_if(columns_, has_dot); dotted != columns_.end()) {
    on_note_(fmt::format("note: {0} is one field, not a nested one; in a query, write it as $[{0}]",
                         quoted_excerpt(dotted->name)));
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
    if (at >= row.cells.size() || is_null(row.cells[at])) {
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
    const bool is_true = equal_ignoring_case(cell, "true");
    *out += is_true ? "true" : "false";
    return is_true || equal_ignoring_case(cell, "false");
  }
  if (type == ColumnType::kJson) {
    *out += compact_json(cell);
    return check_json_document(cell).ok();
  }
  const auto number = read_cell_number(cell, type == ColumnType::kCommaNumber ? ',' : '.');
  if (number) number->append_json(out);
  return number.has_value();
}

}  // namespace ashlar::tools
