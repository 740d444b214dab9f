#include "cluster_sim/workload.h"

#include <algorithm>
#include <set>

#include "cluster_sim/transactions.h"
#include "commands/core/errors.h"

namespace ashlar::cluster_sim {
namespace {

using Kind = ObservedOperation::Kind;

// A node that is paused just after its start takes its time from reports that have waited.
constexpr uint64_t kExpirySlack = 5 * kSecond;
// Larger than a part of an entry.
constexpr std::size_t kLargeValueBytes = 70'000;

bool has_list(const Replica& replica, uint32_t list) {
  return replica.owns(cluster::slot_of(list_key(list)));
}

}  // namespace

Workload::Workload(Cluster* cluster, bool spans)
    : cluster_(*cluster), world_(cluster->world), spans_(spans) {
  send_next();
}

// Requests come in bursts, so that they overlap although they are few.
void Workload::send_next() {
  if (is_stopped_) return;
  const auto list = static_cast<uint32_t>(world_.random.below(kLists));
  if (spans_ && world_.random.one_in(2)) {
    send_span();
  } else {
    send(list, !world_.random.one_in(spans_ ? 2 : 3));
  }
  const uint64_t longest = world_.random.one_in(2) ? 150 * kMillisecond : 5 * kMillisecond;
  world_.after(world_.random.below(longest), [this] { send_next(); });
}

void Workload::send_span() {
  const std::vector<Process*> running = cluster_.processes();
  if (running.empty()) return;
  Process* const process = world_.pick(running);
  const bool is_query = world_.random.one_in(3);
  Request& request = requests_.emplace_back(
      Request{.writes = !is_query && !world_.random.one_in(5), .spans = true});
  request.observed.begin_ns = world_.now();
  const auto done = [this, node = process->id(), &request](cluster::Outcome outcome) {
    request.observed.end_ns = world_.now() + kMicrosecond;
    if (outcome != cluster::Outcome::kUnknown)
      request.fate = outcome == cluster::Outcome::kOk ? Fate::kDone : Fate::kRefused;
    if (outcome == cluster::Outcome::kUnknown) world_.note(node, "uncertain transaction");
  };
  process->after(kMicrosecond, [this, process, &request, is_query, done] {
    is_query ? run_query(*process, world_, &request.observed, done)
             : run_transaction(*process, world_, request.writes ? &last_value_ : nullptr,
                               &request.observed, done);
  });
}

uint64_t Workload::longest_span() const {
  uint64_t longest = 0;
  for (const Request& request : requests_) {
    const uint64_t end = request.observed.end_ns == 0 ? world_.now() : request.observed.end_ns;
    if (request.spans) longest = std::max(longest, end - request.observed.begin_ns);
  }
  return longest;
}

// [LOCK-1]
Status Workload::check_locks(const Replica& replica, const Request& request,
                             SequenceNumber snapshot) const {
  cluster::LockSet slots{request.writes ? cluster::LockMode::kExclusive
                                        : cluster::LockMode::kShared};
  for (const ObservedOperation& operation : request.observed.operations)
    slots.add_key(list_key(operation.key));
  const bool is_free =
      !spans_ || replica.participant.locks.check(slots, snapshot, request.writes) ==
                     cluster::LockTable::Verdict::kFree;
  return is_free ? Status() : redis::try_again("a slot is locked");
}

Workload::Request& Workload::send(uint32_t list, bool writes) {
  Request& request = requests_.emplace_back(Request{list, writes});
  request.observed.begin_ns = world_.now();
  std::vector<std::pair<Process*, GroupId>> leaders;
  for (Process* process : cluster_.processes()) {
    for (const auto& replica : process->host().all()) {
      if (replica->leadership.serves() && has_list(*replica, list))
        leaders.emplace_back(process, replica->group);
    }
  }
  if (leaders.empty()) return request;
  const auto leader = world_.pick(leaders);
  leader.first->after(kMicrosecond,
                      [this, leader, &request] { serve(*leader.first, leader.second, request); });
  return request;
}

void Workload::serve(Process& process, GroupId group, Request& request) {
  if (!request.writes) {
    return process.confirm(group, [this, &process, group, &request](const Status& confirmed) {
      confirmed.ok() ? read(process, group, request) : answer(process.id(), request, confirmed);
    });
  }
  process.transact(
      group,
      [&](Replica& replica, TransactionState& transaction) {
        ASHLAR_TRY(execute(replica, transaction, request));
        return check_locks(replica, request, transaction.sequence());
      },
      [this, node = process.id(), &request](const Status& outcome) {
        answer(node, request, outcome);
      });
}

// A server's thread takes one snapshot for several requests, so it may look at the locks much
// later.
void Workload::read(Process& process, GroupId group, Request& request) {
  const std::shared_ptr<Replica> replica = process.led_replica(group);
  if (replica == nullptr) return answer(process.id(), request, cluster::not_leader());
  TransactionState transaction(replica->shard->engine(), {.read_only = true});
  const Status executed = execute(*replica, transaction, request);
  if (executed.ok()) check_leases(transaction, request);
  if (!executed.ok() || !spans_) return answer(process.id(), request, executed);
  process.after(
      world_.random.below(world_.random.one_in(2) ? kMicrosecond : 100 * kMillisecond),
      [this, &process, group, &request, snapshot = transaction.sequence()] {
        const std::shared_ptr<Replica> leader = process.led_replica(group);
        answer(process.id(), request,
               leader == nullptr ? cluster::not_leader() : check_locks(*leader, request, snapshot));
      });
}

Status Workload::execute(const Replica& replica, TransactionState& transaction, Request& request) {
  if (!has_list(replica, request.list)) return cluster::not_leader();
  ASHLAR_TRY(access(transaction, request.list, request.writes, request));
  for (uint32_t list = 0; list < kLists; ++list) {
    if (list == request.list || !has_list(replica, list) || !world_.random.one_in(4)) continue;
    ASHLAR_TRY(access(transaction, list, request.writes && world_.random.one_in(2), request));
  }
  return request.writes ? take_lease(transaction, request) : Status();
}

Status Workload::access(TransactionState& transaction, uint32_t list, bool appends,
                        Request& request) {
  std::string bytes;
  const Status found = transaction.get(list_key(list), &bytes, nullptr);
  if (!found.is(StatusCode::kNotFound)) ASHLAR_TRY(found);
  ObservedOperation& operation = request.observed.operations.emplace_back();
  operation.key = list;
  if (!appends) {
    for (ByteReader in(bytes); in.ok() && in.left() > 0;) operation.list.push_back(in.varint());
    return {};
  }
  operation.kind = Kind::kAppend;
  operation.value = ++last_value_;
  append_varint(&bytes, operation.value);
  return transaction.set(list_key(list), bytes, {});
}

Status Workload::take_lease(TransactionState& transaction, Request& request) {
  const std::chrono::milliseconds time(world_.random.one_in(2) ? 600'000
                                                               : world_.random.between(1, 1000));
  request.lease_time = static_cast<uint64_t>(time.count()) * kMillisecond;
  request.lease_key = list_key(request.list) + std::to_string(last_value_);
  return transaction.set(request.lease_key,
                         std::string(world_.random.one_in(100) ? kLargeValueBytes : 1, 'v'), time);
}

// [CLOCK-1]
void Workload::check_leases(TransactionState& transaction, const Request& reader) {
  for (const Request& writer : requests_) {
    const ObservedTransaction& write = writer.observed;
    if (!writer.writes || writer.spans || writer.list != reader.list ||
        writer.fate != Fate::kDone || write.begin_ns < trusted_from_ ||
        write.end_ns >= reader.observed.begin_ns) {
      continue;
    }
    if (transaction.get(writer.lease_key, nullptr, nullptr).ok()) {
      if (reader.observed.begin_ns > write.end_ns + writer.lease_time + kExpirySlack)
        world_.fail("the lease " + writer.lease_key + " has not expired");
    } else if (world_.now() + kExpirySlack < write.begin_ns + writer.lease_time) {
      world_.fail("the lease " + writer.lease_key + " is missing before its deadline");
    }
  }
}

void Workload::answer(NodeId node, Request& request, const Status& outcome) {
  request.observed.end_ns = world_.now() + kMicrosecond;
  if (outcome.ok()) {
    request.fate = Fate::kDone;
    world_.note(node, request.writes ? "write" : "read", request.lease_key);
  } else if (redis::is_uncertain(outcome)) {
    world_.note(node, "uncertain", request.lease_key);
  } else if (redis::is_try_again(outcome) || outcome.is(StatusCode::kNoSpace)) {
    request.fate = Fate::kRefused;
  } else {
    world_.expect(outcome, "a request");
  }
}

bool Workload::finish(uint64_t timeout) {
  for (const bool writes : {true, false}) {
    for (uint32_t list = 0; list < kLists; ++list) {
      const Request* request = &send(list, writes);
      const auto has_succeeded = [&] {
        const bool is_late = world_.now() > request->observed.begin_ns + kSecond;
        if (request->fate == Fate::kDone) return true;
        if (request->fate == Fate::kRefused || is_late) request = &send(list, writes);
        return false;
      };
      if (!world_.run_until(timeout, has_succeeded)) return false;
    }
  }
  return true;
}

// A write without an answer counts as committed, at any later time, if it was ever read.
void Workload::check_history() {
  std::set<uint64_t> seen;
  for (const Request& request : requests_) {
    if (request.fate != Fate::kDone) continue;
    for (const ObservedOperation& operation : request.observed.operations)
      seen.insert(operation.list.begin(), operation.list.end());
  }
  std::vector<ObservedTransaction> history;
  for (const Request& request : requests_) {
    if (request.observed.operations.empty()) continue;
    ObservedTransaction& observed = history.emplace_back(request.observed);
    const bool was_seen = std::ranges::any_of(
        observed.operations,
        [&](const ObservedOperation& each) { return seen.contains(each.value); });
    if (request.fate == Fate::kDone && request.writes && !was_seen)
      return world_.fail("the acknowledged write of " +
                         (request.spans ? "a transaction" : request.lease_key) + " is lost");
    if (request.fate == Fate::kUnknown) observed.end_ns = world_.now();
    observed.committed = request.fate == Fate::kUnknown ? was_seen : request.fate == Fate::kDone;
  }
  if (const auto anomaly = find_anomaly(history))
    world_.fail(anomaly->name + ": " + anomaly->description);
}

}  // namespace ashlar::cluster_sim
