// Parses a document only along some paths, to change it or to copy parts of it.
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "document/json_parts.h"
#include "document/json_path.h"
#include "document/json_value.h"

namespace ashlar {

// The values that have to be parsed. The root always is. An array on a route is parsed with
// everything in it; of an object, only the members on a route are, and the others become
// JsonValue::unparsed().
//
// Threads: as a plain value.
class JsonRoutes {
 public:
  // The containers that lead to the value, which can then be copied, replaced or removed.
  void add_parents_of(const SingularPath& path);
  // The value too.
  void add(const SingularPath& path);
  // The value and everything in it.
  void add_whole(const SingularPath& path);
  // The objects that a merge patch descends into.
  void add_patch(const JsonValue& patch);

  // The result points into `text`. Errors of parse_json().
  Result<JsonValue> parse(std::string_view text) const;

 private:
  WantedParts::Node root_;
};

}  // namespace ashlar
