// The fields of JSON text, found without building a tree.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ashlar::tools {

bool is_json_object(std::string_view text);

// The following functions take valid JSON.
std::vector<std::string> member_names(std::string_view object);
// The JSON text of a member, or of a nested one whose names `field` joins with dots; else empty.
std::string_view field_value(std::string_view json, std::string_view field);
std::vector<std::string_view> array_elements(std::string_view array);

}  // namespace ashlar::tools
