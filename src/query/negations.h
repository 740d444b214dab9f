// Finds the fields by which a filter excludes documents. A negation holds for every value of
// another type, so a slip in it would make a write spare none.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "filter/filter_node.h"

namespace ashlar {

struct Negation {
  SingularPath path;
  bool is_key_name = false;  // such as `id`, where $key may be meant
  // Filters for the documents whose field has a type that it is compared with, or another one.
  FilterNodePtr same_type{};
  FilterNodePtr other_type{};
  // For the message.
  std::string types{};
  std::string advice{};
};

struct Negations {
  FilterNodePtr filter;
  std::vector<Negation> fields;
};

// None if the filter does not parse. kInvalidArgument if it excludes a $key that lacks the prefix.
Result<Negations> negations_of(std::string_view prefix, std::string_view filter);

}  // namespace ashlar
