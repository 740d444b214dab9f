#include "tools/import/csv_columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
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
#include "tools/import/cell_text.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kMostReportedColumns = 40;

using ColumnKind = ColumnType::Kind;

std::string_view type_name(ColumnKind kind) {
  constexpr std::array kNames = {"text", "boolean", "JSON", "number", "date"};
  return kNames[std::to_underlying(kind)];
}

// Empty if the cell is no date.
std::string iso_date_text(std::string_view cell, DateOrder order) {
  if (is_iso_date(cell)) return std::string(cell);
  const auto date = read_cell_date(cell);
  const auto day = date ? date->day(order) : std::nullopt;
  if (!date || !day) return {};
  return fmt::format("{}-{:02}-{:02}{}", static_cast<int>(day->year()),
                     static_cast<unsigned>(day->month()), static_cast<unsigned>(day->day()),
                     date->time);
}

bool needs_brackets(std::string_view name) {
  return std::ranges::any_of(name, [](unsigned char byte) {
    return byte < 0x80 && std::isalnum(byte) == 0 && byte != '_' && byte != '-';
  });
}

}  // namespace

CsvColumns::CsvColumns(const CsvLayout& layout, const SourceOptions& options, const OnNote& on_note)
    : layout_(layout), options_(options), on_note_(on_note), columns_(layout.header.size()) {
  for (const auto stated : {ColumnSurvey::Stated::kNumeric, ColumnSurvey::Stated::kText}) {
    const bool is_text = stated == ColumnSurvey::Stated::kText;
    for (const std::string& name : is_text ? options.text_columns : options.numeric_columns) {
      if (const auto found = find_name(layout.header, name))
        columns_[*found].survey = ColumnSurvey(stated);
    }
  }
}

// R quotes the text "NA", and leaves a missing value bare.
bool CsvColumns::is_null(const CsvRow& row, std::size_t at) const {
  if (at >= row.cells.size() || is_null(row.cells[at])) return true;
  const Column& column = columns_[at];
  const bool may_be_marker =
      column.type.kind != ColumnKind::kText || (column.survey.is_quoted() && !row.is_quoted[at]);
  return may_be_marker && is_missing_marker(row.cells[at]);
}

bool CsvColumns::is_null(std::string_view cell) const {
  return cell.empty() || std::ranges::find(options_.null_texts, cell) != options_.null_texts.end();
}

