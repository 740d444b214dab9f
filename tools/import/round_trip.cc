#include "tools/import/round_trip.h"

#include <fmt/format.h>

#include "document/json_reader.h"
#include "document/json_string.h"
#include "tools/format/csv_text.h"
#include "tools/format/json_text.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {
namespace {

unsigned type_bit(ColumnType type) {
  return 1U << static_cast<unsigned>(type);
}

ColumnType type_of_json(std::string_view json) {
  if (json[0] == '"') return ColumnType::kText;
  if (json[0] == '{' || json[0] == '[') return ColumnType::kJson;
  return json == "true" || json == "false" ? ColumnType::kBoolean : ColumnType::kPointNumber;
}

}  // namespace

void RoundTripCheck::Field::add(std::string_view json, bool guards_formulas) {
  ++documents;
  has_empty_text = has_empty_text || json == "\"\"";
  if (json == "null" || json == "\"\"") return;
  types |= type_bit(type_of_json(json));
  if (json[0] != '"') return survey.add(json, documents);
  std::string text = unescape_json(json.substr(1, json.size() - 2));
  has_altered_text = has_altered_text || text.find("\r\n") != std::string::npos ||
                     text.starts_with("ObjectId(") || has_lone_surrogate(json);
  if (guards_formulas && needs_formula_guard(text)) text.insert(text.begin(), '\'');
  survey.add(text, documents);
}

void RoundTripCheck::add(std::string_view value) {
  if (!check_json_document(value).ok() || value[value.find_first_not_of(" \t\r\n")] != '{') {
    has_whole_values_ = true;
    return;
  }
  ++documents_;
  for (JsonMembers members(value); members.next();) {
    const std::string name = members.name();
    if (fields_.size() < kMostFieldColumns || fields_.contains(name)) {
      fields_[name].add(members.value(), style_.guards_formulas);
    } else {
      has_whole_values_ = true;
    }
  }
}

std::vector<std::string> RoundTripCheck::warnings() const {
  DecimalHints hints = {.delimiter = style_.delimiter};
  for (const auto& [name, field] : fields_) field.survey.add_to(&hints);
  std::map<std::string_view, std::vector<std::string>> changes;
  for (const auto& [name, field] : fields_) {
    if ((field.types & ~type_bit(field.survey.type(name, hints, /*allows_json=*/true))) != 0) {
      changes["change the type of values in"].push_back(name);
    }
    if (field.has_empty_text) changes["turn empty text into null in"].push_back(name);
    if (field.has_altered_text) changes["alter line ends or other text in"].push_back(name);
    if (field.documents < documents_) changes["store null where documents lack"].push_back(name);
    if (name.empty() || name == "value.key") changes["rename"].push_back(name);
  }
  if (has_whole_values_) changes["put some whole values into the field"].emplace_back("value");
  std::vector<std::string> warnings;
  warnings.reserve(changes.size());
  for (const auto& [change, names] : changes) {
    warnings.push_back(
        fmt::format("warning: importing this table would {} {}; JSON Lines keep every value",
                    change, name_list(names)));
  }
  return warnings;
}

}  // namespace ashlar::tools
