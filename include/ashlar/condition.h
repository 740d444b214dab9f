// A filter as a tree, which the planner takes as it is. The operators of ashlar/fields.h make one.
//
//   ashlar::Condition wanted = p.depot == 7;
//   if (only_late) wanted = wanted && p.due < now;
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ashlar {
// Internal, so not exported.
struct FilterNode;
class FilterSource;
}  // namespace ashlar

#pragma GCC visibility push(default)
namespace ashlar {

// Its functions throw an ashlar::Error with kInvalidArgument for a filter that QUERIES.md refuses.
//
// Threads: as a plain value.
class Condition {
 public:
  // Matches every document.
  Condition();
  // One operator of the JSON syntax, with its operand as JSON text: ("age", "$gte", "18").
  Condition(std::string_view path, std::string_view name, std::string_view operand);
  // One element of the array at the path fulfils `element`.
  Condition(std::string_view path, const Condition& element);
  // A filter in either syntax.
  static Condition parse(std::string_view filter);
  // Two filters that differ only in the stored form of their values. Either form then matches.
  static Condition in_either_form(const Condition& first, const Condition& second);

  // In the JSON syntax.
  std::string to_string() const;
  operator std::string() const { return to_string(); }  // NOLINT(google-explicit-constructor)

 private:
  friend class FilterSource;
  friend Condition operator&&(const Condition& a, const Condition& b);
  friend Condition operator||(const Condition& a, const Condition& b);
  friend Condition operator!(const Condition& condition);

  explicit Condition(std::shared_ptr<const FilterNode> root) : root_(std::move(root)) {}

  std::shared_ptr<const FilterNode> root_;
};

Condition operator&&(const Condition& a, const Condition& b);
Condition operator||(const Condition& a, const Condition& b);
Condition operator!(const Condition& condition);

}  // namespace ashlar
#pragma GCC visibility pop
