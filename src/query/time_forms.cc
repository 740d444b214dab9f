#include "query/time_forms.h"

#include <re2/re2.h>

#include <algorithm>
#include <string>

namespace ashlar {
namespace {

constexpr std::size_t kDateBytes = std::size("2026-05-04") - 1;
constexpr char kDate[] = R"(^\d{4}-\d\d-\d\d)";
constexpr char kTimeOfDay[] = R"(\d\d:\d\d(?::\d\d(?:\.\d+)?)?)";
constexpr char kZone[] = R"( ?(?:Z|UTC|[+-]\d\d(?::?\d\d)?))";
constexpr char kUtcZone[] = R"( ?(?:Z|UTC|[+-]00(?::?00)?))";
constexpr char kNodeEnding[] = R"(:\d\d\.\d{3}Z)";
constexpr char kImportedEnding[] = R"(:\d\d(\.\d\d?|\.\d{4,})?Z)";

// A pattern for the ends of the times that compare rightly with one in this zone.
std::string same_ending(const std::string& time, const std::string& zone, TimeUse use) {
  if (use == TimeUse::kSort && RE2::FullMatch(zone, kUtcZone)) return kUtcZone;
  if (zone != "Z") return R"(\d)" + RE2::QuoteMeta(zone);
  return RE2::PartialMatch(time, kNodeEnding) ? kNodeEnding : kImportedEnding;
}

// The position of the next colon that follows a date and an hour, or npos.
std::size_t find_time(std::string_view text, std::size_t from) {
  constexpr std::size_t kFromDay = std::size("-04T07") - 1;
  std::size_t at = text.find(':', std::max(from, kFromDay));
  for (; at != text.npos; at = text.find(':', at + 1)) {
    if (text[at - kFromDay] == '-' && (text[at - 3] == 'T' || text[at - 3] == ' ')) break;
  }
  return at;
}

}  // namespace

bool may_hold_time(std::string_view text) {
  return find_time(text, 0) != text.npos;
}

bool has_only_time_form(std::string_view text, std::string* form) {
  for (std::size_t at = find_time(text, 0); at != text.npos; at = find_time(text, at + 1)) {
    const std::string_view rest =
        text.substr(std::min(text.find_first_not_of("0123456789:.", at), text.size()));
    const std::string own = text[at - 3] + std::string(rest.substr(0, rest.find('"')));
    if (form->empty()) *form = own;
    if (own != *form) return false;
  }
  return true;
}

FilterNodePtr make_other_time_form(const SingularPath& path, const JsonValue& time, TimeUse use) {
  if (!time.is_string() || !may_hold_time(time.as_text())) return nullptr;
  const std::string& text = time.as_text();
  const std::string any_time = std::string(kDate) + "[T ]" + kTimeOfDay;
  std::string zone;
  if (!RE2::FullMatch(text, any_time + "(" + kZone + ")?", &zone)) return nullptr;
  const auto has = [&](const std::string& pattern) {
    return make_matches(path, Pattern::compile(pattern, "").value());
  };
  FilterNodePtr other_separator =
      has(std::string(kDate) + (text[kDateBytes] == 'T' ? " " : "T") + kTimeOfDay);
  // A time without a zone is a prefix of the stored ones, and so a sound bound for a range.
  if (zone.empty() && use != TimeUse::kEquality) return other_separator;
  const FilterNodePtr has_zone = has(any_time + kZone + "$");
  if (zone.empty()) return make_or({other_separator, has_zone});
  return make_or(
      {other_separator, make_and({has_zone, make_not(has(same_ending(text, zone, use) + "$"))})});
}

}  // namespace ashlar
