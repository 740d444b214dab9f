// JSONPath (RFC 9535) of one value: which value of a document is meant.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "ashlar/status.h"
#include "document/json_value.h"

namespace ashlar {

// One step of a singular path: a member's name, or an element's index (negative: from the end).
//
// In queries and indexes a position (an index that is not negative) also selects the object member
// with that name. In find_child() and in updates it does so only if it is dotted.
struct PathStep {
  std::string name;  // of a position: its digits
  int64_t index = 0;
  bool is_index = false;
  bool is_dotted = false;  // a position written as items.0, not as items[0]

  bool is_position() const { return is_index && index >= 0; }
  bool is_from_end() const { return is_index && index < 0; }
  // Whether find_child() and updates treat the step as an array index in `parent`.
  bool is_index_in(const JsonValue& parent) const {
    return is_index && (!is_dotted || parent.is_array());
  }
};

// Whether a part of a dotted path is a position: up to nine digits without a leading zero.
bool is_position_text(std::string_view part);

// The member or element that one step leads to; null if there is none.
const JsonValue* find_child(const JsonValue& value, const PathStep& step);

// A path that means at most one value: $.address.city, $['a b'][0]. For convenience the leading
// "$." may be left out: address.city.
//
// Threads: as a plain value.
class SingularPath {
 public:
  //   kInvalidArgument  no singular path, or one of more than 1000 steps besides a first that has
  //   no dot before it; the message has the offset.
  static Result<SingularPath> parse(std::string_view text);
  // Like parse(), but an unquoted name may start with a digit (sales.2023, items.0.price, 404),
  // except directly after "$.", and may hold hyphens (e-mail).
  static Result<SingularPath> parse_with_digits(std::string_view text);

  // The value meant; null if there is none.
  const JsonValue* find(const JsonValue& document) const;

  const std::vector<PathStep>& steps() const { return steps_; }
  // The normalized form: $['address']['city'].
  std::string to_string() const;

 private:
  static Result<SingularPath> parse(std::string_view text, bool allow_digits);
  bool parse_plain(std::string_view text);

  std::vector<PathStep> steps_;
};

}  // namespace ashlar
