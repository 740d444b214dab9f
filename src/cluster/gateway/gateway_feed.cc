// ASH.CHANGES on a gateway: the shards' feeds, merged by time.
//
// [FEED-3] A shard's range deletion concerns only its slots, which a change cannot express. So a
//          shard's feed is held at a range deletion until all shards have reached the same one, and
//          the deletion is then shown once.
// [FEED-5] If the shards' next commits do not fit into memory together, or one comes in parts, the
//          feed goes on in steps. A step asks one shard after another until it has something to
//          show. Each range deletion is then a part of its own, so that all shards show the same.
#include <algorithm>
#include <array>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "cluster/commit/span.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/gateway/gateway_commands.h"
#include "remote/cluster_token.h"
#include "server/run/client.h"

namespace ashlar::cluster::gateway_feed {
namespace {

using redis::Call;
using redis::ReplyValue;
using remote::ClusterToken;
using Changes = std::vector<ReplyValue>;

constexpr std::size_t kPageBytes = std::size_t{1} << 20;
constexpr uint64_t kPollNs = 50'000'000;
// The parts of one range deletion commit within this time.
constexpr int64_t kDeletionSpreadMs = 15'000;
// A shard that has passed over so many commits may not have reached its last one.
constexpr uint64_t kManyCommits = 10'000;

struct FeedRequest {
  std::optional<std::string> after;
  std::optional<uint64_t> block_ms;
  int64_t count = 100;
  Words for_shards;  // the shards check these
};

Result<FeedRequest> parse_request(redis::Arguments arguments) {
  FeedRequest request;
  for (; arguments.size() >= 2; arguments = arguments.subspan(2)) {
    if (is_word(arguments[0], "after")) {
      request.after = arguments[1];
    } else if (is_word(arguments[0], "block")) {
      ASHLAR_TRY_ASSIGN(request.block_ms, redis::timeout_in_milliseconds(arguments[1]));
    } else {
      if (is_word(arguments[0], "count"))
        request.count = redis::integer_argument(arguments[1]).value_or(0);
      request.for_shards = with_arguments(std::move(request.for_shards), arguments.first(2));
    }
  }
  request.for_shards = with_arguments(std::move(request.for_shards), arguments);
  return request;
}

struct ShardCommit {
  std::string token;
  int64_t time_ms = 0;
  // The range deletions that concern all shards, and the changes before, between and after them.
  Changes deletions{};
  std::vector<Changes> stretches{1};
};

struct ShardPage {
  const ShardCommit* next() const { return taken < commits.size() ? &commits[taken] : nullptr; }

  int first_slot = 0;
  std::string token;
  std::vector<ShardCommit> commits{};
  std::size_t taken = 0;
  bool has_part = false;  // of a commit that goes on
};

// One slot if the range lies within a hash tag, and otherwise all.
SlotRange slots_of_deletion(const ClusterView& view, const ReplyValue& change) {
  const redis::Command& command = *view.context.server.commands->find("ash.delrange");
  const std::array<std::string_view, 3> words{command.name, change.items[1].text,
                                              change.items[2].text};
  return slots_of_prefix(command.keys[0].find_prefix(words).value_or(""));
}

Result<ShardPage> parse_page(const ClusterView& view, FanOut::Answer answer) {
  if (answer.reply.items.size() != 2) return unexpected_reply();
  ShardPage page{answer.slots.first, std::move(answer.reply.items[0].text)};
  for (ReplyValue& row : answer.reply.items[1].items) {
    if (row.items.size() != 3 && row.items.size() != 4) return unexpected_reply();
    page.has_part = row.items.size() == 4;
    ShardCommit commit{std::move(row.items[0].text), row.items[1].number};
    for (ReplyValue& change : row.items[2].items) {
      const bool deletes_range = change.items.size() == 3 && change.items[0].text == "delrange";
      const SlotRange slots = deletes_range ? slots_of_deletion(view, change) : answer.slots;
      if (slots != answer.slots && slots == SlotRange::all()) {
        commit.deletions.push_back(std::move(change));
        commit.stretches.emplace_back();
      } else if (slots.overlaps(answer.slots)) {
        commit.stretches.back().push_back(std::move(change));
      }
    }
    if (!commit.deletions.empty() || !commit.stretches[0].empty())
      page.commits.push_back(std::move(commit));
  }
  return page;
}

// The commits of one reply, and the token after them.
class Merger {
 public:
  Merger(std::vector<ShardPage> pages, ClusterToken token)
      : pages_(std::move(pages)), token_(std::move(token)) {
    for (const ShardPage& page : pages_)
      token_.set(page.first_slot,
                 page.next() != nullptr ? token_.of_shard(page.first_slot) : page.token);
  }

  const ClusterToken& token() const { return token_; }

  // The time of the earliest range deletion at which a shard is held.
  std::optional<int64_t> held_since_ms() const {
    std::optional<int64_t> earliest;
    for (const ShardPage& page : pages_) {
      if (page.next() != nullptr && !page.next()->deletions.empty())
        earliest = std::min(earliest.value_or(INT64_MAX), page.next()->time_ms);
    }
    return earliest;
  }

