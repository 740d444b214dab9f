// The commands on a consumer group's pending entries: XACK, XPENDING, XCLAIM and XAUTOCLAIM.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "commands/data/stream_commands.h"

namespace ashlar::redis::stream_commands {
namespace {

constexpr int64_t kDefaultClaimCount = 100;
constexpr int64_t kMaximumClaimCount = INT64_MAX / 16;
// XAUTOCLAIM examines this many entries for each that it may claim.
constexpr int64_t kAttemptsPerClaim = 10;

Status xack(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(StreamGroup group, StreamGroup::open(stream, call.args[2]));
  int64_t count = 0;
  for (const std::string_view text : group.exists() ? call.args.subspan(3) : Arguments()) {
    ASHLAR_TRY_ASSIGN(const StreamId id, id_argument(text));
    ASHLAR_TRY_ASSIGN(const bool was_pending, group.acknowledge(id));
    count += was_pending ? 1 : 0;
  }
  call.reply.integer(count);
  return count > 0 ? group.save() : Status();
}

Status reply_pending_summary(Call& call, StreamGroup& group) {
  call.reply.array(4);
  call.reply.integer(static_cast<int64_t>(group.pending_count()));
  if (group.pending_count() == 0) {
    call.reply.null();
    call.reply.null();
    call.reply.null_array();
    return {};
  }
  for (const bool is_highest : {false, true}) {
    ASHLAR_TRY_ASSIGN(const StreamId id, group.pending_end(is_highest));
    call.reply.bulk(to_string(id));
  }
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  ASHLAR_TRY(group.for_each_consumer([&](const Consumer& consumer) {
    if (consumer.pending.size == 0) return Status();
    ++count;
    call.reply.array(2);
    call.reply.bulk(consumer.name);
    call.reply.bulk(std::to_string(consumer.pending.size));
    return call.keep_going();
  }));
  call.reply.insert_array(start, count);
  return {};
}

struct PendingQuery {
  int64_t minimum_idle_ms = 0;
  StreamId low;
  StreamId high;
  int64_t count = 0;
  std::optional<std::string_view> consumer;
};

Result<PendingQuery> pending_arguments(Arguments rest) {
  PendingQuery query;
  if (rest.empty()) return query;
  if (rest.size() < 3 || rest.size() > 6) return syntax_error();
  if (is_word(rest[0], "idle")) {
    ASHLAR_TRY_ASSIGN(query.minimum_idle_ms, integer_argument(rest[1]));
    rest = rest.subspan(2);
    if (rest.size() < 3) return syntax_error();
  }
  ASHLAR_TRY_ASSIGN(query.count, integer_argument(rest[2]));
  ASHLAR_TRY_ASSIGN(query.low, bound_argument(rest[0], true));
  ASHLAR_TRY_ASSIGN(query.high, bound_argument(rest[1], false));
  if (rest.size() > 3) query.consumer = rest[3];
  return query;
}

Status xpending(Call& call) {
  ASHLAR_TRY_ASSIGN(const PendingQuery query, pending_arguments(call.args.subspan(3)));
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_group(stream, call.args[1], call.args[2]));
  if (call.args.size() == 3) return reply_pending_summary(call, group);
  const Consumer* consumer = nullptr;
  if (query.consumer) {
    ASHLAR_TRY_ASSIGN(consumer, group.find_consumer(*query.consumer));
  }
  const std::size_t start = call.reply.position();
  int64_t count = 0;
  const auto show = [&](const PendingEntry& entry) -> Result<bool> {
    if (idle_ms(call, entry.delivered_ms) < query.minimum_idle_ms) return true;
    call.reply.array(4);
    call.reply.bulk(to_string(entry.id));
    call.reply.bulk(entry.consumer);
    call.reply.integer(idle_ms(call, entry.delivered_ms));
    call.reply.integer(entry.deliveries);
    ASHLAR_TRY(call.keep_going());
    return ++count < query.count;
  };
  if (query.count > 0 && (consumer != nullptr || !query.consumer)) {
    ASHLAR_TRY(group.for_each_pending(consumer, query.low, query.high, show));
  }
  call.reply.insert_array(start, static_cast<std::size_t>(count));
  return {};
}

struct Claim {
  int64_t minimum_idle_ms = 0;
  int64_t delivered_ms = 0;
  int64_t deliveries = -1;  // negative: not given
  bool is_forced = false;
  bool replies_with_ids = false;
  StreamId last_id{};
};

enum class Claimed : unsigned char { kYes, kTooRecent, kDeleted };

// Replies with the entry or its id if it is claimed. A deleted entry stops being pending.
Result<Claimed> claim_entry(Call& call, const Claim& claim, StreamGroup& group, Consumer& consumer,
                            const PendingEntry& entry, bool is_pending) {
  ASHLAR_TRY_ASSIGN(const bool exists, group.stream().contains(entry.id));
  if (!exists) {
    ASHLAR_TRY(group.acknowledge(entry.id).status());
    return Claimed::kDeleted;
  }
  if (is_pending && idle_ms(call, entry.delivered_ms) < claim.minimum_idle_ms) {
    return Claimed::kTooRecent;
  }
  const int64_t counted = claim.replies_with_ids ? entry.deliveries : next_delivery(entry);
  ASHLAR_TRY(group.assign(entry.id, consumer, claim.delivered_ms,
                          claim.deliveries >= 0 ? claim.deliveries : counted));
  consumer.seen_ms = consumer.active_ms = current_ms(call);
  if (claim.replies_with_ids) {
    call.reply.bulk(to_string(entry.id));
  } else {
    ASHLAR_TRY(reply_entries(call, group.stream(), {entry.id, entry.id}).status());
  }
  return Claimed::kYes;
}

// Returns how many of the words in `rest` its first option takes.
Result<std::size_t> take_claim_option(Arguments rest, int64_t now_ms, Claim* claim) {
  const std::string name = to_upper(excerpt(rest[0]));
  if (name == "FORCE" || name == "JUSTID") {
    (name == "FORCE" ? claim->is_forced : claim->replies_with_ids) = true;
    return std::size_t{1};
  }
  if (rest.size() > 1 && name == "LASTID") {
    ASHLAR_TRY_ASSIGN(claim->last_id, id_argument(rest[1]));
    return std::size_t{2};
  }
  if (rest.size() == 1 || (name != "IDLE" && name != "TIME" && name != "RETRYCOUNT")) {
    return command_error("ERR Unrecognized XCLAIM option '" + excerpt(rest[0]) + "'");
  }
  ASHLAR_TRY_ASSIGN(
      const int64_t value,
      integer_argument(rest[1], "ERR Invalid " + name + " option argument for XCLAIM"));
  if (name == "RETRYCOUNT") {
    claim->deliveries = value;
  } else if (value < 0 || value > now_ms) {
    claim->delivered_ms = now_ms;
  } else {
    claim->delivered_ms = name == "IDLE" ? now_ms - value : value;
  }
  return std::size_t{2};
}

Status xclaim(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_group(stream, call.args[1], call.args[2]));
  Claim claim{.delivered_ms = current_ms(call)};
  ASHLAR_TRY_ASSIGN(
      claim.minimum_idle_ms,
      integer_argument(call.args[4], "ERR Invalid min-idle-time argument for XCLAIM"));
  std::size_t end = 5;
  while (end < call.args.size() && parse_stream_id(call.args[end])) ++end;
  for (Arguments rest = call.args.subspan(end); !rest.empty();) {
    ASHLAR_TRY_ASSIGN(const std::size_t taken, take_claim_option(rest, current_ms(call), &claim));
    rest = rest.subspan(taken);
  }
  group.set_position(std::max(group.last_id(), claim.last_id), group.entries_read());
  ASHLAR_TRY_ASSIGN(Consumer* const consumer, attend(call, call.key(1), group, call.args[3]));
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  for (const std::string_view text : call.args.first(end).subspan(5)) {
    PendingEntry entry;
    ASHLAR_TRY_ASSIGN(entry.id, id_argument(text));
    ASHLAR_TRY_ASSIGN(const bool is_pending, group.find_pending(entry.id, &entry));
    if (!is_pending && !claim.is_forced) continue;
    ASHLAR_TRY_ASSIGN(const Claimed claimed,
                      claim_entry(call, claim, group, *consumer, entry, is_pending));
    count += claimed == Claimed::kYes ? 1 : 0;
  }
  call.reply.insert_array(start, count);
  return group.save();
}

