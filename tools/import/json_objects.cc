#include "tools/import/json_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/try.h"
#include "document/json_string.h"
#include "document/json_text.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"

namespace ashlar::tools {
namespace {

bool is_json_array(std::string_view text) {
  return text.starts_with('[') && is_json(text);
}

}  // namespace

bool starts_with_row_lines(std::string_view text) {
  for (int row = 0; row < 2; ++row) {
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\r\n")));
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    if (!is_json_array(line) || line.find_first_of("{[]", 1) == line.find_first_not_of(" \t", 1)) {
      return false;
    }
    text.remove_prefix(line.size());
  }
  return true;
}

JsonObjects::JsonObjects(TextInput& input, const SourceOptions& options, OnNote on_note)
    : input_(input),
      options_(options),
      on_note_(std::move(on_note)),
      scanner_(input, options.has_row_lines),
      columns_(options.column_names) {}

Result<bool> JsonObjects::next(JsonRecord* record) {
  if (!options_.members_name.empty()) return next_member(record);
  ASHLAR_TRY_ASSIGN(const bool found, scanner_.next(record));
  if (!found) return false;
  if (std::exchange(is_first_, false) && columns_.empty() && is_json_array(record->text)) {
    ASHLAR_TRY(read_header(*record));
    return next(record);
  }
  if (!columns_.empty() && is_json_array(record->text)) convert_row(record);
  return true;
}

Result<bool> JsonObjects::next_member(JsonRecord* record) {
  while (!members_.next()) {
    members_ = JsonMembers("");
    ASHLAR_TRY_ASSIGN(const bool found, scanner_.next(record));
    if (!found || !is_json_object(record->text)) return found;
    const std::string& name = options_.members_name;
    const std::string_view object = name == "." ? record->text : field_value(record->text, name);
    if (!object.starts_with('{')) {
      text_ =
          fmt::format("there is no object {}; check the name in --members", quoted_excerpt(name));
      record->problem = text_;
      return true;
    }
    rest_ = *record;
    members_ = JsonMembers(object);
  }
  const auto skipped = static_cast<std::size_t>(members_.value().data() - rest_.text.data());
  rest_.start.advance(rest_.text.substr(0, skipped));
  rest_.text.remove_prefix(skipped);
  *record = {.start = rest_.start, .text = members_.value(), .problem = {}};
  return true;
}

Status JsonObjects::read_header(const JsonRecord& record) {
  const std::vector<std::string_view> cells = array_elements(record.text);
  for (const std::string_view cell : cells) {
    if (cell[0] == '"') columns_.push_back(unescape_json(cell.substr(1, cell.size() - 2)));
  }
  if (cells.empty() || std::set(columns_.begin(), columns_.end()).size() != cells.size()) {
    return input_.error_at(record.start.line,
                           "the rows are arrays, and the first is not a header of distinct names; "
                           "name the columns with --columns id,name,…");
  }
  on_note_(
      fmt::format("the rows are arrays, and the first is the header: {}; if it is data, name the "
                  "columns with --columns id,name,…",
                  name_list(columns_)));
  return {};
}

// Spreadsheet APIs omit the empty cells at the end of a row.
void JsonObjects::convert_row(JsonRecord* record) {
  const std::vector<std::string_view> cells = array_elements(record->text);
  if (cells.size() > columns_.size()) {
    text_ =
        fmt::format("the row has {} cells, but the header has {}", cells.size(), columns_.size());
    record->problem = text_;
    return;
  }
  text_.clear();
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    text_ += at == 0 ? '{' : ',';
    append_json_string(columns_[at], &text_);
    text_.append(":").append(at < cells.size() ? cells[at] : "null");
  }
  text_ += '}';
  record->text = text_;
}

}  // namespace ashlar::tools
