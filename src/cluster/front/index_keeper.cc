#include "cluster/front/index_keeper.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/span/unique_values.h"
#include "document/utf8.h"

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kKeeperPoll{100};
constexpr std::chrono::milliseconds kKeeperRetryPause{1000};
constexpr std::chrono::milliseconds kKeeperIdlePause{30'000};

bool is_same_definition(const IndexOptions& a, const IndexOptions& b) {
  return a.prefix == b.prefix && a.fields == b.fields && a.sparse == b.sparse &&
         a.unique == b.unique && a.where == b.where && a.collation == b.collation;
}

}  // namespace

IndexKeeper::IndexKeeper(const ClusterView* view)
    : view_(*view), records_(&view->client, call_options({})), thread_([this] { work(); }) {}

IndexKeeper::~IndexKeeper() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  stopped_.notify_one();
  thread_.join();
}

CallOptions IndexKeeper::call_options(const SlotRange& slots) const {
  const auto keep_going = [this] {
    return is_stopping_ ? Status::aborted("the node stops") : Status();
  };
  // The next pass comes soon enough, and one shard must not delay the others.
  return {.slots = slots, .patience = {}, .is_repeatable = true, .keep_going = keep_going};
}

std::vector<uint64_t> IndexKeeper::observe() const {
  const std::shared_ptr<Replica> meta = view_.find(kMetaGroup);
  if (meta == nullptr || !meta->leadership.serves()) return {};
  std::vector<uint64_t> facts{meta->state().applied_index};
  const auto topology = view_.context.directory.topology();
  for (const ShardView& shard : topology->shards) {
    facts.insert(facts.end(), {shard.group, shard.leader, shard.shape.slots_index});
  }
  return facts;
}

void IndexKeeper::work() {
  pthread_setname_np(pthread_self(), "ashlar-indexes");
  std::vector<uint64_t> seen;
  std::string logged;
  auto due = std::chrono::steady_clock::now();
  while (true) {
    {
      UniqueLock lock(mutex_);
      if (stopped_.wait_for(lock.native(), kKeeperPoll, [this] { return is_stopping_.load(); }))
        return;
    }
    const std::vector<uint64_t> before = std::exchange(seen, observe());
    if (seen.empty() || (seen == before && std::chrono::steady_clock::now() < due)) continue;
    const Result<bool> is_aligned = pass();
    due = std::chrono::steady_clock::now();
    if (!is_aligned.ok() || *is_aligned)
      due += is_aligned.ok() ? kKeeperIdlePause : kKeeperRetryPause;
    // Elections and splits are in the log already.
    const std::string problem = is_aligned.ok() ? "" : redis::error_text(is_aligned.status());
    if (std::exchange(logged, problem) != problem &&
        redis::is_generic(redis::kind_of(is_aligned.status())) && !is_stopping_) {
      view_.context.server.log(LogLevel::kWarning, "cannot update a shard's indexes",
                               {{"error", problem}});
    }
  }
}

// A record is done only after a pass that changed nothing, since a shard may be split just before
// it is changed.
Result<bool> IndexKeeper::pass() {
  ASHLAR_TRY_ASSIGN(Records records, records_.all());
  const auto topology = view_.context.directory.topology();
  Status failure = topology->is_complete() ? Status() : redis::try_again("a shard is being split");
  bool is_aligned = true;
  for (const ShardView& shard : topology->shards) {
    const Result<bool> aligned = align_shard(shard, records);
    if (!aligned.ok()) failure = aligned.status();
    is_aligned = is_aligned && aligned.value_or(false);
  }
  ASHLAR_TRY(failure);
  if (!is_aligned) return false;
  for (auto& [name, record] : records) {
    if (record.is_done) continue;
    record.is_done = true;
    if (record.options.unique && record.action != IndexRecord::Action::kDrop &&
        record.failure.empty()) {
      ASHLAR_TRY_ASSIGN(const bool is_built, judge_unique(*topology, &record));
      record.is_done = is_built && record.failure.empty();
      is_aligned = is_aligned && record.is_done;
      if (!is_built) continue;
    }
    ASHLAR_TRY(records_.replace(record.stamp, record).status());
  }
  if (is_aligned) rebuilt_.clear();
  return is_aligned;
}

