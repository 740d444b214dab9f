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

std::string CsvWriter::line(const std::vector<std::string>& cells,
                            const std::vector<bool>& is_quoted) const {
  return csv_line(cells, style_.delimiter, is_quoted);
}

void CsvWriter::print(std::string line, std::size_t empty_cells) const {
  out_.bytes(line.append(empty_cells, style_.delimiter).append("\r\n"));
}

Status FieldTable::add(std::string_view key, std::string_view value) {
  cells_ = {writer_.text_cell(key)};
  is_quoted_ = {false};
  if (!check_json_document(value).ok()) {
    ++whole_values_;
    set_text("value", is_utf8(value) ? std::string(value) : escape(value));
  } else if (const std::string json = compact_json(value);
             !json.starts_with('{') || !add_members(json)) {
    ++whole_values_;
    set_json("value", json);
  }
  const std::string line = writer_.line(cells_, is_quoted_);
  const SpooledRow row = {.cells = cells_.size(), .bytes = line.size()};
  ASHLAR_TRY(rows_.append({reinterpret_cast<const char*>(&row), sizeof row}));
  return rows_.append(line);
}

bool FieldTable::add_members(std::string_view object) {
  std::size_t columns = columns_.size();
  for (JsonMembers members(object); members.next();) {
    if (!columns_.contains(members.name()) && ++columns > kMostFieldColumns) return false;
  }
  for (JsonMembers members(object); members.next();) {
    set_json(members.name(), members.value());
  }
  return true;
}

void FieldTable::set_json(const std::string& name, std::string_view json) {
  if (json.starts_with('"'))
    return set_text(name, with_escaped_surrogates(unescape_json(json.substr(1, json.size() - 2))));
  if (json.starts_with('{') || json.starts_with('['))
    return set_cell(name, writer_.text_cell(json));
  set_cell(name, json == "null" ? "" : std::string(json));
}

void FieldTable::set_text(const std::string& name, std::string text) {
  const bool looks_typed = text.empty() || is_json(text);
  if (needs_json_guard(text)) text.insert(text.begin(), '\'');
  is_typed_ = is_typed_ || looks_typed;
  set_cell(name, writer_.text_cell(text), looks_typed);
}

void FieldTable::set_cell(const std::string& name, std::string text, bool is_quoted) {
  const std::size_t column = columns_.try_emplace(name, columns_.size() + 1).first->second;
  is_typed_ = is_typed_ || (name != "key" && needs_key_guard(name));
  if (cells_.size() <= column) {
    cells_.resize(column + 1);
    is_quoted_.resize(column + 1);
  }
  cells_[column] = std::move(text);
  is_quoted_[column] = is_quoted;
}

std::vector<std::string> FieldTable::header() const {
  if (columns_.empty()) return {"key", "value"};
  std::vector<std::string> titles(columns_.size() + 1, "key");
  for (const auto& [name, column] : columns_) {
    titles[column] = needs_key_guard(name) ? std::string(kKeyGuard) + name
                                           : writer_.text_cell(with_escaped_surrogates(name));
  }
  return titles;
}

Status FieldTable::finish() {
  const std::vector<std::string> titles = header();
  writer_.print(writer_.line(titles, {is_typed_}));
  for (uint64_t offset = 0; offset < rows_.size();) {
    if (interrupted()) return interrupted_error();
    SpooledRow row;
    ASHLAR_TRY(rows_.read(offset, reinterpret_cast<char*>(&row), sizeof row));
    std::string line(row.bytes, '\0');
    ASHLAR_TRY(rows_.read(offset + sizeof row, line.data(), line.size()));
    offset += sizeof row + row.bytes;
    writer_.print(std::move(line), titles.size() - row.cells);
  }
  return {};
}

}  // namespace ashlar::tools
