#include "txn/usage.h"

#include <algorithm>

#include "base/printable.h"
#include "txn/read_set.h"

namespace ashlar {
namespace {

thread_local constinit WarningScope* innermost_warning_scope = nullptr;

}  // namespace

WarningScope::WarningScope(Dialect dialect)
    : dialect_(dialect), outer_(std::exchange(innermost_warning_scope, this)) {}

WarningScope::~WarningScope() {
  innermost_warning_scope = outer_;
}

WarningScope* WarningScope::current() {
  return innermost_warning_scope;
}

std::optional<Warning> check_wildcard(std::string_view prefix) {
  if (!ends_with_wildcard(prefix)) return std::nullopt;
  prefix.remove_suffix(1);
  // Node's sublevels end with '!'.
  if (!prefix.empty() && prefix.find_last_of(":/!") != prefix.size() - 1) return std::nullopt;
  return Warning{Warning::Kind::kKeys, "keys and prefixes are literal, without wildcards",
                 "the prefix of those keys is '" + printable(prefix.substr(0, 100)) + "'"};
}

// The message is that of conflict_on() in read_set.cc, which shortens long keys.
std::optional<Warning> check_conflict(std::string_view message,
                                      const std::vector<std::string>& outside_writes) {
  constexpr std::string_view kChanged = "another commit changed ";
  const std::size_t at = message.find(kChanged);
  if (at == std::string_view::npos) return std::nullopt;
  message.remove_prefix(at + kChanged.size());
  const auto may_be_named = [&](const std::string& key) {
    return key.empty() || !message.starts_with("key '") ||
           message.starts_with("key '" + key.substr(0, kShownKeyBytes) +
                               (key.size() > kShownKeyBytes ? "" : "'"));
  };
  if (std::ranges::none_of(outside_writes, may_be_named)) return std::nullopt;
  return Warning{Warning::Kind::kTransaction,
                 "a transaction conflicts with a write that its own body made outside it, and each "
                 "retry repeats that write",
                 "pass the transaction to the code that writes, and make the calls on it"};
}

void TransactionUsage::note_set(std::string_view key) {
  constexpr std::size_t kMaximumWrittenKeys = 100'000;
  for (OpenLoop* loop : loops) {
    const std::string_view position = *loop->position;
    if (loop->is_checked || position.empty() || key <= position ||
        (!loop->end.empty() && key >= loop->end))
      continue;
    loop->is_checked = loop->written_ahead.contains(std::string(position));
    if (loop->written_ahead.size() < kMaximumWrittenKeys) loop->written_ahead.emplace(key);
    if (!loop->is_checked || sink->is_stored(position)) continue;
    sink->warn({Warning::Kind::kTransaction,
                "a loop in a transaction has reached a key that it added, and adds another ahead "
                "of itself, so it may never end",
                "read the range into a list first, and loop over that"});
  }
}

}  // namespace ashlar