Status claim_from(Call& call, const Claim& claim, StreamGroup& group, StreamId low, int64_t limit) {
  ASHLAR_TRY_ASSIGN(Consumer* const consumer, attend(call, call.key(1), group, call.args[3]));
  call.reply.array(3);
  const std::size_t start = call.reply.position();
  int64_t attempts = limit * kAttemptsPerClaim;
  std::size_t count = 0;
  std::vector<StreamId> deleted;
  StreamId cursor;
  const auto examine = [&](const PendingEntry& entry) -> Result<bool> {
    if (attempts == 0 || std::cmp_equal(count + deleted.size(), limit)) {
      cursor = entry.id;
      return false;
    }
    --attempts;
    ASHLAR_TRY_ASSIGN(const Claimed claimed,
                      claim_entry(call, claim, group, *consumer, entry, true));
    if (claimed == Claimed::kYes) ++count;
    if (claimed == Claimed::kDeleted) deleted.push_back(entry.id);
    return true;
  };
  ASHLAR_TRY(group.for_each_pending(nullptr, low, kGreatestStreamId, examine));
  std::string frames;
  Reply front(&frames, call.reply.protocol());
  front.bulk(to_string(cursor));
  front.array(count);
  call.reply.insert(start, frames);
  call.reply.array(deleted.size());
  for (const StreamId id : deleted) call.reply.bulk(to_string(id));
  return group.save();
}