  // False if there is no further commit to show.
  bool reply_next(redis::Reply& reply) {
    const std::vector<ShardPage*> chosen = choose();
    if (chosen.empty()) return false;
    std::vector<const ShardCommit*> parts;
    for (ShardPage* const page : chosen) {
      parts.push_back(&page->commits[page->taken++]);
      token_.set(page->first_slot, page->next() != nullptr ? parts.back()->token : page->token);
    }
    const bool has_more = token_.is_inside_commit();
    reply.array(has_more ? 4 : 3);
    reply.bulk(token_.text());
    reply.integer(parts[0]->time_ms);
    reply_changes(reply, parts);
    if (has_more) reply.bulk("more");
    return true;
  }

 private:
  static void reply_changes(redis::Reply& reply, const std::vector<const ShardCommit*>& parts) {
    const Changes& deletions = parts[0]->deletions;
    const std::size_t begin = reply.position();
    std::size_t count = deletions.size();
    for (std::size_t at = 0; at <= deletions.size(); ++at) {
      for (const ShardCommit* const part : parts) {
        for (const ReplyValue& change : part->stretches[at]) change.write_to(reply);
        count += part->stretches[at].size();
      }
      if (at < deletions.size()) deletions[at].write_to(reply);
    }
    reply.insert_array(begin, count);
  }

  // The shard with the earliest commit that is not held, or all shards [FEED-3].
  std::vector<ShardPage*> choose() {
    const std::optional<int64_t> held_ms = held_since_ms();
    int64_t limit_ms = held_ms ? *held_ms + kDeletionSpreadMs : INT64_MAX;
    std::vector<ShardPage*> chosen;
    for (ShardPage& page : pages_) {
      const ShardCommit* const commit = page.next();
      if (commit == nullptr || !commit->deletions.empty() || commit->time_ms >= limit_ms) continue;
      limit_ms = commit->time_ms;
      chosen = {&page};
    }
    if (!chosen.empty() || !held_ms) return chosen;
    const auto is_same = [](const ReplyValue& one, const ReplyValue& other) {
      return std::ranges::equal(one.items, other.items, {}, &ReplyValue::text, &ReplyValue::text);
    };
    for (ShardPage& page : pages_) {
      if (page.next() == nullptr ||
          !std::ranges::equal(page.next()->deletions, pages_[0].next()->deletions, is_same))
        return {};
      chosen.push_back(&page);
    }
    return chosen;
  }

