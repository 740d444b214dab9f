// A filter as a caller gives it: text in either syntax, or a tree.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>

#include "ashlar/arguments.h"
#include "filter/filter_node.h"

namespace ashlar {

// Ownership: refers to the caller's text or tree.
// Threads:   one at a time.
class FilterSource {
 public:
  // NOLINTBEGIN(google-explicit-constructor)
  FilterSource() = default;
  FilterSource(const argument_internal::FilterText& given);
  template <typename Text>
    requires std::is_convertible_v<const Text&, std::string_view>
  FilterSource(const Text& text) : text_(text) {}
  operator std::string_view() const { return text(); }
  // NOLINTEND(google-explicit-constructor)

  // Null for text.
  const FilterNodePtr* tree() const { return tree_; }
  // A tree is printed at the first call. The view lasts as long as this object.
  std::string_view text() const;
  bool is_empty() const { return tree_ == nullptr && text_.empty(); }

 private:
  std::string_view text_;
  const FilterNodePtr* tree_ = nullptr;
  mutable std::string printed_;
};

}  // namespace ashlar
