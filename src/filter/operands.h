// Checks of operands that both filter syntaxes share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "ashlar/result.h"
#include "document/json_value.h"

namespace ashlar {

// Whether a member name is an operator such as $gt, as opposed to a path such as $ or $.age.
bool is_operator_name(std::string_view name);

// Checks an item of an `in` or `contains` list.
//   kInvalidArgument  it is an object with an operator, which would be compared as data.
Status check_list_item(const JsonValue& item);

// The operand of a size test as an integer, if it is a whole number that is not negative.
std::optional<JsonValue> size_operand(const JsonValue& operand);

// A number without its fraction, if that fits int64.
std::optional<int64_t> truncated_integer(const JsonValue& value);

// The operand of FilterOperator::kModulo.
//   kInvalidArgument  one of both is not a number within int64, or the divisor is 0.
Result<JsonValue> modulo_operand(const JsonValue& divisor, const JsonValue& remainder);

}  // namespace ashlar
