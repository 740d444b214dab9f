#include "cluster_sim/transactions.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "cluster/span/deferred_access.h"
#include "cluster/span/span_transaction.h"

namespace ashlar::cluster_sim {
namespace {

using cluster::LockMode;
using cluster::SpanBackend;
using Verdict = cluster::Outcome;

constexpr std::size_t kSpanMemory = std::size_t{1} << 20;

Result<std::string> read_list(SpanBackend& backend, const std::string& key) {
  std::string bytes;
  uint64_t expiry = 0;
  const Status found = backend.get_entry(key, true, &bytes, &expiry);
  if (!found.is(StatusCode::kNotFound)) ASHLAR_TRY(found);
  return bytes;
}

// One client's request. Its reply is the lists as it has read them.
class SpanClient {
 public:
  // Most clients hang up soon, or the few lists would have an endless queue.
  SpanClient(Process& process, World& world, ObservedTransaction* observed)
      : process_(process),
        world_(world),
        observed_(*observed),
        has_hung_up_(
            [&world, end = world.now() + (world.random.one_in(4) ? 4 * kSecond : kSecond / 2)] {
              return world.now() > end;
            }) {}

  Verdict transact(uint64_t* last_value) {
    for (uint32_t list = 0; list < kLists; ++list) {
      if (world_.random.one_in(3)) appended_[list] = 0;
    }
    if (appended_.empty()) appended_ = {{0, 0}, {kLists - 1, 0}};
    for (auto& [list, value] : appended_) {
      const bool is_last_chance = list == appended_.rbegin()->first && observed_.operations.empty();
      if (last_value == nullptr || (world_.random.one_in(2) && !is_last_chance)) continue;
      value = ++*last_value;
      observed_.operations.push_back({ObservedOperation::Kind::kAppend, list, value, 0, {}});
    }
    is_refused_ = last_value != nullptr && world_.random.one_in(20);
    scans_ = world_.random.one_in(10);
    if (world_.random.one_in(last_value != nullptr ? 5 : 2))
      return judge(run_deferred(last_value == nullptr), "deferred transaction");
    if (world_.random.one_in(5)) return judge(run_at_cut(), "transaction at a cut");
    return judge(run_under_locks(last_value != nullptr ? LockMode::kExclusive : LockMode::kShared),
                 "transaction");
  }

  Verdict query() {
    for (uint32_t list = 0; list < kLists; ++list) appended_[list] = 0;
    scans_ = world_.random.one_in(3);
    if (world_.random.one_in(4)) return judge(run_deferred(true), "deferred transaction");
    return judge(scan_at_cut(), "query");
  }

 private:
  cluster::Patience patience() const {
    return cluster::Patience(&process_.coordinator(), has_hung_up_);
  }

  Status execute(SpanBackend& backend, std::string* reply) const {
    for (const auto& [list, value] : appended_) {
      std::string bytes;
      if (scans_ && list == appended_.rbegin()->first) {
        ASHLAR_TRY_ASSIGN(auto rows, scan_lists(backend));
        bytes = rows[list_key(list)];
      } else {
        ASHLAR_TRY_ASSIGN(bytes, read_list(backend, list_key(list)));
      }
      append_prefixed(reply, bytes);
      append_varint(&bytes, value);
      if (value != 0) ASHLAR_TRY(backend.set(list_key(list), bytes, 0));
    }
    if (!is_refused_) return {};
    return backend.set(
        list_key(appended_.begin()->first) + std::string(kMaximumStoredKeyBytes, 'k'),
        "no shard takes such a key", 0);
  }

  // As MULTI or a script, which may learn of a key only while it runs.
  Result<std::string> run_under_locks(LockMode mode) {
    cluster::SpanJob job{.locks = {mode}};
    for (const auto& [list, value] : appended_) job.keys.push_back(list_key(list));
    if (job.keys.size() > 1 && (scans_ || world_.random.one_in(4))) job.keys.pop_back();
    for (const std::string& key : job.keys) job.locks.add_key(key);
    job.anchor = cluster::slot_of(world_.pick(job.keys));
    job.has_hot_anchor = world_.random.one_in(4);
    job.body = [&](cluster::LockedAccess& access, cluster::SpanWork* work) {
      work->backend = std::make_shared<SpanBackend>(&access, job.anchor, kSpanMemory);
      return execute(*work->backend, &work->reply);
    };
    cluster::WriteId id = process_.lanes().take();
    const Result<cluster::SpanWork> work = run_span_job(&job, &id, patience());
    if (!redis::is_uncertain(work.status())) process_.lanes().give_back(id);
    ASHLAR_TRY(work.status());
    if (id.attempt > 0) world_.note(process_.id(), "repeated transaction");
    return work->reply;
  }

  // As ASH.BEGIN.
  Result<std::string> run_with(std::unique_ptr<cluster::CutAccess> access) {
    cluster::GatewayTransaction transaction(
        {process_.coordinator(), process_.lanes(), has_hung_up_, kSpanMemory}, {},
        std::move(access));
    std::string reply;
    ASHLAR_TRY(execute(transaction.backend(), &reply));
    ASHLAR_TRY(transaction.commit());
    return reply;
  }

