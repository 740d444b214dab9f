// Changes to documents as JSON.
//
//   {"city": "Rome", "old": null}             a merge patch (RFC 7386): null removes
//   {"$set": {"address.city": "Rome"}, "$unset": {"old": true}, "$inc": {"n": 1},
//    "$push": {"tags": "new"}}                by operators, as MongoDB's users write them
//   {"$sequence": [{"$inc": {"n": 1}}, {"$inc": {"n": 2}}]}    several of these, in order
//
// Changes are applied in the order in which they are written.
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "document/json_update.h"

namespace ashlar {

//   kInvalidArgument  no JSON, no object, an operator or path in it is wrong, or it has both
//                     operators and fields.
//   kTooLarge         the regular expressions of $pull exceed a PatternBudget.
Result<JsonUpdate> parse_update(std::string_view text);
// The same, appended to `update`. The caller provides the PatternBudget.
Status add_update_text(std::string_view text, JsonUpdate* update);
// kInvalidArgument unless it is an object without operators.
Status add_merge_patch(JsonValue patch, JsonUpdate* update);

}  // namespace ashlar
