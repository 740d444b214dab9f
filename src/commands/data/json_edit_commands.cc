// The JSON commands that change numbers, booleans, strings or arrays in place.
#include <algorithm>
#include <cmath>
#include <functional>
#include <optional>
#include <utility>

#include "commands/core/key_events.h"
#include "commands/data/json_commands.h"
#include "commands/data/json_document.h"
#include "commands/data/json_output.h"
#include "document/json_arithmetic.h"
#include "document/json_text.h"

namespace ashlar::redis::json_commands {
namespace {

// Inserting or erasing moves the elements that follow.
constexpr std::size_t kMovedElementsPerStep = 8;

// The values that a command applies to.
struct Target {
  bool (*includes)(const JsonValue& value);
  std::string_view otherwise;  // ends the error if a legacy path selects none
};
constexpr Target kNumbers{[](const JsonValue& value) { return value.is_number(); },
                          "does not contains a number"};
constexpr Target kBooleans{
    [](const JsonValue& value) { return value.kind() == JsonValue::Kind::kBool; }, "not a bool"};
constexpr Target kStrings{[](const JsonValue& value) { return value.is_string(); }, "not a string"};
constexpr Target kArrays{[](const JsonValue& value) { return value.is_array(); }, "not an array"};

// One command on the key and path in its first two arguments.
class Edit {
 public:
  // Changes one value, and returns what is replied for it: null, a number, or a bulk string.
  using Change = std::function<Result<JsonValue>(JsonValue& value)>;

  explicit Edit(const Call& call) : call_(call), budget_(call.allowance()) {}

  Budget* budget() { return &budget_; }
  // For a change that turns out to have no effect.
  void note_no_effect() { --changes_; }

  Status apply(const Path& path, const Target& target, const Change& change) {
    Document document(call_.store, call_.key(1), &budget_);
    ASHLAR_TRY_ASSIGN(const bool exists, document.load());
    if (!exists) return no_such_key();
    ASHLAR_TRY_ASSIGN(const Matches matches, document.find(path));
    results_.resize(matches.size());
    for (const std::size_t at : innermost_first(*document.root(), matches)) {
      if (!target.includes(*matches[at])) continue;
      ++changes_;
      ASHLAR_TRY_ASSIGN(results_[at], change(*matches[at]));
      applied_end_ = std::max(applied_end_, at + 1);
    }
    if (changes_ > 0) notify(call_, kDocumentEvent, call_.command.name);
    return changes_ > 0 ? document.save() : Status();
  }

  // One for each selected value; null for those of other types.
  JsonValue::Array& results() { return results_; }

  // A legacy path is answered with the last result, and any other with all of them.
  Status run(const Path& path, const Target& target, const Change& change) {
    ASHLAR_TRY(apply(path, target, change));
    if (!path.is_legacy) {
      call_.reply.array(results_.size());
      for (const JsonValue& result : results_) reply_structure(result, &call_.reply);
      return {};
    }
    if (applied_end_ == 0) return no_such_path(path.rooted, target.otherwise);
    reply_structure(results_[applied_end_ - 1], &call_.reply);
    return {};
  }

