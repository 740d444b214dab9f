#include "filter/operands.h"

#include <cmath>
#include <cstdint>
#include <string>

namespace ashlar {

bool is_operator_name(std::string_view name) {
  return name.starts_with('$') && name != "$" && !name.starts_with("$.") && !name.starts_with("$[");
}

Status check_list_item(const JsonValue& item) {
  if (!item.is_object()) return {};
  for (const JsonValue::Member& member : item.as_object()) {
    if (!is_operator_name(member.name)) continue;
    return Status::invalid_argument("a list takes values, not the operator " + member.name +
                                    "; write each condition separately");
  }
  return {};
}

std::optional<JsonValue> size_operand(const JsonValue& operand) {
  if (operand.kind() == JsonValue::Kind::kInt && operand.as_int() >= 0) return operand;
  if (operand.kind() != JsonValue::Kind::kDouble) return std::nullopt;
  const double size = operand.as_double();
  if (size < 0 || size >= 0x1p63 || std::trunc(size) != size) return std::nullopt;
  return JsonValue::integer(static_cast<int64_t>(size));
}

std::optional<int64_t> truncated_integer(const JsonValue& value) {
  if (value.kind() == JsonValue::Kind::kInt) return value.as_int();
  if (value.kind() != JsonValue::Kind::kDouble) return std::nullopt;
  if (value.as_double() < -0x1p63 || value.as_double() >= 0x1p63) return std::nullopt;
  return static_cast<int64_t>(value.as_double());
}

Result<JsonValue> modulo_operand(const JsonValue& divisor, const JsonValue& remainder) {
  const auto by = truncated_integer(divisor);
  const auto left = truncated_integer(remainder);
  if (!by || !left) {
    return Status::invalid_argument("divisor and remainder must be numbers that fit 64 bits");
  }
  if (*by == 0) return Status::invalid_argument("the divisor must not be 0");
  return JsonValue::array({JsonValue::integer(*by), JsonValue::integer(*left)});
}

}  // namespace ashlar
