#include "cluster/commit/span.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/mutants.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/records.h"

namespace ashlar::cluster {
namespace {

void note_outcome(const Response& response, Responses* all) {
  if (response.outcome > all->worst.outcome || (all->ok() && response.has_changed)) {
    all->worst.outcome = response.outcome;
    all->worst.error = response.error;
  }
  all->worst.has_changed = all->worst.has_changed || response.has_changed;
}

// For a step before the commit point.
Responses as_not_committed(Responses responses) {
  if (responses.worst.outcome == Outcome::kUnknown) responses.worst.outcome = Outcome::kLost;
  return responses;
}

}  // namespace

void call_shards(const Coordinator& coordinator, std::vector<std::pair<Target, Request>> requests,
                 TakeResponses done) {
  struct Gathering {
    Responses responses;
    TakeResponses done;
    std::atomic<std::size_t> missing;
  };
  if (requests.empty()) return done({});
  const auto gathering = std::make_shared<Gathering>(Responses(), std::move(done), requests.size());
  for (const auto& [target, request] : requests) gathering->responses.of_shard[target.slots.first];
  for (auto& [target, request] : requests) {
    Response* const place = &gathering->responses.of_shard.at(target.slots.first);
    coordinator.call(target, std::move(request), [gathering, place](Response response) {
      *place = std::move(response);
      if (--gathering->missing > 0) return;
      Responses& all = gathering->responses;
      for (const auto& [shard, each] : all.of_shard) note_outcome(each, &all);
      std::exchange(gathering->done, nullptr)(std::move(all));
    });
  }
}

void Cut::add(Coordinator* coordinator, const Target& target, const Response& pinned) {
  if (pinned.outcome != Outcome::kOk) return;
  snapshots[target.slots.first] =
      std::make_shared<Coordinator::Lease>(coordinator, target, pinned.token, false);
  now_ms = std::min(now_ms, pinned.now_ms);
  sequence += pinned.sequence;
  has_unique_indexes = has_unique_indexes || pinned.has_unique_indexes;
}

void QueryReads::add(int shard, std::string_view trace) {
  const auto traced = decode_fields<std::vector<KeyRange>>(trace);
  std::vector<KeyRange>& own = ranges[shard];
  bytes += trace.size() + (traced ? traced->size() * sizeof(KeyRange) : 0);
  if (traced && bytes <= kMaximumBytes) {
    own.insert(own.end(), traced->begin(), traced->end());
  } else {
    untraced.insert(shard);
  }
}

Request Span::Blocker::await_request(uint64_t time_left_ns) const {
  constexpr uint64_t kLongestAwaitMs = 5000;
  return {.verb = Verb::kAwait,
          .limit = std::min(time_left_ns / 1'000'000 + 1, kLongestAwaitMs),
          .tokens = {branch}};
}

Span::Span(Coordinator* coordinator, LockMode mode, const Options& options)
    : coordinator_(*coordinator),
      mode_(mode),
      options_(options),
      topology_(coordinator->topology()) {}

ByShard<Request> Span::locks_of_all_shards() const {
  ByShard<Request> requests;
  for (const ShardView& shard : topology_->shards)
    requests[shard.shape.slots.first].locks.covers_shard = true;
  return requests;
}

const LockSet* Span::locks_on(int shard) const {
  const auto found = parts_.find(shard);
  return found == parts_.end() ? nullptr : &found->second.locks;
}

bool Span::has_leaders(const ByShard<Request>& requests) const {
  return std::ranges::all_of(
      requests, [this](const auto& each) { return topology_->of_slot(each.first)->leader != 0; });
}

void Span::lock(ByShard<Request> requests, bool in_order, TakeResponses done) {
  if (!topology_->is_complete() || !has_leaders(requests)) return done({{Outcome::kLost}, {}});
  in_order ? lock_in_order(std::move(requests), {}, std::move(done))
           : lock_some(std::move(requests), std::move(done));
}

void Span::lock_in_order(ByShard<Request> requests, Responses earlier, TakeResponses done) {
  if (requests.empty() || !earlier.ok()) return done(std::move(earlier));
  ByShard<Request> first;
  first.insert(requests.extract(requests.begin()));
  lock_some(std::move(first), [this, rest = std::move(requests), all = std::move(earlier),
                               done = std::move(done)](Responses responses) mutable {
    note_outcome(responses.worst, &all);
    all.of_shard.merge(responses.of_shard);
    lock_in_order(std::move(rest), std::move(all), std::move(done));
  });
}

// [2PC-6]
void Span::lock_some(ByShard<Request> requests, TakeResponses done) {
  std::vector<std::pair<Target, Request>> calls;
  ByShard<LockSet> asked;
  for (auto& [shard, request] : requests) {
    const auto held = parts_.find(shard);
    request.branch = held == parts_.end() ? 0 : held->second.branch->token;
    request.locks.mode = mode_;
    request.limit = ASHLAR_MUTANT("waits-for-old-branch") ? 0 : options_.old_branch_ms;
    request.ends_with_key = options_.commits_alone;
    request.timeout_ns =
        options_.deadline_ns - std::min(options_.deadline_ns, coordinator_.now_ns());
    request.may_wait = (requests.size() == 1 && parts_.lower_bound(shard) == parts_.end()) ||
                       ASHLAR_MUTANT("waits-out-of-order");
    asked[shard] = request.locks;
    calls.emplace_back(Target::leader_of(*topology_->of_slot(shard)), std::move(request));
  }
  call_shards(coordinator_, std::move(calls),
              [this, asked = std::move(asked), done = std::move(done)](Responses responses) {
                for (const auto& [shard, response] : responses.of_shard) {
                  if (response.outcome == Outcome::kBusy && response.token != 0)
                    blocker_ = {Target::leader_of(*topology_->of_slot(shard)), response.token};
                  if (response.outcome != Outcome::kOk) continue;
                  Part& part = parts_[shard];
                  if (part.branch == nullptr) {
                    part.branch = std::make_unique<Coordinator::Lease>(
                        &coordinator_, Target::leader_of(*topology_->of_slot(shard)),
                        response.token, true);
                  }
                  part.locks.merge(asked.at(shard));
                  has_unique_indexes_ = has_unique_indexes_ || response.has_unique_indexes;
                }
                done(as_not_committed(std::move(responses)));
              });
}

void Span::call(ByShard<Request> requests, TakeResponses done) const {
  std::vector<std::pair<Target, Request>> calls;
  for (auto& [shard, request] : requests) {
    const Coordinator::Lease& branch = *parts_.at(shard).branch;
    request.branch = branch.token;
    calls.emplace_back(branch.target, std::move(request));
  }
  call_shards(coordinator_, std::move(calls), std::move(done));
}

void Span::pin(uint64_t limit_ms, Cut* cut, TakeResponses done) {
  ByShard<Request> requests;
  for (const auto& [shard, part] : parts_)
    requests[shard] = {.verb = Verb::kPin, .limit = limit_ms};
  call(std::move(requests), [this, cut, done = std::move(done)](Responses responses) {
    *cut = {.topology = topology_, .snapshots = {}, .has_unique_indexes = has_unique_indexes_};
    for (const auto& [shard, response] : responses.of_shard) {
      cut->add(&coordinator_, parts_.at(shard).branch->target, response);
    }
    done(as_not_committed(std::move(responses)));
  });
}

void Span::commit(ByShard<std::string> operations, int home, TakeResponses done) {
  const bool writes = !operations.empty();
  Request decision{.verb = Verb::kDecide};
  ByShard<Request> requests;
  for (const auto& [shard, part] : parts_) {
    std::string& own = operations[shard];
    // [2PC-8] Home holds the locks of unique values too.
    if (writes && own.empty() && (part.locks.has_slots() || part.locks.needs_all_slots()) &&
        !ASHLAR_MUTANT("read-locks-end-early") && !ASHLAR_MUTANT("read-shard-not-confirmed"))
      own = placeholder_operations();
    if (writes && shard == home) {
      decision.operations = std::move(own);
    } else if (!own.empty()) {
      decision.branches.push_back({shard, part.branch->token});
      requests[shard] = {.verb = Verb::kPrepare,
                         .branches = {{home, parts_.at(home).branch->token}},
                         .operations = std::move(own)};
    } else if (!writes || !ASHLAR_MUTANT("read-shard-not-confirmed")) {
      requests[shard] = {.verb = Verb::kPrepare};
    }
  }
  call(std::move(requests), [this, writes, home, decision = std::move(decision),
                             done = std::move(done)](Responses responses) mutable {
    if (responses.ok() && writes) return decide(std::move(decision), home, std::move(done));
    if (responses.ok()) {
      for (const auto& [shard, part] : parts_) part.branch->forget();
    }
    done(as_not_committed(std::move(responses)));
  });
}

// Home tells the prepared branches.
void Span::decide(Request request, int home, TakeResponses done) {
  ByShard<Request> requests;
  requests[home] = std::move(request);
  call(std::move(requests), [this, done = std::move(done)](Responses responses) {
    if (responses.ok()) {
      for (const auto& [shard, part] : parts_) part.branch->forget();
      ++coordinator_.counters.commits;
    }
    done(std::move(responses));
  });
}

// The branches of the shards with keys stay, so that the destructor ends the sleepers.
void Span::await(const ByShard<std::vector<std::string>>& keys, bool ends_with_key,
                 const std::function<void()>& woken) {
  std::erase_if(parts_, [&](const auto& part) { return !keys.contains(part.first); });
  for (const auto& [shard, part] : parts_) {
    coordinator_.call(part.branch->target,
                      {.verb = Verb::kAwait,
                       .branch = part.branch->token,
                       .ends_with_key = ends_with_key,
                       .keys = keys.at(shard)},
                      [woken](const Response& /*response*/) { woken(); });
  }
}

}  // namespace ashlar::cluster
