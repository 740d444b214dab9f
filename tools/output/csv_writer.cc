#include "tools/output/csv_writer.h"

#include <cstdint>
#include <utility>

#include "base/try.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "document/utf8.h"
#include "tools/format/csv_text.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {
namespace {

// Precedes each line in the spool.
struct SpooledRow {
  uint64_t cells = 0;
  uint64_t bytes = 0;
};

}  // namespace

std::string CsvWriter::text_cell(std::string_view text) const {
  std::string cell = out_.is_terminal() ? escape(text) : std::string(text);
  if (style_.guards_formulas && needs_formula_guard(cell)) cell.insert(cell.begin(), '\'');
  return cell;
}

std::string CsvWriter::line(const std::vector<std::string>& cells) const {
  return csv_line(cells, style_.delimiter);
}

void CsvWriter::print(std::string line, std::size_t empty_cells) const {
  out_.bytes(line.append(empty_cells, style_.delimiter).append("\r\n"));
}

Status FieldTable::add(std::string_view key, std::string_view value) {
  std::vector<std::string> cells = {writer_.text_cell(key)};
  if (!check_json_document(value).ok()) {
    set_cell("value", writer_.text_cell(is_utf8(value) ? std::string(value) : escape(value)),
             &cells);
  } else if (const std::string json = compact_json(value);
             !json.starts_with('{') || !add_members(json, &cells)) {
    set_cell("value", json_cell(json), &cells);
  }
  const std::string line = writer_.line(cells);
  const SpooledRow row = {.cells = cells.size(), .bytes = line.size()};
  ASHLAR_TRY(rows_.append({reinterpret_cast<const char*>(&row), sizeof row}));
  return rows_.append(line);
}

bool FieldTable::add_members(std::string_view object, std::vector<std::string>* cells) {
  std::size_t columns = columns_.size();
  for (JsonMembers members(object); members.next();) {
    if (!columns_.contains(members.name()) && ++columns > kMostFieldColumns) return false;
  }
  for (JsonMembers members(object); members.next();) {
    set_cell(members.name(), json_cell(members.value()), cells);
  }
  return true;
}

void FieldTable::set_cell(const std::string& name, std::string text,
                          std::vector<std::string>* cells) {
  const std::size_t column = columns_.try_emplace(name, columns_.size() + 1).first->second;
  if (cells->size() <= column) cells->resize(column + 1);
  (*cells)[column] = std::move(text);
}

std::string FieldTable::json_cell(std::string_view json) const {
  if (json == "null") return {};
  if (json.starts_with('{') || json.starts_with('[')) return writer_.text_cell(json);
  if (!json.starts_with('"')) return std::string(json);
  return writer_.text_cell(with_escaped_surrogates(unescape_json(json.substr(1, json.size() - 2))));
}

std::vector<std::string> FieldTable::header() const {
  if (columns_.empty()) return {"key", "value"};
  std::vector<std::string> titles(columns_.size() + 1, "key");
  for (const auto& [name, column] : columns_) {
    titles[column] = writer_.text_cell(name == "key" ? "value.key" : with_escaped_surrogates(name));
  }
  return titles;
}

Status FieldTable::finish() {
  writer_.print(writer_.line(header()));
  for (uint64_t offset = 0; offset < rows_.size();) {
    if (interrupted()) return interrupted_error();
    SpooledRow row;
    ASHLAR_TRY(rows_.read(offset, reinterpret_cast<char*>(&row), sizeof row));
    std::string line(row.bytes, '\0');
    ASHLAR_TRY(rows_.read(offset + sizeof row, line.data(), line.size()));
    offset += sizeof row + row.bytes;
    writer_.print(std::move(line), columns_.size() + 1 - row.cells);
  }
  return {};
}

}  // namespace ashlar::tools
