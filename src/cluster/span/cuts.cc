#include "cluster/span/cuts.h"

#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/records.h"

namespace ashlar::cluster {
namespace {

// A cut is abandoned when it has paused a shard's writes for so long. Each attempt doubles that.
constexpr uint64_t kFirstPauseLimitMs = 50;
constexpr uint64_t kLongestRestNs = 20'000'000;

Result<std::shared_ptr<const Cut>> take_cut(Patience& patience) {
  Coordinator& coordinator = patience.coordinator();
  for (uint64_t limit_ms = kFirstPauseLimitMs;; limit_ms = std::min<uint64_t>(2 * limit_ms, 2000)) {
    ASHLAR_TRY_ASSIGN(std::unique_ptr<Span> span, raise_barrier(patience));
    auto cut = std::make_shared<Cut>();
    const auto pin = [&](TakeResponses done) { span->pin(limit_ms, cut.get(), std::move(done)); };
    const auto confirm = [&](TakeResponses done) { span->commit({}, 0, std::move(done)); };
    if (wait_for(coordinator, pin).ok() && wait_for(coordinator, confirm).ok()) {
      ++coordinator.counters.cuts;
      return std::shared_ptr<const Cut>(std::move(cut));
    }
    span.reset();
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

// One attempt at [CUT-1] and [CUT-2]. kBusy asks for a barrier.
class SealedCut {
 public:
  explicit SealedCut(Coordinator* coordinator)
      : cut(std::make_shared<Cut>(Cut{coordinator->topology()})), coordinator_(*coordinator) {}

  Outcome take(uint64_t limit_ms, uint64_t deadline_ns) {
    if (!cut->topology->has_all_leaders()) return Outcome::kLost;
    const uint64_t begun_ns = coordinator_.now_ns();
    const uint64_t timeout_ns = deadline_ns - std::min(deadline_ns, begun_ns);
    ShardCalls calls;
    for (const ShardView& shard : cut->topology->shards) {
      calls.emplace_back(Target::leader_of(shard),
                         Request{.verb = Verb::kMark, .limit = limit_ms, .timeout_ns = timeout_ns});
    }
    const Responses marks = ask_shards(coordinator_, calls);
    marking_ms = (coordinator_.now_ns() - begun_ns) / 1'000'000;
    for (const auto& [target, request] : std::exchange(calls, {})) {
      const Response& mark = marks.of_shard.at(target.slots.first);
      cut->add(&coordinator_, target, mark);
      if (mark.outcome == Outcome::kOk)
        calls.emplace_back(
            target, Request{.verb = Verb::kSeal, .snapshot = mark.token, .timeout_ns = timeout_ns});
    }
    Outcome outcome = marks.worst.outcome;
    const Responses seals = wait_for(coordinator_, [&](TakeResponses done) {
      call_shards(coordinator_, std::move(calls), std::move(done));
      if (marks.ok() && !ASHLAR_MUTANT("cut-lacks-overlay")) outcome = add_overlays(marks);
    });
    for (const auto& [shard, seal] : seals.of_shard) delay_ns = std::max(delay_ns, seal.sequence);
    return std::max(outcome, seals.worst.outcome);
  }

  const std::shared_ptr<Cut> cut;
  uint64_t marking_ms = 0;
  uint64_t delay_ns = 0;  // the longest that a commit has waited for it

 private:
  Outcome add_overlays(const Responses& marks) const {
    std::multimap<std::string, BranchName> by_decision;
    ByShard<std::vector<std::string>> asked;
    for (const auto& [shard, mark] : marks.of_shard) {
      for (const StoredRow& row : mark.rows) {
        const auto branch = decode_fields<PreparedBranch>(row.value);
        if (!branch || !cut->snapshots.contains(branch->home.first_slot)) return Outcome::kBusy;
        const std::string key = record_key(kDecisionPrefix, branch->home.token);
        if (!by_decision.contains(key)) asked[branch->home.first_slot].push_back(key);
        by_decision.emplace(key, BranchName{shard, branch->token});
      }
    }
    ShardCalls calls;
    for (auto& [home, keys] : asked) {
      const Coordinator::Lease& snapshot = *cut->snapshots.at(home);
      calls.emplace_back(snapshot.target, Request{.verb = Verb::kGet,
                                                  .snapshot = snapshot.token,
                                                  .keys_only = true,
                                                  .keys = std::move(keys)});
    }
    const Responses decisions = ask_shards(coordinator_, std::move(calls));
    for (const auto& [home, response] : decisions.of_shard) {
      for (const StoredRow& row : response.rows) {
        if (!row.exists && !ASHLAR_MUTANT("undecided-branch-overlaid")) continue;
        for (auto [at, end] = by_decision.equal_range(row.key); at != end; ++at)
          cut->overlays[at->second.first_slot].branches.push_back(at->second.token);
      }
    }
    return decisions.worst.outcome;
  }

  Coordinator& coordinator_;
};

}  // namespace

Result<std::unique_ptr<Span>> raise_barrier(Patience& patience, int slot) {
  for (bool in_order = false;; in_order = true) {
    std::unique_ptr<Span> span = patience.new_span(LockMode::kBarrier);
    ByShard<Request> requests = span->locks_of_all_shards();
    if (slot >= 0 && span->topology()->is_complete())
      std::erase_if(requests, [&](const auto& each) { return each.first != span->shard_of(slot); });
    const auto lock = [&](TakeResponses done) {
      span->lock(std::move(requests), in_order, std::move(done));
    };
    const Outcome outcome = wait_for(patience.coordinator(), lock).worst.outcome;
    if (outcome == Outcome::kOk) return span;
    const std::optional<Span::Blocker> blocker = span->blocker();
    span.reset();
    if (!patience.try_again(outcome, blocker)) return Patience::failure(outcome);
  }
}

Cuts::Taken Cuts::drain(Patience& patience) {
  const uint64_t begun_ns = patience.coordinator().now_ns();
  Taken cut = take_cut(patience);
  const uint64_t ended_ns = patience.coordinator().now_ns();
  drained_.rest_until_ns = ended_ns + std::min(kLongestRestNs, ended_ns - begun_ns);
  return cut;
}

// All nodes may take cuts, so each rests for a multiple of the delay that it has caused.
Cuts::Taken Cuts::mark_and_seal(Patience& patience) {
  constexpr uint64_t kShortestMarkMs = 200;  // a mark waits for the entry that is being applied
  constexpr uint64_t kLongestSealedRestNs = 250'000'000;
  Coordinator& coordinator = patience.coordinator();
  for (uint64_t limit_ms = std::max(kShortestMarkMs, 2 * marking_ms_);;) {
    SealedCut attempt(&coordinator);
    const Outcome outcome = attempt.take(limit_ms, patience.deadline_ns());
    if (outcome == Outcome::kBusy) return take(drained_, patience);
    if (outcome == Outcome::kOk) {
      ++coordinator.counters.cuts;
      marking_ms_ = std::min(attempt.marking_ms, limit_ms);
      sealed_.rest_until_ns =
          coordinator.now_ns() +
          std::min(kLongestSealedRestNs,
                   attempt.delay_ns * (attempt.cut->topology->nodes.size() + 1));
      return std::shared_ptr<const Cut>(attempt.cut);
    }
    if (attempt.cut->snapshots.size() == attempt.cut->topology->shards.size())
      limit_ms = std::min<uint64_t>(2 * std::max(limit_ms, attempt.marking_ms), 2000);
    if (!patience.try_again(Outcome::kLost)) return Patience::failure(Outcome::kLost);
  }
}

Cuts::Taken Cuts::take_for_writing(Patience patience) {
  ASHLAR_TRY_ASSIGN(auto cut, take(sealed_, patience));
  if (cut->overlays.empty()) return cut;
  for (std::size_t at = 0;; ++at) {
    ShardCalls calls;
    for (const auto& [shard, overlay] : cut->overlays) {
      if (at < overlay.branches.size())
        calls.emplace_back(
            cut->snapshots.at(shard)->target,
            Request{.verb = Verb::kAwait, .limit = 1000, .tokens = {overlay.branches[at]}});
    }
    if (calls.empty()) return take(sealed_, patience);
    if (!ask_shards(patience.coordinator(), std::move(calls)).ok()) return take(drained_, patience);
  }
}

void Cuts::lead(Line& line, const std::shared_ptr<Round>& round, Patience& patience) {
  UniqueLock lock(mutex_);
  const std::shared_ptr<Signal> earlier = line.last_ended;
  lock.unlock();
  const bool may_begin =
      earlier == nullptr || earlier->wait_until(patience.deadline_ns(), WaitKind::kRoundTrip);
  patience.coordinator().new_signal()->wait_until(line.rest_until_ns, WaitKind::kWithMemory);
  lock.lock();
  if (!ASHLAR_MUTANT("running-cut-joined")) line.next.reset();
  if (may_begin) line.last_ended = round->ended;
  lock.unlock();
  if (may_begin) round->cut = &line == &drained_ ? drain(patience) : mark_and_seal(patience);
  if (ASHLAR_MUTANT("running-cut-joined")) line.next.reset();
  round->ended->set();
}

// A round fails at the deadline of its first caller. The others then begin a new one.
Cuts::Taken Cuts::take(Line& line, Patience& patience) {
  const Coordinator& coordinator = patience.coordinator();
  do {
    UniqueLock lock(mutex_);
    const bool is_first = line.next == nullptr;
    if (is_first) line.next = std::make_shared<Round>(Round{coordinator.new_signal()});
    const std::shared_ptr<Round> round = line.next;
    lock.unlock();
    if (is_first) lead(line, round, patience);
    if (round->ended->wait_until(patience.deadline_ns(), WaitKind::kRoundTrip) && round->cut.ok())
      return round->cut;
  } while (patience.try_again(Outcome::kBusy));
  return Patience::failure(coordinator.topology()->has_all_leaders() ? Outcome::kBusy
                                                                     : Outcome::kLost);
}

}  // namespace ashlar::cluster
