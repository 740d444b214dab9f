#include "server/state/event_setting.h"

#include <algorithm>

#include "commands/core/effects.h"

namespace ashlar::redis {
namespace {

struct EventLetter {
  char letter;
  EventClasses classes;
};

constexpr EventClasses kClassesOfA = kNewKeyEvent - 1;
constexpr EventLetter kEventLetters[] = {
    {'A', kClassesOfA},      {'g', kGenericEvent},    {'$', kStringEvent},    {'l', kListEvent},
    {'s', kSetEvent},        {'h', kHashEvent},       {'z', kSortedSetEvent}, {'x', kExpiredEvent},
    {'e', kEvictedEvent},    {'t', kStreamEvent},     {'d', kDocumentEvent},  {'n', kNewKeyEvent},
    {'K', kKeyspaceChannel}, {'E', kKeyeventChannel}, {'m', kKeyMissEvent}};

}  // namespace

Result<int64_t> parse_event_setting(std::string_view letters) {
  int64_t setting = 0;
  for (const char letter : letters) {
    const auto* const found = std::ranges::find(kEventLetters, letter, &EventLetter::letter);
    if (found == std::ranges::end(kEventLetters)) {
      return Status::invalid_argument("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    }
    setting |= found->classes;
  }
  return setting;
}

std::string format_event_setting(int64_t setting) {
  std::string letters;
  for (const auto& [letter, classes] : kEventLetters) {
    if ((setting & classes) != classes) continue;
    letters += letter;
    setting -= classes;
  }
  return letters;
}

}  // namespace ashlar::redis
