#include "document/json_value.h"

#include <array>
#include <cmath>
#include <utility>

#include "base/check.h"
#include "document/json_number.h"

namespace ashlar {

// Here and not in the header, where they would be unfolded at every use.
JsonValue::JsonValue(const JsonValue& other) = default;
JsonValue& JsonValue::operator=(const JsonValue& other) = default;
JsonValue::JsonValue(JsonValue&& other) noexcept = default;
JsonValue& JsonValue::operator=(JsonValue&& other) noexcept = default;
JsonValue::~JsonValue() = default;

JsonValue JsonValue::boolean(bool value) {
  JsonValue result;
  result.content_ = value;
  return result;
}

JsonValue JsonValue::integer(int64_t value) {
  JsonValue result;
  result.content_ = value;
  return result;
}

JsonValue JsonValue::unsigned_integer(uint64_t value) {
  if (std::in_range<int64_t>(value)) return integer(static_cast<int64_t>(value));
  JsonValue result;
  result.content_ = value;
  return result;
}

JsonValue JsonValue::number(double value) {
  return spelled_number(value, {});
}

JsonValue JsonValue::spelled_number(double value, std::string_view text) {
  ASHLAR_CHECK(std::isfinite(value));
  JsonValue result;
  result.content_ = Double{value, std::string(text)};
  return result;
}

JsonValue JsonValue::negative_zero() {
  JsonValue result;
  result.content_ = NegativeZero{};
  return result;
}

JsonValue JsonValue::spelled_string(std::string value, std::string_view text) {
  JsonValue result;
  result.content_ =
      std::make_shared<const SpelledString>(SpelledString{std::move(value), std::string(text)});
  return result;
}

JsonValue JsonValue::spelled_object(Object members, NameSpellings names) {
  JsonValue result;
  result.content_ =
      Members{std::move(members), std::make_shared<const NameSpellings>(std::move(names))};
  return result;
}

JsonValue JsonValue::unparsed(std::string_view text) {
  JsonValue result;
  result.content_ = Unparsed{text};
  return result;
}

std::string_view JsonValue::spelling() const {
  if (const auto* number = std::get_if<Double>(&content_)) return number->text;
  if (const auto* big = std::get_if<BigNumber>(&content_)) return big->text;
  if (const auto* string = std::get_if<SharedString>(&content_)) return (*string)->text;
  if (const auto* unparsed = std::get_if<Unparsed>(&content_)) return unparsed->text;
  return std::holds_alternative<NegativeZero>(content_) ? "-0" : "";
}

std::string_view JsonValue::spelling_of_name(std::string_view name) const {
  const auto* object = std::get_if<Members>(&content_);
  if (object == nullptr || object->names == nullptr) return {};
  const auto found = object->names->find(name);
  return found == object->names->end() ? std::string_view() : found->second;
}

bool JsonValue::is_unparsed() const {
  return std::holds_alternative<Unparsed>(content_);
}

JsonValue JsonValue::big_number(std::string text) {
  const auto spelling = spell_number(text);
  ASHLAR_CHECK(spelling.has_value());
  const NumberContent content = number_content(*spelling, text);
  if (const auto* value = std::get_if<int64_t>(&content)) return integer(*value);
  if (const auto* value = std::get_if<uint64_t>(&content)) return unsigned_integer(*value);
  if (const auto* value = std::get_if<double>(&content)) return number(*value);
  JsonValue result;
  result.content_ = BigNumber{std::move(text)};
  return result;
}

JsonValue JsonValue::string(std::string value) {
  JsonValue result;
  result.content_ = std::move(value);
  return result;
}

JsonValue JsonValue::array() {
  return array(Array());
}

JsonValue JsonValue::array(Array elements) {
  JsonValue result;
  result.content_ = std::move(elements);
  return result;
}

JsonValue JsonValue::object() {
  return object(Object());
}

JsonValue JsonValue::object(Object members) {
  JsonValue result;
  result.content_ = Members{std::move(members), nullptr};
  return result;
}

JsonValue::Kind JsonValue::kind() const {
  // By the alternatives of content_.
  static constexpr std::array kKinds = {
      Kind::kNull,   Kind::kBool,  Kind::kInt,    Kind::kUint, Kind::kDouble, Kind::kBigNumber,
      Kind::kString, Kind::kArray, Kind::kObject, Kind::kInt,  Kind::kString, Kind::kNull};
  static_assert(kKinds.size() == std::variant_size_v<decltype(content_)>);
  return kKinds[content_.index()];
}

bool JsonValue::as_bool() const {
  ASHLAR_CHECK(kind() == Kind::kBool);
  return *std::get_if<bool>(&content_);
}

int64_t JsonValue::as_int() const {
  ASHLAR_CHECK(kind() == Kind::kInt);
  const auto* value = std::get_if<int64_t>(&content_);
  return value != nullptr ? *value : 0;
}

uint64_t JsonValue::as_uint() const {
  ASHLAR_CHECK(kind() == Kind::kUint);
  return *std::get_if<uint64_t>(&content_);
}

double JsonValue::as_double() const {
  ASHLAR_CHECK(kind() == Kind::kDouble);
  return std::get_if<Double>(&content_)->value;
}

const std::string& JsonValue::as_text() const {
  if (const auto* big = std::get_if<BigNumber>(&content_)) return big->text;
  if (const auto* string = std::get_if<SharedString>(&content_)) return (*string)->value;
  ASHLAR_CHECK(kind() == Kind::kString);
  return *std::get_if<std::string>(&content_);
}

const JsonValue::Array& JsonValue::as_array() const {
  ASHLAR_CHECK(is_array());
  return *std::get_if<Array>(&content_);
}

JsonValue::Array& JsonValue::as_array() {
  ASHLAR_CHECK(is_array());
  return *std::get_if<Array>(&content_);
}

const JsonValue::Object& JsonValue::as_object() const {
  ASHLAR_CHECK(is_object());
  return std::get_if<Members>(&content_)->members;
}

JsonValue::Object& JsonValue::as_object() {
  ASHLAR_CHECK(is_object());
  return std::get_if<Members>(&content_)->members;
}

const JsonValue* JsonValue::find(std::string_view name) const {
  const auto* object = std::get_if<Members>(&content_);
  if (object == nullptr) return nullptr;
  for (const Member& member : object->members) {
    if (member.name == name) return &member.value;
  }
  return nullptr;
}

JsonValue* JsonValue::find(std::string_view name) {
  return const_cast<JsonValue*>(std::as_const(*this).find(name));
}

}  // namespace ashlar
