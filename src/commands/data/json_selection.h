// The paths of the JSON commands, and the values that they select.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "document/json_parts.h"
#include "document/json_value.h"
#include "document/path_query.h"
#include "types/allowance.h"

namespace ashlar::redis::json_commands {

// The allowance of a JSON command, with a limit on steps of its own. The writer allows any number
// of steps, and a short path such as $..*..*..* can take exponential time.
class Budget {
 public:
  static constexpr uint64_t kBaseSteps = 10'000'000;
  static constexpr uint64_t kStepsPerJsonByte = 2;

  explicit Budget(Allowance& allowance) : allowance_(allowance) {}

  Allowance& allowance() const { return allowance_; }
  // Raises the limit for a JSON text that the command has to read anyway.
  void extend_for(std::string_view text) { steps_left_ += kStepsPerJsonByte * text.size(); }
  // kTooLarge at the limit, and the errors of Allowance::spend().
  Status spend(uint64_t steps);
  // Counts memory that is about to be filled, and the steps for that.
  Status allocate(std::size_t bytes);

 private:
  Allowance& allowance_;
  uint64_t steps_left_ = kBaseSteps;
};

// Pointers into a document, in the order of RFC 9535. A value that is selected twice comes twice.
using Matches = std::vector<JsonValue*>;

// A path in either of RedisJSON's dialects. Both have one grammar, but commands answer a legacy
// path, which does not begin with $, with one value, and any other with an array.
struct Path {
  static constexpr std::size_t kMaximumBytes = std::size_t{64} << 10;

  // `text` must outlive the path.
  static Result<Path> parse(std::string_view text, Budget* budget);

  bool is_root() const { return query.segments.empty(); }
  // What has to be parsed of a document: all that is under the names that the path begins with.
  WantedParts::Node wanted_parts() const;
  Result<Matches> select(JsonValue* root, Budget* budget) const;

  std::string_view original;
  std::string rooted;  // begins with $
  bool is_legacy = false;
  PathQuery query;
};

// The positions in `matches`, ordered so that a value comes before those that contain it. Changing
// the matches in this order leaves the remaining pointers valid.
std::vector<std::size_t> innermost_first(const JsonValue& root, const Matches& matches);
// The matches that are not inside another, each once.
Matches outermost(JsonValue* root, const Matches& matches);
// Removes the matches from their arrays and objects.
void remove_matches(JsonValue* root, const Matches& matches);

}  // namespace ashlar::redis::json_commands
