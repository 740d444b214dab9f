// Clients that need the same keys would take turns at their locks, with three Raft rounds each. So
// one transaction serves all of them.
#include <algorithm>
#include <iterator>
#include <map>

#include "base/head_mark.h"
#include "base/try.h"
#include "cluster/gateway/tracked_writes.h"
#include "cluster/gateway/unit_runner.h"
#include "types/head.h"

namespace ashlar::cluster {
namespace {

// The number of elements that a blocked client could get from the written key.
uint64_t awaitable_elements(const WriteSet::Write& write) {
  using enum redis::KeyType;
  redis::Head head;
  const bool is_awaitable = write.kind == EntryKind::kSet && marks_head(write.expires_at_ms) &&
                            redis::decode_head(write.value, &head).ok() &&
                            (head.type == kList || head.type == kSortedSet || head.type == kStream);
  return is_awaitable ? head.size : 0;
}

}  // namespace

// The transaction's reply holds those of the members, so that its receipt does too.
class UnitRunner::Group {
 public:
  Group(const UnitRunner* runner, TakeMembers take_members)
      : runner_(*runner), take_members_(std::move(take_members)) {}

  std::vector<std::optional<Ending>> run(Deferral* deferral) {
    add(take_members_(nullptr));
    const Member first = members_.front();
    SpanJob job{.locks = {LockMode::kExclusive},
                .anchor = first.unit.anchor,
                .is_pipeline = true,
                .deferral = deferral};
    for (const auto& [client, unit] : members_) {
      SpanJob own = job_for(client, unit);
      job.locks.merge(own.locks);
      std::ranges::move(own.keys, std::back_inserter(job.keys));
    }
    is_from_queue_ = deferral != nullptr;
    if (is_from_queue_) choose_anchor(&job);
    std::ranges::sort(job.keys);
    job.keys.erase(std::ranges::unique(job.keys).begin(), job.keys.end());
    job.body = [this, held = job.locks](LockedAccess& access, SpanWork* work) {
      // Only before the first commit, whose receipt fixes the members.
      if (const TakeMembers take = std::exchange(take_members_, nullptr)) add(take(&held));
      return runner_.run_until_exact(members_, kUnitMemoryDivisor, access, work,
                                     [&] { return run_members(access, work); });
    };
    job.observer = observe_tracked_writes(runner_.view_, *first.client.record);
    WriteId id = runner_.lanes_.take();
    // The oldest member of a backlog may have no time left to learn the outcome for the others.
    const uint64_t deadline_ns = is_from_queue_ ? 0 : route_of(first.client).found.deadline_ns;
    Result<SpanWork> work =
        run_span_job(&job, &id, Patience(&runner_.coordinator_, runner_.is_stopping_, deadline_ns));
    if (!redis::is_uncertain(work.status())) runner_.lanes_.give_back(id);
    return work.ok() ? share_out(&*work) : give_up(work.status());
  }

  std::vector<std::optional<Ending>> give_up(const Status& failure) {
    std::vector<std::optional<Ending>> endings;
    for (Part& part : parts_) {
      part.reset();
      const bool is_uncertain = redis::is_uncertain(failure) && part.member.unit.writes();
      endings.push_back(is_uncertain ? std::optional(Ending{failure}) : std::nullopt);
    }
    return endings;
  }

 private:
  struct Part {
    void reset() {
      member.client.wait = waited;
      member.client.lookups = lookups;
      effects = {};
      awaited.clear();
    }

    Member member;
    redis::Wait waited;
    redis::Lookups lookups;
    redis::Effects effects{};
    std::vector<std::string> awaited{};
  };

  void add(const std::vector<Member>& members) {
    for (const Member& member : members) {
      parts_.push_back({member, member.client.wait, member.client.lookups});
      members_.push_back(member);
    }
  }

