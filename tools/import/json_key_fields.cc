#include "tools/import/json_key_fields.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "base/try.h"
#include "document/json_string.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"
#include "tools/import/wrapped_array.h"

namespace ashlar::tools {
namespace {

// Empty if the JSON text `id` can be part of a key.
std::string_view id_flaw(std::string_view field, std::string_view id, bool is_composite) {
  if (id.empty()) return "missing";
  if (id == "null" || id == "\"\"") return "empty";
  const bool is_boolean = id == "true" || id == "false";
  // MongoDB allows a compound _id.
  if (id[0] == '[' || (is_boolean && !is_composite) || (id[0] == '{' && field != "_id")) {
    return "neither text nor a number";
  }
  return has_lone_surrogate(id) ? "not valid Unicode" : "";
}

}  // namespace

std::string wrapped_array_hint(std::string_view object) {
  std::vector<std::string> names = arrays_of_objects(object);
  if (names.empty()) return {};
  for (std::string& name : names) name = quoted_excerpt(name);
  return fmt::format(". If the documents are the elements of {}, name it with --array FIELD",
                     fmt::join(names, " or "));
}

Status JsonKeyFields::choose(std::string_view document) {
  const std::vector<std::string> names = member_names(document);
  std::vector<std::string> fields =
      key_field_.empty() ? std::vector<std::string>(1) : key_parts(names, key_field_);
  for (std::string& field : fields) {
    if (const auto found = find_key_field(names, field)) {
      field = names[*found];
    } else if (field.empty() || field_value(document, field).empty()) {
      return Status::invalid_argument(missing_key_problem(names, field, "field") +
                                      wrapped_array_hint(document));
    }
  }
  fields_ = std::move(fields);
  return {};
}

Status JsonKeyFields::read_id(std::string_view document, std::vector<std::string>* parts) {
  if (fields_.empty()) ASHLAR_TRY(choose(document));
  parts->clear();
  is_rounded_ = false;
  for (const std::string& field : fields_) {
    const std::string_view json = field_value(document, field);
    if (const auto flaw = id_flaw(field, json, fields_.size() > 1); !flaw.empty()) {
      return Status::invalid_argument(
          fmt::format("the key field {} is {}; choose other keys with --key FIELD or --number, or "
                      "leave such documents out with --skip-bad",
                      quoted_excerpt(field), flaw));
    }
    is_rounded_ = json[0] != '"' && looks_rounded(json);
    if (is_rounded_) return rounded_id_error(json);
    parts->push_back(json[0] == '"' ? unescape_json(json.substr(1, json.size() - 2))
                                    : std::string(as_integer(json)));
  }
  return {};
}

}  // namespace ashlar::tools
