#include "document/json_routes.h"

#include <algorithm>
#include <span>
#include <string>

#include "document/json_reader.h"

namespace ashlar {
namespace {

// Members are searched one by one, so an object with more routes is parsed whole instead.
constexpr std::size_t kMaximumRoutedMembers = 1000;

// Null if the value is parsed anyway.
WantedParts::Node* route_to_member(const std::string& name, WantedParts::Node* node) {
  if (node->members.size() == kMaximumRoutedMembers) node->whole = true;
  if (node->whole) return nullptr;
  const auto known = std::ranges::find(node->members, name, &WantedParts::Node::name);
  if (known != node->members.end()) return &*known;
  node->members.emplace_back().name = name;
  return &node->members.back();
}

// The last node; null if it is parsed anyway.
WantedParts::Node* route_steps(std::span<const PathStep> steps, WantedParts::Node* node) {
  // No document is deeper.
  for (const PathStep& step : steps.first(std::min<std::size_t>(steps.size(), kMaximumJsonDepth))) {
    node = route_to_member(step.name, node);
    if (node == nullptr) break;
  }
  return node;
}

void route_patch(const JsonValue& patch, WantedParts::Node* node) {
  if (node == nullptr || !patch.is_object()) return;
  for (const auto& [name, value] : patch.as_object()) {
    if (value.is_object()) route_patch(value, route_to_member(name, node));
  }
}

}  // namespace

void JsonRoutes::add_parents_of(const SingularPath& path) {
  const std::span<const PathStep> steps = path.steps();
  if (!steps.empty()) route_steps(steps.first(steps.size() - 1), &root_);
}

void JsonRoutes::add(const SingularPath& path) {
  route_steps(path.steps(), &root_);
}

void JsonRoutes::add_whole(const SingularPath& path) {
  if (WantedParts::Node* const node = route_steps(path.steps(), &root_)) node->whole = true;
}

void JsonRoutes::add_patch(const JsonValue& patch) {
  route_patch(patch, &root_);
}

Result<JsonValue> JsonRoutes::parse(std::string_view text) const {
  return read_json(text, {.wanted = &root_, .keeps_rest = true});
}

}  // namespace ashlar
