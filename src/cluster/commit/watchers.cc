#include "cluster/commit/watchers.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/pinned_snapshots.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kLostRacesForPrecedence = 3;
// It bounds how long a watch has precedence, and how long one gives way.
constexpr uint64_t kPrecedenceNs = 250'000'000;

redis::Watch begin_watch(redis::WatchTable& table, std::string_view key, bool exists) {
  redis::Watch watch{table.watch(key), {}, exists};
  watch.seen = *watch.key;
  return watch;
}

}  // namespace

Status Watchers::watch(Token token, const Request& request, TransactionState& transaction,
                       redis::WatchTable& table, uint64_t now_ns) {
  WatchedKeys added{{}, now_ns + PinnedSnapshots::kLeaseNs, now_ns, request.limit};
  for (const std::string& key : request.keys) {
    ASHLAR_TRY_ASSIGN(const StoredRow row, read_row(transaction, key, false));
    added.watches.push_back(begin_watch(table, key, row.exists));
    added.watches.back().expires_at_ms = deadline_of(row.expiry);
  }
  watched_[token] = std::move(added);
  if (request.limit >= kLostRacesForPrecedence) with_precedence_.push_back(token);
  return {};
}

bool Watchers::precedes(const WatchedKeys& first, const WatchedKeys& second, uint64_t now_ns) {
  if (first.lost_races <= second.lost_races ||
      now_ns >= std::min(first.begun_ns, second.begun_ns) + kPrecedenceNs) {
    return false;
  }
  std::set<const redis::WatchedKey*> keys;
  for (const redis::Watch& each : first.watches) {
    if (each.is_violated(0)) return false;
    keys.insert(each.key.get());
  }
  return std::ranges::any_of(second.watches,
                             [&](const auto& each) { return keys.contains(each.key.get()); });
}

bool Watchers::must_give_way(std::span<const Token> tokens, uint64_t now_ns) const {
  for (const Token rival : with_precedence_) {
    const auto first = watched_.find(rival);
    if (first == watched_.end()) continue;
    for (const Token token : tokens) {
      const auto own = watched_.find(token);
      if (own != watched_.end() && precedes(first->second, own->second, now_ns)) return true;
    }
  }
  return false;
}

bool Watchers::are_unchanged(std::span<const Token> tokens, uint64_t now_ms) const {
  const auto is_violated = [now_ms](const redis::Watch& each) { return each.is_violated(now_ms); };
  return std::ranges::all_of(tokens, [&](Token token) {
    const auto found = watched_.find(token);
    return found != watched_.end() && std::ranges::none_of(found->second.watches, is_violated);
  });
}

void Watchers::sleep(const Request& request, Respond respond, redis::WatchTable& table,
                     uint64_t now_ns) {
  Sleeper& sleeper = sleepers_.emplace_back(Sleeper{.token = request.branch,
                                                    .ends_with_key = request.ends_with_key,
                                                    .respond = std::move(respond),
                                                    .expires_ns = now_ns + kLongestSleepNs});
  for (const std::string& key : request.keys)
    sleeper.keys.emplace_back(key, begin_watch(table, key, request.ends_with_key));
}

void Watchers::wake_sleepers(TransactionState& transaction, const LockTable& locks) {
  std::set<std::string> taken;
  const auto is_due = [&](Sleeper& sleeper) {
    for (auto& [key, watch] : sleeper.keys) {
      if (!watch.is_violated(0) || taken.contains(key)) continue;
      LockSet wanted;
      wanted.add_key(name_of_stored(key));
      if (locks.is_locked(wanted)) continue;
      const Result<StoredRow> row = read_row(transaction, key, false);
      if (!row.ok() || row->exists || sleeper.ends_with_key) return taken.insert(key).second;
      watch.seen = *watch.key;
    }
    return false;
  };
  for (auto at = sleepers_.begin(); at != sleepers_.end();) {
    const auto sleeper = at++;
    if (!is_due(*sleeper)) continue;
    sleeper->respond({});
    sleepers_.erase(sleeper);
  }
}

bool Watchers::has_sleeper_to_wake() const {
  return std::ranges::any_of(sleepers_, [](const Sleeper& sleeper) {
    return std::ranges::any_of(sleeper.keys,
                               [](const auto& key) { return key.second.is_violated(0); });
  });
}

void Watchers::renew(Token token, uint64_t now_ns) {
  if (const auto found = watched_.find(token); found != watched_.end())
    found->second.expires_ns = now_ns + PinnedSnapshots::kLeaseNs;
}

void Watchers::release(Token token) {
  if (watched_.erase(token) > 0) return;
  const auto found = std::ranges::find(sleepers_, token, &Sleeper::token);
  if (found == sleepers_.end()) return;
  found->respond({Outcome::kLost});
  sleepers_.erase(found);
}

uint64_t Watchers::release_expired(uint64_t now_ns) {
  std::erase_if(watched_, [now_ns](const auto& each) { return each.second.expires_ns <= now_ns; });
  for (; !with_precedence_.empty(); with_precedence_.pop_front()) {
    const auto oldest = watched_.find(with_precedence_.front());
    if (oldest != watched_.end() && now_ns < oldest->second.begun_ns + kPrecedenceNs) break;
  }
  for (; !sleepers_.empty() && sleepers_.front().expires_ns <= now_ns; sleepers_.pop_front())
    sleepers_.front().respond({});
  uint64_t due_ns = sleepers_.empty() ? UINT64_MAX : sleepers_.front().expires_ns;
  for (const auto& [token, each] : watched_) due_ns = std::min(due_ns, each.expires_ns);
  return due_ns;
}

}  // namespace ashlar::cluster