  Result<std::string> run_at_cut() {
    ASHLAR_TRY_ASSIGN(const auto cut, world_.random.one_in(2)
                                          ? process_.cuts().take_drained(patience())
                                          : process_.cuts().take_for_writing(patience()));
    return run_with(std::make_unique<cluster::CutAccess>(cut, &process_.coordinator(), true));
  }

  // One without writes commits unchecked, so it shows what the body of an aborted one can see.
  Result<std::string> run_deferred(bool is_read_only) {
    const auto topology = process_.coordinator().topology();
    if (!topology->is_complete()) return cluster::not_leader();
    return run_with(std::make_unique<cluster::DeferredAccess>(
        cluster::DeferredAccess::Parts{process_.coordinator(), process_.cuts(), has_hung_up_, 0,
                                       is_read_only},
        topology));
  }

  Result<std::map<std::string, std::string>> scan_lists(SpanBackend& backend) const {
    std::map<std::string, std::string> rows;
    const auto cursor = backend.new_cursor({.from = "{", .to = end_of_prefix("{")});
    for (; cursor->valid(); cursor->next()) {
      if (!rows.empty() && cursor->entry().key <= rows.rbegin()->first)
        world_.fail("a range is out of order");
      rows.emplace(cursor->entry().key, cursor->entry().value);
    }
    ASHLAR_TRY(cursor->status());
    return rows;
  }

  Result<std::string> scan_at_cut() {
    ASHLAR_TRY_ASSIGN(const auto cut, world_.random.one_in(3)
                                          ? process_.cuts().take_drained(patience())
                                          : process_.cuts().take_for_reading(patience()));
    if (!cut->overlays.empty()) world_.note(process_.id(), "cut with an overlay");
    cluster::CutAccess access(cut, &process_.coordinator(), false);
    SpanBackend backend(&access, 0, kSpanMemory);
    ASHLAR_TRY_ASSIGN(auto rows, scan_lists(backend));
    std::string reply;
    for (const auto& [list, value] : appended_) append_prefixed(&reply, rows[list_key(list)]);
    return reply;
  }

  Verdict judge(const Result<std::string>& reply, std::string_view event) {
    if (redis::is_uncertain(reply.status())) return Verdict::kUnknown;
    if (!reply.ok()) {
      if (redis::is_generic(redis::kind_of(reply.status())))
        world_.note(process_.id(), "refused transaction");
      return Verdict::kFailed;
    }
    ByteReader lists(*reply);
    for (const auto& [list, value] : appended_) {
      ObservedOperation& read = *observed_.operations.emplace(observed_.operations.begin());
      read.key = list;
      for (ByteReader in(lists.prefixed()); in.left() > 0;) read.list.push_back(in.varint());
    }
    world_.note(process_.id(), event);
    return Verdict::kOk;
  }

  Process& process_;
  World& world_;
  ObservedTransaction& observed_;
  const std::function<bool()> has_hung_up_;
  std::map<uint32_t, uint64_t> appended_;  // by list; 0: it is only read
  bool scans_ = false;                     // for its last list
  bool is_refused_ = false;
};

}  // namespace

void run_transaction(Process& process, World& world, uint64_t* last_value,
                     ObservedTransaction* observed, SpanDone done) {
  process.tasks().start([&process, &world, last_value, observed, done = std::move(done)] {
    done(SpanClient(process, world, observed).transact(last_value));
  });
}

void run_query(Process& process, World& world, ObservedTransaction* observed, SpanDone done) {
  process.tasks().start([&process, &world, observed, done = std::move(done)] {
    done(SpanClient(process, world, observed).query());
  });
}

Status touch_keys(Process& process, const std::vector<std::string>& keys, uint64_t duration) {
  cluster::SpanJob job{.locks = {LockMode::kExclusive},
                       .anchor = cluster::slot_of(keys[0]),
                       .locks_whole_slots = true,
                       .keys = keys};
  for (const std::string& key : keys) job.locks.add_key(key);
  job.body = [&](cluster::LockedAccess& access, cluster::SpanWork* work) -> Status {
    *work = {"OK", 0, std::make_shared<SpanBackend>(&access, job.anchor, kSpanMemory)};
    process.new_signal()->wait_until(process.now_ns() + duration, cluster::WaitKind::kLong);
    for (const std::string& key : keys) {
      ASHLAR_TRY_ASSIGN(const std::string bytes, read_list(*work->backend, key));
      ASHLAR_TRY(work->backend->set(key, bytes, 0));
    }
    return {};
  };
  cluster::WriteId id = process.lanes().take();
  return run_span_job(&job, &id, cluster::Patience(&process.coordinator())).status();
}

bool has_transaction_records(const Cluster& cluster) {
  for (const Process* process : cluster.processes()) {
    for (const auto& replica : process->host().all()) {
      if (replica->group == cluster::kMetaGroup || !replica->leadership.serves()) continue;
      const auto records =
          replica->shard->engine().new_cursor({.from = std::string(cluster::kPreparePrefix),
                                               .to = end_of_prefix(cluster::kDecisionPrefix)},
                                              nullptr);
      if (records->valid() || !replica->participant.locks.is_unused(UINT64_MAX)) return true;
    }
  }
  return false;
}

}  // namespace ashlar::cluster_sim
