// Finds, creates, moves and removes the value at a path, for updates.
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "document/json_path.h"
#include "document/json_value.h"

namespace ashlar {

// kInvalidArgument: "there is a string, not `wanted`".
Status wrong_kind(const JsonValue& value, std::string_view wanted);

// Levels of arrays and objects; 0 for a scalar.
int depth_of(const JsonValue& value);

// These fail with kInvalidArgument if a step does not fit the value that it starts from.

// The value at the path. A missing one is created as null, with its parents, and *made is set.
Result<JsonValue*> reach(JsonValue* document, const SingularPath& path, bool* made);
// The value at the path; null if it is missing.
Result<JsonValue*> find_existing(JsonValue* document, const SingularPath& path);
// See JsonUpdate::rename(). kTooLarge if the value would be nested too deep.
Status move_member(JsonValue* document, const SingularPath& from, const SingularPath& to);

// See JsonUpdate::unset(). Fails only for the whole document.
Status remove_value(JsonValue* document, const SingularPath& path);

}  // namespace ashlar
