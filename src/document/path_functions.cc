#include "document/path_functions.h"

#include <array>
#include <string>

#include "base/kept_by_thread.h"
#include "document/path_evaluation.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

constexpr std::array kOneValue = {PathType::kValue};
constexpr std::array kTwoValues = {PathType::kValue, PathType::kValue};
constexpr std::array kNodes = {PathType::kNodes};

JsonValue count_of(std::size_t count) {
  return JsonValue::unsigned_integer(count);
}

const PathQuery& query_argument(const PathCall& call) {
  return std::get<PathQuery>(call.arguments.front());
}

PathValue length(const PathCall& call, const PathScope& scope) {
  const PathValue argument = path_value(call.arguments.front(), scope);
  const JsonValue* value = argument.get();
  if (value == nullptr) return {};
  if (value->is_string()) return PathValue(count_of(count_characters(value->as_text())));
  if (value->is_array()) return PathValue(count_of(value->as_array().size()));
  if (value->is_object()) return PathValue(count_of(value->as_object().size()));
  return {};
}

PathValue count(const PathCall& call, const PathScope& scope) {
  std::size_t nodes = 0;
  visit_path(query_argument(call), scope, [&](const JsonValue&) {
    ++nodes;
    return true;
  });
  return PathValue(count_of(nodes));
}

PathValue value(const PathCall& call, const PathScope& scope) {
  std::size_t nodes = 0;
  const JsonValue* only = nullptr;
  visit_path(query_argument(call), scope, [&](const JsonValue& node) {
    only = &node;
    return ++nodes < 2;
  });
  return PathValue(nodes == 1 ? only : nullptr);
}

struct LastPattern {
  std::string text;
  std::shared_ptr<const PathPattern> pattern;
  bool filled = false;
};

// A pattern from the document. It is mostly the one of the call before.
std::shared_ptr<const PathPattern> compiled(const std::string& text) {
  LastPattern* const last = KeptByThread<LastPattern>::get();
  if (last == nullptr) return PathPattern::compile(text);
  if (!last->filled || last->text != text) *last = {text, PathPattern::compile(text), true};
  return last->pattern;
}

std::shared_ptr<const PathPattern> pattern_argument(const PathCall& call, const PathScope& scope) {
  if (call.pattern) return *call.pattern;
  const PathValue argument = path_value(call.arguments[1], scope);
  const JsonValue* text = argument.get();
  return text != nullptr && text->is_string() ? compiled(text->as_text()) : nullptr;
}

template <bool (PathPattern::*Fits)(std::string_view) const>
bool fits(const PathCall& call, const PathScope& scope) {
  const PathValue argument = path_value(call.arguments.front(), scope);
  const JsonValue* text = argument.get();
  if (text == nullptr || !text->is_string()) return false;
  const auto pattern = pattern_argument(call, scope);
  return pattern != nullptr && ((*pattern).*Fits)(text->as_text());
}

// An RE2 expression from the document; null if it is none. It is mostly that of the call before.
std::shared_ptr<const PathPattern> compiled_re2(const std::string& text, const PathScope& scope) {
  constexpr uint64_t kStepsPerInstruction = 4;
  constexpr uint64_t kStepsOfRefusal = 100'000;  // RE2 may have compiled up to its memory limit
  struct LastExpression : LastPattern {};
  LastExpression* const last = KeptByThread<LastExpression>::get();
  if (last != nullptr && last->filled && last->text == text) return last->pattern;
  auto pattern = PathPattern::compile_re2(text);
  if (!scope.spend(pattern ? kStepsPerInstruction * (text.size() + pattern->instructions())
                           : kStepsOfRefusal)) {
    return nullptr;
  }
  if (last != nullptr && pattern != nullptr) *last = {{text, pattern, true}};
  return pattern;
}

// The operator =~.
bool has_expression(const PathCall& call, const PathScope& scope) {
  constexpr std::size_t kPositionsPerStep = 16;
  const PathValue text = path_value(call.arguments.front(), scope);
  const PathValue source = path_value(call.arguments.back(), scope);
  for (const JsonValue* value : {text.get(), source.get()}) {
    if (value == nullptr || !value->is_string()) return false;
  }
  const auto pattern = call.pattern ? *call.pattern : compiled_re2(source.get()->as_text(), scope);
  const std::string& searched = text.get()->as_text();
  return pattern != nullptr &&
         scope.spend(1 + searched.size() * (1 + pattern->width()) / kPositionsPerStep) &&
         pattern->is_in(searched);
}

constexpr std::array<PathFunction, 6> kFunctions = {{
    {"length", PathType::kValue, kOneValue, false, length, nullptr},
    {"count", PathType::kValue, kNodes, false, count, nullptr},
    {"value", PathType::kValue, kNodes, false, value, nullptr},
    {"match", PathType::kLogical, kTwoValues, true, nullptr, fits<&PathPattern::matches>},
    {"search", PathType::kLogical, kTwoValues, true, nullptr, fits<&PathPattern::is_in>},
    {"=~", PathType::kLogical, kTwoValues, true, nullptr, has_expression},
}};

}  // namespace

const PathFunction* find_path_function(std::string_view name) {
  for (const PathFunction& function : kFunctions) {
    if (function.name == name) return &function;
  }
  return nullptr;
}

}  // namespace ashlar
