// For tests: a JSONPath by itself. The product uses PathParser and visit_path() directly.
// updates.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "base/try.h"
#include "document/json_value.h"
#include "document/path_evaluation.h"
#include "document/path_parser.h"
#include "document/path_query.h"

namespace ashlar {

// Any path: with wildcards, slices, descendants and filters.
class JsonPath {
 public:
  static Result<JsonPath> parse(std::string_view text) {
    ASHLAR_TRY_ASSIGN(PathQuery query, PathParser(text).parse());
    return JsonPath(std::move(query));
  }

  // Pointers into `document`, in the order that the RFC gives.
  std::vector<const JsonValue*> select(const JsonValue& document) const {
    std::vector<const JsonValue*> values;
    visit_path(query_, {&document, &document}, [&](const JsonValue& value) {
      values.push_back(&value);
      return true;
    });
    return values;
  }

 private:
  explicit JsonPath(PathQuery query) : query_(std::move(query)) {}

  PathQuery query_;
};

}  // namespace ashlar