Status xautoclaim(Call& call) {
  Claim claim{.delivered_ms = current_ms(call)};
  ASHLAR_TRY_ASSIGN(
      claim.minimum_idle_ms,
      integer_argument(call.args[4], "ERR Invalid min-idle-time argument for XAUTOCLAIM"));
  ASHLAR_TRY_ASSIGN(const StreamId low, bound_argument(call.args[5], true));
  int64_t limit = kDefaultClaimCount;
  for (Arguments rest = call.args.subspan(6); !rest.empty(); rest = rest.subspan(1)) {
    if (is_word(rest[0], "justid")) {
      claim.replies_with_ids = true;
      continue;
    }
    if (rest.size() < 2 || !is_word(rest[0], "count")) return syntax_error();
    rest = rest.subspan(1);
    ASHLAR_TRY_ASSIGN(limit,
                      integer_argument(rest[0], 1, kMaximumClaimCount, "ERR COUNT must be > 0"));
  }
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_group(stream, call.args[1], call.args[2]));
  return claim_from(call, claim, group, low, limit);
}

}  // namespace

void add_pending_commands(CommandTable* table) {
  table->add("stream",
             {{"xack", -4, kWrite, "@stream @fast", key_at(1, use::kUpdate), xack,
               "Acknowledges pending entries."},
              {"xpending", -3, kRead | kNondeterministic, "@stream", key_at(1, use::kRead),
               xpending, "Counts or lists a group's pending entries."},
              {"xclaim", -6, kWrite | kNondeterministic, "@stream @fast", key_at(1, use::kUpdate),
               xclaim, "Gives pending entries to another consumer."},
              {"xautoclaim", -6, kWrite | kNondeterministic, "@stream @fast",
               key_at(1, use::kDelete), xautoclaim, "Finds and claims idle pending entries."}});
}

}  // namespace ashlar::redis::stream_commands
