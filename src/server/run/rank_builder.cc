#include "server/run/rank_builder.h"

#include <optional>

#include "base/format_version.h"
#include "base/try.h"
#include "server/run/background_write.h"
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
  int most_leaves = kLeavesPerRankStep;
  bool goes_on = false;
  bool is_built = false;
  const auto extend_some = [&](Store& store) -> Status {
    goes_on = is_built = false;
    ASHLAR_TRY_ASSIGN(SortedSet set, SortedSet::open(store, key));
    if (!set.can_extend_ranks()) return {};
    static_assert(RankIndex::kFormatVersion <= kNewestFormatOfReads);  // [FMT-3]
    ASHLAR_TRY_ASSIGN(const bool has_format, store.try_format(RankIndex::kFormatVersion));
    if (!has_format) return {};
    const uint64_t end_ns = steady_ns() + kRankStepNs;
    int leaves = 0;
    do {
      ASHLAR_TRY(set.extend_ranks());
    } while (++leaves < most_leaves && set.can_extend_ranks() && steady_ns() < end_ns);
    most_leaves = leaves;  // a second run needs no further pages
    goes_on = set.can_extend_ranks();
    is_built = !goes_on;
    return set.save();
  };
  ASHLAR_TRY(write_in_background(server_, shard_, extend_some,
                                 [&] { server_.counters.rank_indexes_built += is_built ? 1 : 0; }));
  return goes_on;
}

}  // namespace ashlar::redis
