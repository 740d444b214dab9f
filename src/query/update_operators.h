// MongoDB's update operators: their paths and operands, read into a JsonUpdate.
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "document/json_update.h"

namespace ashlar {

// Splits a field at each $[], and reads the parts with `parse_part`.
Result<UpdatePath> parse_update_path(std::string_view text,
                                     Result<SingularPath> (*parse_part)(std::string_view));

bool is_update_operator(std::string_view name);
// $each, $position, $slice and $sort.
bool is_push_modifier(std::string_view name);

// Adds the operator `name`, for which is_update_operator() holds, on one field.
//   kInvalidArgument  the operand or the path does not fit the operator.
Status add_update_operation(std::string_view name, UpdatePath path, const JsonValue& operand,
                            JsonUpdate* update);

// Whether the paths are equal, or one leads into the other.
bool paths_overlap(const SingularPath& a, const SingularPath& b);

}  // namespace ashlar
