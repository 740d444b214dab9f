// Changes to parts of a JSON document, for Database::update and Transaction::update.
//
//   db->update("user:1", ashlar::Update()
//                            .set("$.address.city", "\"Rome\"")
//                            .increment("$.visits", "1")
//                            .append("$.tags", "\"new\"")
//                            .unset("$.old"));
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/arguments.h"

namespace ashlar {

// A list of changes, made one after the other, all of them or none. Paths mean at most one value:
// $.address.city, $.items[0], or without the front: address.city. Values are JSON texts. Paths and
// texts are read when the update is made: what is wrong with them is then its error.
//
// The document is stored without white space between its tokens. Apart from that, whatever a change
// does not touch keeps its text, and new values are stored as they are given: 19.90 stays 19.90.
//
// set, increment and append make the objects that their path leads through if they are missing, but
// replace nothing on the way.
//
// Digits after a dot select an element of an array, and otherwise a member: items.0, sales.2023.
// unset("items.0") leaves null in the array, while unset("items[0]") removes the element.
//
// $[] in a path selects every element of an array: increment("items.$[].count").
//
// Threads: as a plain value.
class Update {
  using Text = argument_internal::Text;

 public:
  enum class Kind : unsigned char {
    kSet,
    kUnset,
    kIncrement,
    kAppend,
    kMerge,
    kAddToSet,
    kPull,
    kPop,
    kRename,
    kMinimum,
    kMaximum,
    kMultiply,
    kOperators,
  };
  struct Change {
    Kind kind;
    std::string path;
    std::string json;
  };

  // Sets what the path means; $ is the whole document. An array's size as index means a new
  // element.
  Update& set(Text path, Text json) { return add(Kind::kSet, path, json); }
  // Removes a member or element; what is not there stays away.
  Update& unset(Text path) { return add(Kind::kUnset, path, {}); }
  // Adds a number to a number, integers exactly; a missing one counts as 0.
  Update& increment(Text path, Text amount = "1") { return add(Kind::kIncrement, path, amount); }
  // Adds an element behind the last one of an array, which is made if it is missing.
  Update& append(Text path, Text json) { return add(Kind::kAppend, path, json); }
  // JSON Merge Patch (RFC 7386) of an object into an object. Operators and paths are refused.
  Update& merge(Text patch) { return add(Kind::kMerge, {}, patch); }

  // The following calls are MongoDB's operators and take the same operands (QUERIES.md).

  // $addToSet: appends a value, or each of {"$each": [...]}, unless the array holds an equal one.
  Update& add_to_set(Text path, Text json) { return add(Kind::kAddToSet, path, json); }
  // $pull: removes the elements that equal a value or match a condition such as {"$lt": 5}.
  Update& pull(Text path, Text json) { return add(Kind::kPull, path, json); }
  // $pop: removes the first or the last element of an array.
  Update& pop_first(Text path) { return add(Kind::kPop, path, "-1"); }
  Update& pop_last(Text path) { return add(Kind::kPop, path, "1"); }
  // $rename: moves a member to another path, replacing what is there.
  Update& rename(Text path, Text new_path) { return add(Kind::kRename, path, new_path); }
  // $min and $max: store the value if it is smaller, or larger, than the current one.
  Update& minimum(Text path, Text json) { return add(Kind::kMinimum, path, json); }
  Update& maximum(Text path, Text json) { return add(Kind::kMaximum, path, json); }
  // $mul: multiplies a number; a missing one becomes 0.
  Update& multiply(Text path, Text factor) { return add(Kind::kMultiply, path, factor); }
  // Any update that update_where takes: {"$push": {"log": {"$each": [1, 2], "$slice": -10}}}.
  Update& operators(Text json) { return add(Kind::kOperators, {}, json); }

  // If the key is missing, applies the changes to {} and stores the result, with the call's ttl.
  Update& upsert(argument_internal::Flag enabled = true) {
    upsert_ = enabled;
    return *this;
  }

  const std::vector<Change>& changes() const { return changes_; }
  bool is_upsert() const { return upsert_; }

 private:
  friend struct DatabaseInternals;

  Update& add(Kind kind, std::string_view path, std::string_view json) {
    changes_.push_back({kind, std::string(path), std::string(json)});
    return *this;
  }

  std::vector<Change> changes_;
  bool upsert_ = false;
};

}  // namespace ashlar
