#include "commands/core/categories.h"

#include <array>

#include "base/check.h"
#include "commands/core/arguments.h"

namespace ashlar::redis {
namespace {

constexpr std::array<std::string_view, 23> kCategoryNames = {
    "keyspace", "read",        "write",      "set",         "sortedset", "list",  "hash",  "string",
    "bitmap",   "hyperloglog", "geo",        "stream",      "pubsub",    "admin", "fast",  "slow",
    "blocking", "dangerous",   "connection", "transaction", "scripting", "json",  "ashlar"};

}  // namespace

std::span<const std::string_view> category_names() {
  return kCategoryNames;
}

std::optional<Categories> find_category(std::string_view name) {
  for (std::size_t i = 0; i < kCategoryNames.size(); ++i) {
    if (is_word(name, kCategoryNames[i])) return Categories{1} << i;
  }
  return std::nullopt;
}

Categories parse_categories(std::string_view names) {
  Categories categories = 0;
  for (const std::string_view name : split_words(names)) {
    const Categories category = find_category(name.substr(1)).value_or(0);
    ASHLAR_CHECK(name.starts_with('@') && category != 0);
    categories |= category;
  }
  return categories;
}

}  // namespace ashlar::redis
