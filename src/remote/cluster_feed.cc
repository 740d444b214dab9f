// One change feed from those of a cluster's shards.
#include <algorithm>
#include <thread>
#include <utility>

#include "remote/cluster_token.h"
#include "remote/link_backend.h"
#include "remote/server_errors.h"

namespace ashlar::remote {
namespace {

struct ShardFeed {
  bool has_commit() const { return taken < page.commits.size(); }
  uint64_t next_time_us() const {
    return has_commit() ? page.commits[taken].timestamp_us : UINT64_MAX;
  }

  int64_t shard = 0;
  int first_slot = 0;
  int last_slot = 0;
  Commits page{};
  std::size_t taken = 0;
};

Result<std::vector<ShardFeed>> list_shards(Link& link) {
  ASHLAR_TRY_ASSIGN(const Reply reply,
                    link.call({.words = {"CLUSTER", "SHARDS"}, .is_repeatable = true}));
  std::vector<ShardFeed> feeds;
  for (const Reply& row : reply.items) {
    const Reply* const shard = row.find("shard");
    const Reply* const slots = row.find("slots");
    if (shard == nullptr || slots == nullptr || slots->items.size() != 2) return unexpected_reply();
    const int64_t first = slots->items[0].number;
    const int64_t last = slots->items[1].number;
    if (first < 0 || first > last || last >= redis::kHashSlots) return unexpected_reply();
    feeds.push_back({shard->number, static_cast<int>(first), static_cast<int>(last)});
  }
  return feeds;
}

bool cover_all_slots(const std::vector<ShardFeed>& feeds) {
  int slots = 0;
  for (const ShardFeed& feed : feeds) slots += feed.last_slot - feed.first_slot + 1;
  return slots == redis::kHashSlots;
}

Request request_for(const ShardFeed& feed, Bytes prefix, Bytes token,
                    std::chrono::milliseconds wait) {
  Request request = changes_request(prefix, token, wait);
  request.slot = feed.first_slot;
  Words& choice = request.shard_choice = {"ASH.SHARD", std::to_string(feed.shard)};
  // A first token must cover these slots. Later ones keep the place of slots that a split takes.
  if (token.empty())
    choice.insert(choice.end(), {std::to_string(feed.first_slot), std::to_string(feed.last_slot)});
  return request;
}

bool deletes_range(const ChangeSet& commit) {
  return std::ranges::count(commit.changes, Change::Kind::kDeleteRange, &Change::kind) > 0;
}

// A shard's range deletion concerns only its slots, which a Change cannot express. A consumer that
// applied it would also delete newer keys of other shards.
Result<Commits> merge_by_time(std::vector<ShardFeed> feeds, ClusterToken token, bool is_one_shard) {
  Commits merged;
  while (std::ranges::any_of(feeds, &ShardFeed::has_commit)) {
    ShardFeed& feed = *std::ranges::min_element(feeds, {}, &ShardFeed::next_time_us);
    ChangeSet& commit = feed.page.commits[feed.taken];
    if (!is_one_shard && deletes_range(commit)) {
      if (!merged.commits.empty()) break;
      return Status::not_found(
          "the feed of several shards cannot continue past a range deletion; start a new feed, and "
          "read the keys again");
    }
    ++feed.taken;
    token.set(feed.first_slot, commit.token);
    commit.token = token.text();
    commit.has_more = token.is_inside_commit();
    if (merged.commits.emplace_back(std::move(commit)).has_more) break;
  }
  for (const ShardFeed& feed : feeds) {
    if (!feed.has_commit()) token.set(feed.first_slot, feed.page.token);
  }
  merged.token = token.text();
  return merged;
}

}  // namespace

Result<Commits> read_cluster_changes(Link& link, Bytes prefix, Bytes after,
                                     std::chrono::milliseconds wait) {
  ASHLAR_TRY_ASSIGN(ClusterToken token, ClusterToken::parse(after));
  ASHLAR_TRY_ASSIGN(std::vector<ShardFeed> feeds, list_shards(link));
  const bool is_complete = cover_all_slots(feeds);
  if (after.empty() && !is_complete)
    return Status::busy("the cluster's shards are changing; try again");
  const bool is_one_shard = is_complete && feeds.size() == 1;
  for (const ShardFeed& feed : feeds) token.set(feed.first_slot, token.of_shard(feed.first_slot));
  // No other commit comes between the parts of one.
  if (token.is_inside_commit())
    std::erase_if(feeds,
                  [&](const ShardFeed& feed) { return !token.is_inside_commit(feed.first_slot); });
  std::vector<Request> requests;
  requests.reserve(feeds.size());
  for (const ShardFeed& feed : feeds) {
    requests.push_back(request_for(feed, prefix, token.of_shard(feed.first_slot),
                                   is_one_shard ? wait : std::chrono::milliseconds(0)));
  }
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link.pipeline(std::move(requests)));
  for (std::size_t i = 0; i < feeds.size(); ++i) {
    ASHLAR_TRY_ASSIGN(feeds[i].page, commits_in(replies[i]));
  }
  // Blocking on one shard would hold back the commits of the others.
  if (!is_one_shard && std::ranges::none_of(feeds, &ShardFeed::has_commit))
    std::this_thread::sleep_for(wait);
  return merge_by_time(std::move(feeds), std::move(token), is_one_shard);
}

}  // namespace ashlar::remote
