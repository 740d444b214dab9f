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

}  // namespace ashlar
