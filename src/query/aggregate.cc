#include "query/aggregate.h"

#include <bit>
#include <cmath>
#include <cstdlib>

#include "base/coding.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/path_values.h"
#include "query/query_spec.h"

namespace ashlar {
namespace {

std::string default_name(const Aggregate& aggregate) {
  switch (aggregate.kind) {
    case Aggregate::Kind::kCount:
      return "count";
    case Aggregate::Kind::kSum:
      return "sum_" + aggregate.field;
    case Aggregate::Kind::kAverage:
      return "avg_" + aggregate.field;
    case Aggregate::Kind::kMinimum:
      return "min_" + aggregate.field;
    case Aggregate::Kind::kMaximum:
      return "max_" + aggregate.field;
  }
  return {};
}

double as_double(const JsonValue& number) {
  switch (number.kind()) {
    case JsonValue::Kind::kInt:
      return static_cast<double>(number.as_int());
    case JsonValue::Kind::kUint:
      return static_cast<double>(number.as_uint());
    case JsonValue::Kind::kDouble:
      return number.as_double();
    default:
      return std::strtod(number.as_text().c_str(), nullptr);
  }
}

// As many numbers as can be counted, 2^64, have a sum that is a double if each is smaller than
// this, or is scaled down by so many bits.
constexpr double kHuge = 0x1p959;
constexpr int kHugeScale = 64;

// JSON has no infinity.
JsonValue number_or_null(double value) {
  return std::isfinite(value) ? JsonValue::number(value) : JsonValue();
}

}  // namespace

Result<AggregateSpec> AggregateSpec::make(const Aggregate& aggregate) {
  AggregateSpec spec{aggregate.kind, {}, aggregate.name};
  if (spec.name.empty()) spec.name = default_name(aggregate);
  if (aggregate.kind == Aggregate::Kind::kCount) return spec;
  ASHLAR_TRY_ASSIGN(spec.path, parse_field(aggregate.field));
  return spec;
}

bool AggregateState::add(const AggregateSpec& spec, const JsonValue& document, uint64_t documents,
                         TimeOrder times) {
  if (spec.kind == Aggregate::Kind::kCount) {
    count_ += documents;
    return false;
  }
  bool is_extreme = false;
  visit_path_values(document, spec.path, [&](const JsonValue* value) {
    if (value == nullptr) return false;
    if (!value->is_array()) {
      is_extreme |= add_value(spec, *value, times);
      return false;
    }
    for (const JsonValue& element : value->as_array())
      is_extreme |= add_value(spec, element, times);
    return false;
  });
  return is_extreme;
}

bool AggregateState::add_value(const AggregateSpec& spec, const JsonValue& value, TimeOrder times) {
  if (spec.kind == Aggregate::Kind::kSum || spec.kind == Aggregate::Kind::kAverage) {
    if (value.is_number()) add_number(value);
    return false;
  }
  if (value.is_null()) return false;
  std::string key;
  append_order_key(value, false, &key, times);
  return take_extreme(spec, key, value);
}

bool AggregateState::take_extreme(const AggregateSpec& spec, std::string_view key,
                                  const JsonValue& value) {
  const bool is_less = key < extreme_;
  const bool wants_less = spec.kind == Aggregate::Kind::kMinimum;
  if (!extreme_.empty() && (key == extreme_ || is_less != wants_less)) return false;
  extreme_ = key;
  extreme_text_ = to_json(value);
  return true;
}

void AggregateState::respell_extreme(const JsonValue& value) {
  extreme_text_ = to_json(value);
}

void AggregateState::add_number(const JsonValue& value) {
  ++count_;
  if (value.kind() == JsonValue::Kind::kInt) {
    integers_ += value.as_int();
    return;
  }
  if (value.kind() == JsonValue::Kind::kUint) {
    integers_ += value.as_uint();
    return;
  }
  const double number = as_double(value);
  // An index can't tell these from integers.
  if (number >= -0x1p63 && number < 0x1p64 && number == std::trunc(number)) {
    integers_ += static_cast<decltype(integers_)>(number);
  } else {
    has_fractions_ = true;
    if (std::abs(number) < kHuge) {
      fractions_ += number;
    } else {
      huge_ += std::ldexp(number, -kHugeScale);
    }
  }
}

double AggregateState::share_of_sum(double parts) const {
  const double others = fractions_ + static_cast<double>(integers_);
  if (huge_ == 0) return others / parts;
  return std::ldexp((huge_ + std::ldexp(others, -kHugeScale)) / parts, kHugeScale);
}

void AggregateState::merge(const AggregateSpec& spec, const AggregateState& other) {
  count_ += other.count_;
  integers_ += other.integers_;
  fractions_ += other.fractions_;
  huge_ += other.huge_;
  has_fractions_ = has_fractions_ || other.has_fractions_;
  if (other.extreme_.empty()) return;
  const auto value = parse_json(other.extreme_text_);
  if (value.ok()) take_extreme(spec, other.extreme_, *value);
}

JsonValue AggregateState::result(const AggregateSpec& spec) const {
  switch (spec.kind) {
    case Aggregate::Kind::kCount:
      return JsonValue::unsigned_integer(count_);
    case Aggregate::Kind::kSum:
      if (count_ == 0) return {};
      if (has_fractions_ || integers_ < INT64_MIN || integers_ > UINT64_MAX) {
        return number_or_null(share_of_sum(1));
      }
      return integers_ < 0 ? JsonValue::integer(static_cast<int64_t>(integers_))
                           : JsonValue::unsigned_integer(static_cast<uint64_t>(integers_));
    case Aggregate::Kind::kAverage:
      return count_ == 0 ? JsonValue() : number_or_null(share_of_sum(static_cast<double>(count_)));
    case Aggregate::Kind::kMinimum:
    case Aggregate::Kind::kMaximum:
      break;
  }
  if (extreme_.empty()) return {};
  return parse_json(extreme_text_).value_or(JsonValue());
}

void AggregateState::encode(std::string* out) const {
  append_fixed<uint64_t>(out, count_);
  append_fixed<WideInteger>(out, integers_);
  append_fixed<uint64_t>(out, std::bit_cast<uint64_t>(fractions_));
  append_fixed<uint64_t>(out, std::bit_cast<uint64_t>(huge_));
  out->push_back(has_fractions_ ? 1 : 0);
  append_prefixed(out, extreme_);
  append_prefixed(out, extreme_text_);
}

Result<AggregateState> AggregateState::decode(std::string_view* in) {
  // Reaching this takes 2^48 integers. A larger sum is damage, and adding to it could overflow.
  constexpr WideInteger kLargestSum = WideInteger{1} << 112;
  ByteReader reader(*in);
  AggregateState state;
  state.count_ = reader.fixed<uint64_t>();
  state.integers_ = reader.fixed<WideInteger>();
  state.fractions_ = std::bit_cast<double>(reader.fixed<uint64_t>());
  state.huge_ = std::bit_cast<double>(reader.fixed<uint64_t>());
  state.has_fractions_ = reader.fixed<uint8_t>() != 0;
  state.extreme_ = reader.prefixed();
  state.extreme_text_ = reader.prefixed();
  const bool is_possible = state.integers_ >= -kLargestSum && state.integers_ <= kLargestSum;
  if (!reader.ok() || !is_possible) return Status::corruption("a temporary file holds no sums");
  in->remove_prefix(in->size() - reader.left());
  return state;
}

}  // namespace ashlar
