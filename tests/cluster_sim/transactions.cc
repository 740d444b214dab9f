#include "cluster_sim/transactions.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "cluster/commit/operations.h"
#include "cluster/commit/records.h"
#include "cluster/commit/span.h"

namespace ashlar::cluster_sim {
namespace {

using cluster::ByShard;
using cluster::LockMode;
using cluster::Responses;
using cluster::Span;
using Verdict = cluster::Outcome;

constexpr int kSpanAttempts = 3;

// One client's request, from its first attempt to its answer.
class SpanClient : public std::enable_shared_from_this<SpanClient> {
 public:
  SpanClient(Process& process, World& world, LockMode mode, uint64_t* last_value,
             ObservedTransaction* observed, SpanDone done)
      : process_(process),
        world_(world),
        mode_(mode),
        last_value_(last_value),
        observed_(*observed),
        done_(std::move(done)) {
    for (uint32_t list = 0; list < kLists; ++list) {
      if (mode == LockMode::kBarrier || world.random.one_in(3)) lists_.push_back(list);
    }
    if (lists_.empty()) lists_ = {0, kLists - 1};
    // As a script does, some learn of a key only while they run.
    declared_ = mode != LockMode::kBarrier && lists_.size() > 1 && world.random.one_in(4)
                    ? lists_.size() - 1
                    : lists_.size();
  }

  void begin() {
    span_ = std::make_unique<Span>(&process_.coordinator(), mode_);
    if (!span_->topology()->is_complete()) return done_(Verdict::kLost);
    values_.clear();
    if (mode_ == LockMode::kBarrier)
      return span_->lock(span_->locks_of_all_shards(), attempt_ > 0, then(&SpanClient::pin));
    span_->lock(requests_for(0, declared_), attempt_ > 0, then(&SpanClient::extend));
  }

 private:
  int shard_of(uint32_t list) const { return span_->shard_of(cluster::slot_of(list_key(list))); }

  ByShard<cluster::Request> requests_for(std::size_t first, std::size_t end) const {
    ByShard<cluster::Request> requests;
    for (std::size_t at = first; at < end; ++at) {
      cluster::Request& request = requests[shard_of(lists_[at])];
      request.locks.add(cluster::slot_of(list_key(lists_[at])));
      request.keys.push_back(list_key(lists_[at]));
    }
    return requests;
  }

  // A coordinator's thread may be slow to take the next step.
  cluster::TakeResponses then(void (SpanClient::*next)()) {
    return [self = shared_from_this(), next](const Responses& responses) {
      if (!responses.ok()) return self->fail(responses.worst.outcome);
      for (const auto& [shard, response] : responses.of_shard) {
        for (const cluster::StoredRow& row : response.rows) self->values_[row.key] = row.value;
      }
      Random& random = self->world_.random;
      const Cluster& nodes = self->process_.nodes();
      uint64_t delay = nodes.delays_calls && random.one_in(30) ? 2 * kSecond : 2 * kMillisecond;
      if (nodes.delays_many_calls) delay = random.one_in(4) ? 300 * kMillisecond : kMillisecond;
      self->process_.after(random.below(delay), [self, next] { ((*self).*next)(); });
    };
  }

  void fail(Verdict outcome) {
    span_.reset();
    if (outcome == Verdict::kFailed) world_.note(process_.id(), "refused transaction");
    if (outcome != Verdict::kBusy || ++attempt_ == kSpanAttempts) return done_(outcome);
    declared_ = lists_.size();
    begin();
  }

  void extend() {
    span_->lock(requests_for(declared_, lists_.size()), false, then(&SpanClient::commit));
  }

  void commit() {
    if (process_.nodes().refuses_commits) return fail(Verdict::kLost);
    ByShard<std::string> operations;
    int home = 0;
    for (const uint32_t list : lists_) {
      observe(list);
      if (last_value_ == nullptr ||
          (world_.random.one_in(2) && (list != lists_.back() || !operations.empty())))
        continue;
      observed_.operations.push_back(
          {ObservedOperation::Kind::kAppend, list, ++*last_value_, 0, {}});
      std::string& bytes = values_[list_key(list)];
      append_varint(&bytes, *last_value_);
      if (operations.empty() || world_.random.one_in(2)) home = shard_of(list);
      cluster::append_operation(&operations[shard_of(list)],
                                {EntryKind::kSet, list_key(list), bytes});
    }
    // No shard accepts the empty key.
    if (!operations.empty() && world_.random.one_in(20))
      cluster::append_operation(&operations.begin()->second, {EntryKind::kSet, "", "refused"});
    span_->commit(
        std::move(operations), home, [self = shared_from_this()](const Responses& responses) {
          responses.ok() ? self->succeed("transaction") : self->fail(responses.worst.outcome);
        });
  }

  void pin() { span_->pin(0, &cut_, then(&SpanClient::confirm)); }
  void confirm() { span_->commit({}, 0, then(&SpanClient::read_at_cut)); }
  void read_at_cut() {
    std::vector<std::pair<cluster::Target, cluster::Request>> calls;
    for (auto& [shard, request] : requests_for(0, lists_.size())) {
      request.verb = cluster::Verb::kGet;
      request.snapshot = cut_.snapshots.at(shard)->token;
      calls.emplace_back(cut_.snapshots.at(shard)->target, std::move(request));
    }
    call_shards(process_.coordinator(), std::move(calls), then(&SpanClient::end_query));
  }
  void end_query() {
    for (const uint32_t list : lists_) observe(list);
    succeed("query");
  }

  void observe(uint32_t list) {
    ObservedOperation& operation = observed_.operations.emplace_back();
    operation.key = list;
    for (ByteReader in(values_[list_key(list)]); in.left() > 0;)
      operation.list.push_back(in.varint());
  }

  void succeed(std::string_view event) {
    world_.note(process_.id(), event);
    done_(Verdict::kOk);
  }

  Process& process_;
  World& world_;
  const LockMode mode_;
  uint64_t* const last_value_;
  ObservedTransaction& observed_;
  const SpanDone done_;
  std::vector<uint32_t> lists_;
  std::size_t declared_ = 0;
  int attempt_ = 0;
  std::unique_ptr<Span> span_;
  cluster::Cut cut_;
  std::map<std::string, std::string> values_;
};

}  // namespace

void run_transaction(Process& process, World& world, uint64_t* last_value,
                     ObservedTransaction* observed, SpanDone done) {
  const LockMode mode = last_value != nullptr ? LockMode::kExclusive : LockMode::kShared;
  std::make_shared<SpanClient>(process, world, mode, last_value, observed, std::move(done))
      ->begin();
}

void run_query(Process& process, World& world, ObservedTransaction* observed, SpanDone done) {
  std::make_shared<SpanClient>(process, world, LockMode::kBarrier, nullptr, observed,
                               std::move(done))
      ->begin();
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
