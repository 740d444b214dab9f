#include "document/json_merge.h"

#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

namespace ashlar {
namespace {

// Where the members of an object are, by name: one after the other while they are few.
class MemberPlaces {
 public:
  MemberPlaces(const JsonValue::Object& members, std::size_t lookups) : count_(members.size()) {
    constexpr std::size_t kFewComparisons = 256;
    if (members.size() * lookups <= kFewComparisons) return;
    for (std::size_t place = 0; place < members.size(); ++place) {
      places_.emplace(members[place].name, place);
    }
  }
  // Among the members that were there at first; more may have been added behind them.
  JsonValue* find(const std::string& name, JsonValue::Object& members) const {
    if (places_.empty()) {
      for (std::size_t place = 0; place < count_; ++place) {
        if (members[place].name == name) return &members[place].value;
      }
      return nullptr;
    }
    const auto found = places_.find(name);
    return found == places_.end() ? nullptr : &members[found->second].value;
  }

 private:
  const std::size_t count_;
  std::unordered_map<std::string, std::size_t> places_;
};

}  // namespace

// Names come once in each object, so that a member which is added is not looked for again.
void merge_patch(const JsonValue& patch, JsonValue* target) {
  if (!patch.is_object()) {
    *target = patch;
    return;
  }
  if (!target->is_object()) *target = JsonValue::object();
  JsonValue::Object& members = target->as_object();
  const MemberPlaces places(members, patch.as_object().size());
  std::unordered_set<std::string_view> removed;
  for (const auto& [name, value] : patch.as_object()) {
    if (value.is_null()) {
      removed.insert(name);
      continue;
    }
    JsonValue* member = places.find(name, members);
    if (member == nullptr) member = &members.emplace_back(JsonValue::Member{name, {}}).value;
    merge_patch(value, member);
  }
  if (removed.empty()) return;
  std::erase_if(members,
                [&](const JsonValue::Member& member) { return removed.contains(member.name); });
}

}  // namespace ashlar
