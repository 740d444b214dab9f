#include "tools/import/json_fields.h"

#include <algorithm>

#include "tools/format/json_text.h"

namespace ashlar::tools {

bool is_json_object(std::string_view text) {
  return text.starts_with('{') && is_json(text);
}

std::vector<std::string> member_names(std::string_view object) {
  std::vector<std::string> names;
  for (JsonMembers members(object); members.next();) names.push_back(members.name());
  return names;
}

std::string_view field_value(std::string_view json, std::string_view field) {
  while (json.starts_with('{')) {
    const std::string_view first = field.substr(0, field.find('.'));
    std::string_view inner;
    for (JsonMembers members(json); members.next();) {
      const std::string name = members.name();
      if (name == field) return members.value();
      if (name == first) inner = members.value();
    }
    json = inner;
    field.remove_prefix(std::min(field.size(), first.size() + 1));
  }
  return {};
}

std::vector<std::string_view> array_elements(std::string_view array) {
  std::vector<std::string_view> elements;
  for (array.remove_prefix(1);; array.remove_prefix(elements.back().size())) {
    array.remove_prefix(array.find_first_not_of(", \t\r\n"));
    if (array[0] == ']') return elements;
    elements.push_back(array.substr(0, json_extent(array)));
  }
}

}  // namespace ashlar::tools