  std::vector<ShardPage> pages_;
  ClusterToken token_;
};

Status needs_steps() {
  return Status::too_large("the shards' commits do not fit into one reply");
}

// Adds the pages of the shards that have these slots.
Status read_pages(const ClusterView& view, const Call& call, const FeedRequest& request,
                  SlotRange range, ClusterToken* token, std::vector<ShardPage>* pages) {
  const auto command = [&](const SlotRange& slots) {
    Words words{"ASH.CHANGES"};
    if (request.after) words.insert(words.end(), {"AFTER", token->of_shard(slots.first)});
    words.insert(words.end(), request.for_shards.begin(), request.for_shards.end());
    return words;
  };
  ASHLAR_TRY_ASSIGN(std::vector<FanOut::Answer> answers,
                    FanOut(&view, &call).read_each({range}, command));
  for (FanOut::Answer& answer : answers) {
    // A new shard takes the token of the one that it was split from, before that advances.
    token->set(answer.slots.first, token->of_shard(answer.slots.first));
    ASHLAR_TRY_ASSIGN(pages->emplace_back(), parse_page(view, std::move(answer)));
  }
  return {};
}

// kTooLarge if the feed has to go on in steps.
Result<Merger> read_shards(const ClusterView& view, const Call& call, const FeedRequest& request) {
  ASHLAR_TRY_ASSIGN(ClusterToken token, ClusterToken::parse(request.after.value_or("")));
  if (token.is_inside_commit()) return needs_steps();
  std::vector<ShardPage> pages;
  ASHLAR_TRY(read_pages(view, call, request, SlotRange::all(), &token, &pages));
  if (std::ranges::any_of(pages, &ShardPage::has_part)) return needs_steps();
  return Merger(std::move(pages), std::move(token));
}

// The slots of each shard. Those without a known shard are a range too, for which FanOut waits.
std::vector<SlotRange> shard_ranges(const ClusterView& view, const Call& call) {
  const Cut* const cut = route_of(call).cut;
  const auto topology = cut != nullptr ? cut->topology : view.context.directory.topology();
  std::vector<SlotRange> ranges;
  for (SlotRange rest = SlotRange::all(); !rest.empty(); rest.first = ranges.back().last + 1) {
    const ShardView* const shard = topology->of_slot(rest.first);
    ranges.push_back({rest.first, shard != nullptr ? shard->shape.slots.last : rest.last});
  }
  return ranges;
}

// [FEED-5] A shard that is inside a commit comes first. The order of the others is random, so that
// a busy one cannot hold back the rest.
Result<Merger> read_step(const ClusterView& view, const Call& call, const FeedRequest& request) {
  ASHLAR_TRY_ASSIGN(ClusterToken token, ClusterToken::parse(request.after.value_or("")));
  std::vector<SlotRange> ranges = shard_ranges(view, call);
  for (const SlotRange& range : ranges) token.set(range.first, token.of_shard(range.first));
  std::ranges::shuffle(ranges, std::minstd_rand(std::random_device()()));
  std::ranges::partition(
      ranges, [&](const SlotRange& range) { return token.is_inside_commit(range.first); });
  FeedRequest step = request;
  // The rest of the memory is for tokens, and for the shards that are held.
  step.for_shards.insert(step.for_shards.end(),
                         {"STEP", std::to_string(call.allowance().memory_limit() / 4 * 3)});
  const auto has_changes = [](const ShardPage& page) {
    return page.next() != nullptr && page.next()->deletions.empty();
  };
  std::vector<ShardPage> pages;
  for (const SlotRange& range : ranges) {
    ASHLAR_TRY(read_pages(view, call, step, range, &token, &pages));
    if (std::ranges::any_of(pages, has_changes)) break;
  }
  return Merger(std::move(pages), std::move(token));
}

// A feed starts at a cut, so that it shows no part of an earlier transaction.
Result<Merger> start_feed(const ClusterView& view, const Call& call, const FeedRequest& request) {
  redis::Client& client = redis::client_of(call);
  if (route_of(client).cut != nullptr) return read_shards(view, call, request);
  const auto is_cancelled = [&] {
    return client.is_cancelled || view.context.server.gauges.is_stopping;
  };
  for (Patience patience(&view.context.coordinator, is_cancelled);;) {
    ASHLAR_TRY_ASSIGN(const auto cut, view.cuts.take_drained(patience));
    route_of(client).cut = cut.get();
    Result<Merger> merger = read_shards(view, call, request);
    route_of(client).cut = nullptr;
    const redis::ErrorKind kind = redis::kind_of(merger.status());
    const bool may_pass =
        redis::is_retryable(kind) || kind == redis::ErrorKind::kTransactionAborted;
    if (!may_pass || !patience.try_again(Outcome::kLost)) return merger;
  }
}

// For a reply without commits.
Status check_progress(const Call& call, const Merger& merger, std::string_view after) {
  const std::optional<int64_t> held_ms = merger.held_since_ms();
  if (!held_ms || std::cmp_less(call.store.now_ms(), *held_ms + kDeletionSpreadMs) ||
      remote::sequence_in(merger.token().text()) >= remote::sequence_in(after) + kManyCommits)
    return {};
  return redis::command_error(
      "TOOOLD only some shards have deleted a range of keys; start a new feed, and read the keys "
      "again");
}

using ReadFeed = Result<Merger>(const ClusterView&, const Call&, const FeedRequest&);

Status reply_page(const ClusterView& view, Call& call, const FeedRequest& request, ReadFeed* read) {
  redis::Client& client = redis::client_of(call);
  redis::Suspension& suspension = client.suspension;
  const bool may_block = request.block_ms && redis::may_suspend(call) && !client.has_hung_up;
  ASHLAR_TRY_ASSIGN(Merger merger, read(view, call, request));
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  while (std::cmp_less(count, request.count) && call.reply.position() - begin < kPageBytes &&
         merger.reply_next(call.reply))
    ++count;
  if (count == 0) ASHLAR_TRY(check_progress(call, merger, request.after.value_or("")));
  if (count == 0 && may_block && !suspension.has_timed_out()) {
    suspension.begin(*request.block_ms);
    suspension.memo = merger.token().text();
    suspension.wake_ns = std::min(suspension.deadline_ns, redis::steady_ns() + kPollNs);
    suspension.is_over = [] { return false; };
    return {};
  }
  call.reply.insert_array(begin, count);
  std::string front;
  redis::Reply header(&front, call.reply.protocol());
  header.array(2);
  header.bulk(merger.token().text());
  call.reply.insert(begin, front);
  return call.reply.overflowed() ? needs_steps() : Status();
}

Status changes(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(FeedRequest request, parse_request(call.args.subspan(1)));
  const redis::Suspension& suspension = redis::client_of(call).suspension;
  if (suspension.has_begun) request.after = suspension.memo;
  if (!request.after) return reply_page(view, call, request, start_feed);
  const std::size_t begin = call.reply.position();
  const std::size_t memory_used = call.allowance().memory_used();
  Status status = reply_page(view, call, request, read_shards);
  if (redis::kind_of(status) != redis::ErrorKind::kTooLarge) return status;
  call.reply.truncate(begin);
  call.allowance().restore_memory_used(memory_used);
  return reply_page(view, call, request, read_step);
}

}  // namespace
}  // namespace ashlar::cluster::gateway_feed

namespace ashlar::cluster {

void add_gateway_feed(redis::CommandTable* table) {
  table->handlers_of(ClusterRole::kChangeFeed).gateway = with_view(gateway_feed::changes);
}

}  // namespace ashlar::cluster
