// Changes to a JSON document, made together or not at all.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/status.h"
#include "document/array_edits.h"
#include "document/json_path.h"
#include "document/json_routes.h"
#include "document/json_value.h"

namespace ashlar {

// A path in which $[] selects every element of an array. items.$[].n has the parts items and n.
struct UpdatePath {
  UpdatePath() = default;
  UpdatePath(SingularPath path) { parts.push_back(std::move(path)); }  // NOLINT

  // Each part but the last must lead to an array, at whose elements the next part starts.
  std::vector<SingularPath> parts;
};

// Selects elements of an array, at a cost in steps.
struct ElementTest {
  std::function<bool(const JsonValue& element)> matches;
  std::size_t steps_per_value = 1;
  std::size_t steps_per_string_byte = 0;
};

// A list of operations, applied one after the other; each sees what the ones before it did.
//
// Set, increment and append make what their path leads through if it is missing: a name in an
// object that is not there yet, with the object around it. An index must be that of an element, or
// the array's size, which stands for a new element behind the last one. Nothing else is replaced on
// the way: a path through a number or null is an error.
//
// Threads: as a plain value; apply may be called from any number of threads at once.
class JsonUpdate {
 public:
  // Limits of one apply(). A step is one value that an operation examines.
  static constexpr std::size_t kMaximumSteps = 100'000'000;
  static constexpr std::size_t kMaximumCopiedBytes = std::size_t{256} << 20;  // by $[]

  // Sets what the path means; $ is the whole document.
  JsonUpdate& set(UpdatePath path, JsonValue value);
  // The same, but only in a document that is being inserted.
  JsonUpdate& set_on_insert(UpdatePath path, JsonValue value);
  // Removes a member or element; the elements behind it move up. What is not there stays away.
  // An element selected by a dotted position (items.0) or by $[] becomes null instead.
  JsonUpdate& unset(UpdatePath path);
  // A missing number counts as 0. See document/update_arithmetic.h.
  JsonUpdate& increment(UpdatePath path, JsonValue amount);
  JsonUpdate& multiply(UpdatePath path, JsonValue factor);
  // Set the value if there is none, or if it sorts before (after) the current one.
  JsonUpdate& minimum(UpdatePath path, JsonValue value);
  JsonUpdate& maximum(UpdatePath path, JsonValue value);
  // Adds an element behind the last one of an array, which is made if it is missing.
  JsonUpdate& append(UpdatePath path, JsonValue value);
  // These also create a missing array. See document/array_edits.h.
  JsonUpdate& push(UpdatePath path, ArrayPush push);
  JsonUpdate& add_to_set(UpdatePath path, JsonValue::Array elements, JsonValue::Array unless = {});
  // Remove elements. A missing array stays missing.
  JsonUpdate& pull(UpdatePath path, ElementTest test);
  JsonUpdate& pop(UpdatePath path, bool first);
  // Moves a member, if it exists. Neither path may lead through an array or lie within the other.
  JsonUpdate& rename(SingularPath from, SingularPath to);
  // JSON Merge Patch (RFC 7386) of the whole document: members of the patch replace those of the
  // document, null removes them, objects are merged. A document that is neither an object nor null
  // is an error, as is a name that reads as a path.
  JsonUpdate& merge(JsonValue patch);

  bool is_empty() const { return operations_.empty(); }
  // What has to be parsed of a document for apply().
  const JsonRoutes& routes() const { return routes_; }

  // Leaves the document as it was if there is an error. The message has the operation's number,
  // from 1 on, and its path.
  //   kInvalidArgument  the path leads through a value that is no object or array; an index beyond
  //                     the array's end; increment of what is no number, by what is no number, or
  //                     beyond the range of its kind: int64 (uint64 if one of both is beyond it),
  //                     double; append to what is no array; unset of $.
  //   kTooLarge         the document would be nested deeper than kMaximumJsonDepth, or a path has
  //                     more steps than that; or the limits above are exceeded.
  Status apply(JsonValue* document, bool is_insert = false) const;

 private:
  // `root` is the document, or the element that the last $[] selected.
  using Action = std::function<Status(JsonValue* root, const SingularPath& path)>;
  // How much of the value at its path an action needs parsed. An array is always parsed whole.
  enum class Reads : unsigned char { kNothing, kTop, kWhole };
  struct Operation {
    std::string_view name;
    UpdatePath path;
    Action action;
    std::size_t operand_bytes = 0;
    std::size_t steps_per_value = 0;
    std::size_t steps_per_string_byte = 0;
    bool only_on_insert = false;
  };
  class Run;

  JsonUpdate& add(Reads reads, Operation operation);

  std::vector<Operation> operations_;
  JsonRoutes routes_;
};

}  // namespace ashlar