// Writes are checked against all shards from when each has the index, but only a complete index
// shows every duplicate. So the check of the documents follows the builds.
Result<bool> IndexKeeper::judge_unique(const Topology& topology, IndexRecord* record) {
  Status verdict;
  for (const ShardView& shard : topology.shards) {
    const CallOptions options = call_options(shard.shape.slots);
    ASHLAR_TRY_ASSIGN(const redis::ReplyValue list,
                      view_.client.call(shard.group, {"ASH.INDEX", "LIST"}, options));
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, parse_index_list(list));
    const auto index = std::ranges::find(indexes, record->name, &IndexInfo::name);
    if (index == indexes.end() || index->state == IndexState::kBuilding) return false;
    if (index->state != IndexState::kFailed) continue;
    // Only the leader that ran the build knows the kind of the error.
    const redis::ErrorKind kind = redis::kind_of(
        view_.client.call(shard.group, {"ASH.PART", "FAILURE", record->name}, options).status());
    const bool is_known = redis::is_generic(kind) || kind == redis::ErrorKind::kDuplicate;
    verdict =
        redis::command_error(is_known ? kind : redis::ErrorKind::kInvalidArgument, index->message);
    break;
  }
  if (verdict.ok()) {
    Coordinator& coordinator = view_.context.coordinator;
    ASHLAR_TRY_ASSIGN(const auto cut, view_.cuts.take_drained(Patience(
                                          &coordinator, [this] { return is_stopping_.load(); })));
    ASHLAR_TRY_ASSIGN(const auto found, find_duplicates(coordinator, cut, record->name, 1));
    if (!found.empty()) verdict = found.front();
  }
  if (!verdict.ok()) record->failure = utf8_or_printable(redis::error_text(verdict));
  return true;
}

Result<bool> IndexKeeper::align_shard(const ShardView& shard, const Records& records) {
  ASHLAR_TRY_ASSIGN(
      const redis::ReplyValue list,
      view_.client.call(shard.group, {"ASH.INDEX", "LIST"}, call_options(shard.shape.slots)));
  ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> indexes, parse_index_list(list));
  bool is_aligned = true;
  for (const IndexInfo& index : indexes) {
    if (records.contains(index.name)) continue;
    IndexRecord adopted =
        IndexRecord::make(IndexRecord::Action::kCreate, index.name, index.options);
    adopted.stamp *= 2;
    ASHLAR_TRY(records_.replace(0, adopted).status());
    is_aligned = false;
  }
  // An index that the shard refuses must not hold up the others.
  Status failure;
  for (const auto& [name, record] : records) {
    const auto index = std::ranges::find(indexes, name, &IndexInfo::name);
    const Result<bool> aligned =
        align_index(shard, record, index == indexes.end() ? nullptr : &*index);
    if (!aligned.ok()) failure = aligned.status();
    is_aligned = is_aligned && aligned.value_or(false);
  }
  ASHLAR_TRY(failure);
  return is_aligned;
}

// `index` is the shard's of that name, or null.
Result<bool> IndexKeeper::align_index(const ShardView& shard, const IndexRecord& record,
                                      const IndexInfo* index) {
  const auto run = [&](const Words& command) {
    return view_.client.call(shard.group, command, call_options(shard.shape.slots)).status();
  };
  const bool is_wanted = record.action != IndexRecord::Action::kDrop && record.failure.empty();
  if (index != nullptr && (!is_wanted || !is_same_definition(index->options, record.options))) {
    ASHLAR_TRY(run({"ASH.INDEX", "DROP", record.name}));
  } else if (index == nullptr && is_wanted) {
    ASHLAR_TRY(run(create_command(record)));
  } else if (record.action == IndexRecord::Action::kRebuild && !record.is_done &&
             !rebuilt_.contains({record.stamp, shard.group})) {
    ASHLAR_TRY(run({"ASH.INDEX", "REBUILD", record.name, "NOWAIT"}));
    rebuilt_.emplace(record.stamp, shard.group);
  } else {
    return true;
  }
  return false;
}

}  // namespace ashlar::cluster
