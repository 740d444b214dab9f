#include "server/run/rank_builder.h"

#include <mutex>
#include <optional>

#include "api/database_internals.h"
#include "base/format_version.h"
#include "txn/transaction_state.h"
#include "types/sorted_set.h"

namespace ashlar::redis {
namespace {

// A step ends after this time or these leaves, whose separators may have 1 KiB each.
constexpr uint64_t kRankStepNs = 4'000'000;
constexpr int kLeavesPerRankStep = 512;

}  // namespace

RankBuilder::RankBuilder(ServerState* server, Shard* shard)
    : server_(*server), shard_(*shard), queue_(&server->threads.foreground) {
  shard_.rank_requests.listen([this] { queue_.submit([this] { step(); }); });
}

RankBuilder::~RankBuilder() {
  shard_.rank_requests.listen(nullptr);
}

void RankBuilder::step() {
  const std::optional<RankRequests::Request> request = shard_.rank_requests.take();
  const Shard::Lease lease = shard_.try_lease();
  if (!request || !lease || !shard_.may_commit()) return;
  const Key key{request->first, request->second};
  const Result<bool> goes_on = extend(key);
  if (goes_on.value_or(false)) shard_.rank_requests.add(key);
  if (goes_on.status().is(StatusCode::kCorruption)) {
    server_.log(LogLevel::kWarning, "building a rank index failed",
                {{"error", goes_on.status().to_string()}});
  }
}

// Each step writes the head, so an open transaction that has changed the set conflicts with it.
Result<bool> RankBuilder::extend(Key key) {
  IndexCatalogue& indexes = DatabaseInternals::indexes(shard_.database());
  const std::unique_lock turn(indexes.commit_turn());
  if (!shard_.may_commit()) return false;
  TransactionState transaction(
      shard_.engine(), {.isolation = Isolation::kSnapshot, .durability = Durability::kProcess},
      &indexes);
  Store store(transaction, shard_.ids);
  ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(store, key));
  if (!set.can_extend_ranks()) return false;
  static_assert(RankIndex::kFormatVersion <= kNewestFormatOfReads);  // [FMT-3]
  ASHLAR_TRY_ASSIGN(const bool has_format, store.try_format(RankIndex::kFormatVersion));
  if (!has_format) return false;
  const uint64_t end_ns = steady_ns() + kRankStepNs;
  int leaves = 0;
  do {
    ASHLAR_TRY(set.extend_ranks());
  } while (set.can_extend_ranks() && ++leaves < kLeavesPerRankStep && steady_ns() < end_ns);
  ASHLAR_TRY(set.save());
  ASHLAR_TRY(transaction.commit());
  if (!set.can_extend_ranks()) ++server_.counters.rank_indexes_built;
  return set.can_extend_ranks();
}

}  // namespace ashlar::redis