 private:
  const Call& call_;
  Budget budget_;
  JsonValue::Array results_;
  std::size_t applied_end_ = 0;
  std::size_t changes_ = 0;
};

JsonValue size_result(std::size_t size) {
  return JsonValue::unsigned_integer(size);
}

// --- Numbers, booleans and strings ---

double as_real(const JsonValue& number) {
  if (number.kind() == JsonValue::Kind::kInt) return static_cast<double>(number.as_int());
  if (number.kind() == JsonValue::Kind::kUint) return static_cast<double>(number.as_uint());
  return number.as_double();
}

// Two integers are multiplied exactly, and anything else as doubles.
Result<JsonValue> multiply_numbers(const JsonValue& a, const JsonValue& b) {
  using Kind = JsonValue::Kind;
  const auto out_of_range = [] { return command_error("ERR the product is out of range"); };
  if (a.kind() == Kind::kBigNumber || b.kind() == Kind::kBigNumber) return out_of_range();
  if (a.kind() == Kind::kDouble || b.kind() == Kind::kDouble) {
    const double product = as_real(a) * as_real(b);
    if (!std::isfinite(product)) return out_of_range();
    return JsonValue::number(product);
  }
  if (a.kind() == Kind::kInt && b.kind() == Kind::kInt) {
    int64_t product = 0;
    if (__builtin_mul_overflow(a.as_int(), b.as_int(), &product)) return out_of_range();
    return JsonValue::integer(product);
  }
  // One is above INT64_MAX, so only these factors give a product within 64 bits.
  const auto [other, large] = a.kind() == Kind::kUint ? std::pair(&b, &a) : std::pair(&a, &b);
  if (other->kind() != Kind::kInt) return out_of_range();
  if (other->as_int() != 0 && other->as_int() != 1) return out_of_range();
  return other->as_int() == 0 ? *other : *large;
}

// In RESP2 the reply is JSON text. In RESP3 it is an array, also for a legacy path.
Status calculate(const Call& call,
                 Result<JsonValue> (*operation)(const JsonValue&, const JsonValue&)) {
  Edit edit(call);
  ASHLAR_TRY_ASSIGN(Path path, path_argument(call, 2, edit.budget()));
  ASHLAR_TRY_ASSIGN(const JsonValue operand, value_argument(call.args[3], edit.budget()));
  if (!operand.is_number()) return command_error("ERR bad input number");
  if (operand.kind() == JsonValue::Kind::kBigNumber) {
    return command_error("ERR the number is out of range");
  }
  if (call.reply.is_resp3()) path.is_legacy = false;
  const auto change = [&](JsonValue& value) -> Result<JsonValue> {
    ASHLAR_TRY_ASSIGN(value, operation(value, operand));
    ASHLAR_TRY(edit.budget()->allocate(3 * value.spelling().size()));
    return path.is_legacy ? JsonValue::string(to_json(value)) : value;
  };
  if (path.is_legacy || call.reply.is_resp3()) return edit.run(path, kNumbers, change);
  ASHLAR_TRY(edit.apply(path, kNumbers, change));
  call.reply.bulk(to_json(JsonValue::array(std::move(edit.results()))));
  return {};
}

Status toggle(Call& call) {
  Edit edit(call);
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, edit.budget()));
  return edit.run(path, kBooleans, [&](JsonValue& value) -> Result<JsonValue> {
    value = JsonValue::boolean(!value.as_bool());
    return path.is_legacy ? JsonValue::string(to_json(value))
                          : JsonValue::integer(value.as_bool() ? 1 : 0);
  });
}

Status append_to_strings(Call& call) {
  if (call.args.size() > 4) return arity_error(call.command.name);
  Edit edit(call);
  const std::string_view path_text = call.args.size() == 4 ? call.args[2] : ".";
  ASHLAR_TRY_ASSIGN(const Path path, Path::parse(path_text, edit.budget()));
  ASHLAR_TRY_ASSIGN(const JsonValue suffix, value_argument(call.args.back(), edit.budget()));
  if (!suffix.is_string()) return wrong_value_type("string", call.args.back());
  return edit.run(path, kStrings, [&](JsonValue& value) -> Result<JsonValue> {
    if (suffix.as_text().empty()) {
      edit.note_no_effect();
    } else {
      ASHLAR_TRY(edit.budget()->allocate(value.as_text().size() + suffix.as_text().size()));
      value = JsonValue::string(value.as_text() + suffix.as_text());
    }
    return size_result(value.as_text().size());
  });
}

// --- Arrays ---

// Inserts the arguments from `values_at` on, before `index` or at the end.
Status insert_values(const Call& call, std::optional<int64_t> index, std::size_t values_at) {
  Edit edit(call);
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, edit.budget()));
  JsonValue::Array values;
  std::size_t bytes = 0;
  for (const std::string_view argument : call.args.subspan(values_at)) {
    ASHLAR_TRY_ASSIGN(JsonValue value, value_argument(argument, edit.budget()));
    bytes += memory_of(value);
    values.push_back(std::move(value));
  }
  return edit.run(path, kArrays, [&](JsonValue& value) -> Result<JsonValue> {
    JsonValue::Array& elements = value.as_array();
    const auto size = static_cast<int64_t>(elements.size());
    const int64_t given = index.value_or(size);
    const int64_t at = given < 0 ? given + size : given;
    if (at < 0 || at > size) return command_error("ERR index out of bounds");
    ASHLAR_TRY(edit.budget()->allocate(bytes));
    ASHLAR_TRY(edit.budget()->spend(elements.size() / kMovedElementsPerStep));
    elements.insert(elements.begin() + at, values.begin(), values.end());
    return size_result(elements.size());
  });
}

