// The categories by which ACL rules name groups of commands.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace ashlar::redis {

// A set of indexes of category_names().
using Categories = uint32_t;

// Without "@", in the order of Redis's ACL CAT.
std::span<const std::string_view> category_names();
// By a name in any case; nullopt if there is none.
std::optional<Categories> find_category(std::string_view name);
// For a list in the source code, such as "@hash @fast". An unknown name is a bug.
Categories parse_categories(std::string_view names);

}  // namespace ashlar::redis