std::string_view CsvColumns::text_of(std::string_view cell) const {
  constexpr std::string_view kObjectId = "ObjectId(";
  constexpr std::size_t kObjectIdDigits = 24;
  if (!layout_.is_typed && cell.size() == kObjectId.size() + kObjectIdDigits + 1 &&
      cell.starts_with(kObjectId) && cell.ends_with(')')) {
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

RowSums CsvColumns::survey(const CsvRow& row) {
  RowSums sums;
  const std::size_t width = std::min(row.cells.size(), columns_.size());
  for (std::size_t at = 0; at < width; ++at) {
    const std::string_view cell = row.cells[at];
    if (is_null(cell)) continue;
    if (const uint64_t terms = columns_[at].survey.add(cell, row.is_quoted[at], row.line)) {
      ++sums.columns;
      sums.terms = std::max(sums.terms, terms);
    }
    if (cell[0] == '\'' && text_of(cell).size() < cell.size()) ++guarded_cells_;
  }
  return sums;
}

void CsvColumns::choose_names() {
  std::set<std::string, std::less<>> taken(layout_.header.begin(), layout_.header.end());
  std::map<std::string, std::size_t> uses;
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    const std::string written(text_of(layout_.header[at]));
    Column& column = columns_[at];
    const bool lacks_name = written.empty() && !layout_.is_typed;
    if (lacks_name && column.survey.is_empty()) continue;
    column.name = written;
    if (lacks_name || ++uses[written] > 1) {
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

// Undoes kKeyGuard, which a table without types has only before "key". That field takes the place
// of the entry's key.
void CsvColumns::restore_key_field() {
  for (Column& column : columns_) {
    if (!column.name.starts_with(kKeyGuard) || !needs_key_guard(column.name)) continue;
    if (!layout_.is_typed && column.name != "value.key") continue;
    column.name.erase(0, kKeyGuard.size());
    column.member.erase(1, kKeyGuard.size());
    if (column.name == "key") columns_[0].member.clear();
  }
}

Status CsvColumns::choose_types(const TextInput& input,
                                const std::vector<std::size_t>& key_columns) {
  choose_names();
  if (layout_.is_export && key_columns == std::vector<std::size_t>{0}) restore_key_field();
  for (const auto* names : {&options_.numeric_columns, &options_.text_columns}) {
    for (const std::string& name : *names) {
      if (find_name(layout_.header, name)) continue;
      return Status::invalid_argument(fmt::format(
          "{}: there is no column {}", names == &options_.text_columns ? "--text" : "--numeric",
          quoted_excerpt(name)));
    }
  }
  if (layout_.is_typed) return {};
  TableHints hints = {.given_mark = options_.decimal_mark,
                      .given_order = options_.date_order,
                      .delimiter = layout_.delimiter,
                      .allows_json = layout_.is_export};
  for (const Column& column : columns_) column.survey.add_to(&hints);
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    Column& column = columns_[at];
    if (column.member.empty()) continue;
    // pandas and R leave the column of their row names unnamed.
    const bool is_key =
        std::ranges::contains(key_columns, at) || (at == 0 && layout_.header[0].empty());
    column.type = column.survey.type(column.name, is_key, hints);
    if (column.type.problem.empty()) continue;
    const CellExample& cell = column.type.unclear_cell;
    return input.error_at(
        cell.line,
        fmt::format("{0} in the column {1} {2}, or keep the column as text with --text {1}",
                    cell.text, quoted_excerpt(column.name), column.type.problem));
  }
  report_types();
  report_markers();
  return {};
}

std::string CsvColumns::key_text(std::string_view cell, std::size_t column) const {
  const ColumnType& type = columns_[column].type;
  if (type.kind == ColumnKind::kDate && !is_missing_marker(cell))
    return iso_date_text(cell, type.date_order);
  if (type.kind != ColumnKind::kNumber || layout_.is_export || is_digits(cell))
    return std::string(text_of(cell));
  auto number = read_cell_number(cell, type.decimal_mark);
  if (!number) return std::string(cell);
  // Beside the id 1.1, the id 1.0 is meant as it is written.
  if (number->is_whole() && columns_[column].survey.has_only_integers()) number->fraction = {};
  std::string text;
  number->append_json(&text);
  return text;
}

void CsvColumns::report_markers() const {
  std::vector<std::string> names;
  std::string_view example;
  for (const Column& column : columns_) {
    if (column.type.kind == ColumnKind::kText || column.survey.marker_cell().line == 0) continue;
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
    if (column.member.empty()) continue;
    list += fmt::format("{}{} ({}{})", list.empty() ? "" : ", ", quoted_excerpt(column.name),
                        type_name(column.type.kind), column.type.details);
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
    if (column.member.empty()) continue;
    *out += separator;
    *out += column.member;
    separator = ',';
    if (layout_.is_typed && at < row.cells.size()) {
      append_typed_cell(row.cells[at], row.is_quoted[at] || at == 0, out);
    } else if (is_null(row, at)) {
      *out += "null";
    } else if (!append_cell(row.cells[at], column.type, out)) {
      return false;
    }
  }
  *out += separator == '{' ? "{}" : "}";
  return true;
}

// The inverse of FieldTable::set_json().
void CsvColumns::append_typed_cell(std::string_view cell, bool is_quoted, std::string* out) const {
  if (cell.empty() && !is_quoted) {
    *out += "null";
  } else if ((!is_quoted || cell.starts_with('{') || cell.starts_with('[')) && is_json(cell)) {
    *out += compact_json(cell);
  } else {
    const bool is_guarded = cell.starts_with('\'') && needs_json_guard(cell);
    append_json_string(is_guarded ? cell.substr(1) : text_of(cell), out);
  }
}

bool CsvColumns::append_cell(std::string_view cell, const ColumnType& type,
                             std::string* out) const {
  if (type.kind == ColumnKind::kText || (type.kind == ColumnKind::kDate && is_iso_date(cell))) {
    append_json_string(text_of(cell), out);
    return true;
  }
  if (type.kind == ColumnKind::kDate) {
    const std::string date = iso_date_text(cell, type.date_order);
    append_json_string(date, out);
    return !date.empty();
  }
  if (type.kind == ColumnKind::kBoolean) {
    const std::optional<bool> value = read_cell_boolean(cell);
    *out += value == true ? "true" : "false";
    return value.has_value();
  }
  if (type.kind == ColumnKind::kJson) {
    if (!check_json_document(cell).ok()) return false;
    *out += compact_json(cell);
    return true;
  }
  const auto number = read_cell_number(cell, type.decimal_mark, /*accepts_codes=*/true);
  if (number) number->append_json(out);
  return number.has_value();
}

}  // namespace ashlar::tools