  // The anchor's shard is the home, whose locks end one round before the others. So a hot slot
  // is best, if all members use its shard [ADMIT-4].
  void choose_anchor(SpanJob* job) const {
    const auto topology = runner_.view_.context.directory.topology();
    std::vector<int> common = members_.front().unit.shards(*topology);
    for (const Member& member : members_) {
      const std::vector<int> used = member.unit.shards(*topology);
      std::erase_if(common, [&](int shard) { return !std::ranges::binary_search(used, shard); });
    }
    for (const LockId slot : members_.front().unit.slots.ids) {
      const ShardView* const shard = topology->of_slot(static_cast<int>(slot));
      if (shard == nullptr || !std::ranges::binary_search(common, shard->shape.slots.first))
        continue;
      const std::size_t users = std::ranges::count_if(members_, [slot](const Member& member) {
        return std::ranges::binary_search(member.unit.slots.ids, slot);
      });
      job->anchor = static_cast<int>(slot);
      job->has_hot_anchor = 2 * users > members_.size();
      if (job->has_hot_anchor) return;
    }
  }

  Status run_members(LockedAccess& access, SpanWork* work) {
    // Blocked clients are served only after the commit, so no member may take what another has
    // left for them.
    std::map<std::string, uint64_t, std::less<>> left_elements;
    const WriteSet& writes = work->backend->writes();
    for (Part& part : parts_) {
      part.reset();
      const std::size_t first = writes.journal().size();
      const auto takes_element = [&](const WriteSet::Write& write) {
        const auto left = left_elements.find(write.key);
        if (left == left_elements.end()) return false;
        const uint64_t elements = awaitable_elements(write);
        return std::exchange(left->second, std::max(left->second, elements)) > elements;
      };
      SpanWork own{{}, 0, work->backend};
      Frame frame{.client = part.member.client,
                  .effects = part.effects,
                  .memory_divisor = kUnitMemoryDivisor};
      frame.check = [&] {
        const bool fits = work->reply.size() + own.reply.size() < Receipt::kMaximumReplyBytes / 2;
        return fits && std::ranges::none_of(writes.journal().subspan(first), takes_element)
                   ? Status()
                   : Status::busy("the member has to run alone");
      };
      const redis::BatchState before = frame.client;
      const bool has_run = runner_.run_body(frame, part.member.unit, access, &own).ok();
      static_cast<redis::BatchState&>(frame.client) = before;
      ASHLAR_TRY(access.failure());
      for (const WriteSet::Write& write : writes.journal().subspan(first)) {
        if (const uint64_t elements = is_from_queue_ ? awaitable_elements(write) : 0; elements > 0)
          left_elements.insert_or_assign(std::string(write.key), elements);
      }
      part.awaited = std::move(own.awaited);
      append_prefixed(&work->reply, has_run && part.awaited.empty() ? own.reply : "");
    }
    // Any reply needs a commit, after which the others look again.
    if (work->reply.size() > parts_.size()) return {};
    for (const Part& part : parts_)
      work->awaited.insert(work->awaited.end(), part.awaited.begin(), part.awaited.end());
    return {};
  }

  std::vector<std::optional<Ending>> share_out(SpanWork* work) {
    const bool ends_with_key = std::ranges::any_of(
        parts_, [](const Part& part) { return part.member.client.wait.ends_with_key; });
    const auto sleep = work->span != nullptr ? Sleep::begin(work, ends_with_key) : nullptr;
    std::vector<std::optional<Ending>> endings;
    ByteReader replies(work->reply);
    for (Part& part : parts_) {
      std::optional<Ending>& ending = endings.emplace_back();
      if (const std::string_view reply = replies.prefixed(); !reply.empty()) {
        part.member.client.wait.keys.clear();
        runner_.view_.context.parts.pubsub.deliver(&part.effects);
        ending = {{}, {std::string(reply)}};
      } else if (!part.awaited.empty()) {
        ending = {{}, {.reply = {}, .awaited = std::move(part.awaited)}, sleep};
      } else {
        part.reset();
      }
    }
    return endings;
  }

  const UnitRunner& runner_;
  TakeMembers take_members_;
  bool is_from_queue_ = false;  // or else the members are blocking pops
  std::vector<Part> parts_;
  std::vector<Member> members_;  // of the parts
};

std::vector<std::optional<UnitRunner::Ending>> UnitRunner::run_group(TakeMembers take_members,
                                                                     Deferral* deferral) {
  Group group(this, std::move(take_members));
  try {
    return group.run(deferral);
  } catch (const std::bad_alloc&) {
    return group.give_up(redis::uncertain_error("the server ran out of memory"));
  }
}

}  // namespace ashlar::cluster