Status append_to_arrays(Call& call) {
  return insert_values(call, std::nullopt, 3);
}

Status insert_into_arrays(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t index, integer_argument(call.args[3]));
  return insert_values(call, index, 4);
}

// The position of the nearest element of an array that has any. Negative indexes count from the
// end.
int64_t nearest_element(int64_t index, int64_t size) {
  return std::clamp<int64_t>(index < 0 ? index + size : index, 0, size - 1);
}

Status pop_from_arrays(Call& call) {
  if (call.args.size() > 4) return arity_error(call.command.name);
  Edit edit(call);
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, edit.budget()));
  ASHLAR_TRY_ASSIGN(const int64_t index,
                    integer_argument(call.args.size() == 4 ? call.args[3] : "-1"));
  return edit.run(path, kArrays, [&](JsonValue& value) -> Result<JsonValue> {
    JsonValue::Array& elements = value.as_array();
    if (elements.empty()) {
      edit.note_no_effect();
      return JsonValue();
    }
    const auto at = elements.begin() + nearest_element(index, std::ssize(elements));
    JsonValue popped = JsonValue::string(to_json(*at));
    ASHLAR_TRY(edit.budget()->allocate(popped.as_text().size()));
    ASHLAR_TRY(edit.budget()->spend(elements.size() / kMovedElementsPerStep));
    elements.erase(at);
    return popped;
  });
}

Status trim_arrays(Call& call) {
  Edit edit(call);
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, edit.budget()));
  ASHLAR_TRY_ASSIGN(const int64_t start, integer_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const int64_t stop, integer_argument(call.args[4]));
  return edit.run(path, kArrays, [&](JsonValue& value) -> Result<JsonValue> {
    JsonValue::Array& elements = value.as_array();
    const int64_t size = std::ssize(elements);
    ASHLAR_TRY(edit.budget()->spend(elements.size() / kMovedElementsPerStep));
    if (size == 0 || start >= size) {
      elements.clear();
    } else {
      const int64_t first = nearest_element(start, size);
      const int64_t end = std::max(first, nearest_element(stop, size) + 1);
      elements.erase(elements.begin() + end, elements.end());
      elements.erase(elements.begin(), elements.begin() + first);
    }
    if (std::ssize(elements) == size) edit.note_no_effect();
    return size_result(elements.size());
  });
}

}  // namespace

std::vector<CommandSpec> edit_specs() {
  return {
      {"json.numincrby", 4, kWrite, "@json", key_at(1, use::kReadUpdate),
       [](Call& call) { return calculate(call, add_numbers); }, "Adds to the numbers at a path."},
      {"json.nummultby", 4, kWrite, "@json", key_at(1, use::kReadUpdate),
       [](Call& call) { return calculate(call, multiply_numbers); },
       "Multiplies the numbers at a path."},
      {"json.toggle", 3, kWrite, "@json", key_at(1, use::kReadUpdate), toggle,
       "Inverts the booleans at a path."},
      {"json.strappend", -3, kWrite, "@json", key_at(1, use::kReadUpdate), append_to_strings,
       "Appends to the strings at a path."},
      {"json.arrappend", -4, kWrite, "@json", key_at(1, use::kReadUpdate), append_to_arrays,
       "Appends values to the arrays at a path."},
      {"json.arrinsert", -5, kWrite, "@json", key_at(1, use::kReadUpdate), insert_into_arrays,
       "Inserts values into the arrays at a path."},
      {"json.arrpop", -2, kWrite, "@json", key_at(1, use::kReadDelete), pop_from_arrays,
       "Removes and returns an element of the arrays at a path."},
      {"json.arrtrim", 5, kWrite, "@json", key_at(1, use::kReadDelete), trim_arrays,
       "Keeps only a range of the arrays at a path."},
  };
}

}  // namespace ashlar::redis::json_commands
