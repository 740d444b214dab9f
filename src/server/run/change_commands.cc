#include "server/run/change_commands.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/key_prefix.h"
#include "base/limits.h"
#include "replication/digest.h"
#include "server/access/user.h"
#include "server/run/client.h"
#include "server/run/command_memory.h"
#include "server/run/feed_cursor.h"
#include "server/state/wal_retention.h"
#include "txn/transaction_state.h"

namespace ashlar::redis::change_commands {
namespace {

// A reply takes no further commit beyond this size, and a call passes over at most so many.
constexpr std::size_t kPageBytes = std::size_t{1} << 20;
constexpr uint64_t kMostCommitsPassed = 100'000;
// A gateway keeps each element of a change as a ReplyValue.
constexpr uint64_t kGatewayBytesPerChange = 1024;

// What a reply takes besides keys and values. The exact size is known only once it is written.
struct Framing {
  uint64_t bytes_per_reply;  // tokens and headers
  uint64_t bytes_per_change;
};
constexpr Framing kLeastFraming{0, 8};
constexpr Framing kMostFraming{8 << 10, 64};

struct Request {
  std::string_view prefix;
  std::optional<std::string_view> after;
  int64_t count = 100;
  std::optional<uint64_t> block_ms;
  // STEP, which only a gateway sends: the memory that it has for this reply [FEED-5].
  std::optional<uint64_t> step_bytes;
};

Status usage_error() {
  return command_error(
      "ERR syntax error; the usage is ASH.CHANGES [PREFIX prefix] [AFTER token] [COUNT commits] "
      "[BLOCK milliseconds]");
}

Result<Request> parse_request(Arguments arguments, bool is_from_peer) {
  Request request;
  if (arguments.size() % 2 != 0) return usage_error();
  for (std::size_t i = 0; i < arguments.size(); i += 2) {
    const std::string_view value = arguments[i + 1];
    if (is_word(arguments[i], "prefix")) {
      request.prefix = value;
    } else if (is_word(arguments[i], "after")) {
      request.after = value;
    } else if (is_word(arguments[i], "count")) {
      ASHLAR_TRY_ASSIGN(request.count,
                        integer_argument(value, 1, INT64_MAX, "ERR COUNT must be at least 1"));
    } else if (is_word(arguments[i], "block")) {
      ASHLAR_TRY_ASSIGN(request.block_ms, timeout_in_milliseconds(value));
    } else if (is_word(arguments[i], "step") && is_from_peer) {
      ASHLAR_TRY_ASSIGN(request.step_bytes,
                        integer_argument(value, kPageBytes, INT64_MAX, "ERR STEP is out of range"));
    } else {
      return usage_error();
    }
  }
  return request;
}

// The last PREFIX counts, as in parse_request().
std::optional<std::string> prefix_of_feed(Arguments arguments) {
  std::string_view prefix;
  for (std::size_t i = 1; i + 1 < arguments.size(); i += 2) {
    if (is_word(arguments[i], "prefix")) prefix = arguments[i + 1];
  }
  return std::string(prefix.substr(0, kMaximumKeyBytes));
}

void reply_change(Reply& reply, const Change& change) {
  const auto expiry = static_cast<int64_t>(change.expires_at_ms);
  switch (change.kind) {
    case Change::Kind::kSet:
      reply.array(4);
      for (const std::string_view text : {std::string_view("set"), std::string_view(change.key),
                                          std::string_view(change.value)}) {
        reply.bulk(text);
      }
      return reply.integer(expiry);
    case Change::Kind::kDelete:
      reply.array(2);
      reply.bulk("del");
      return reply.bulk(change.key);
    case Change::Kind::kDeleteRange:
      reply.array(3);
      reply.bulk("delrange");
      reply.bulk(change.key);
      return change.value.empty() ? reply.null() : reply.bulk(change.value);
    case Change::Kind::kCollection:
      reply.array(3);
      reply.bulk("collection");
      reply.bulk(change.key);
      return reply.integer(expiry);
    case Change::Kind::kPiece:
      reply.array(6);
      reply.bulk("piece");
      reply.bulk(change.key);
      reply.bulk(change.value);
      reply.integer(static_cast<int64_t>(change.offset));
      reply.integer(static_cast<int64_t>(change.size));
      return reply.integer(expiry);
  }
}

PartLimits limits_of(const ServerState& server, const Request& request, Framing framing) {
  PartLimits limits{.bytes = most_command_bytes(server.settings) - framing.bytes_per_reply,
                    .bytes_per_change = framing.bytes_per_change,
                    .splits_plain_values = true};
  if (!request.step_bytes) return limits;
  limits.bytes = std::min(limits.bytes, *request.step_bytes);
  limits.bytes_per_change = kGatewayBytesPerChange;
  limits.isolates_range_deletions = true;
  return limits;
}

void reply_commit(Reply& reply, std::string_view token, const ChangeSet& set) {
  reply.array(set.has_more ? 4 : 3);
  reply.bulk(token);
  reply.integer(static_cast<int64_t>(set.timestamp_us / 1000));
  reply.array(set.changes.size());
  for (const Change& change : set.changes) reply_change(reply, change);
  if (set.has_more) reply.bulk("more");
}

// Returns the number of commits that it has added to the reply.
Result<std::size_t> reply_commits(Call& call, FeedCursor* reader, int64_t most,
                                  const PartLimits& limits, Framing framing) {
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  uint64_t bytes = 0;  // as `limits` counts them
  for (uint64_t read = 0; std::cmp_less(count, most) && read < kMostCommitsPassed &&
                          call.reply.position() - begin < kPageBytes;
       ++read) {
    ASHLAR_TRY_ASSIGN(const std::optional<ChangeReader::Part> part, reader->peek());
    if (!part) break;
    const bool is_alone =
        part->has_more || (part->deletes_range && limits.isolates_range_deletions);
    const bool fits = part->bytes + framing.bytes_per_reply <= call.reply.remaining();
    if (count > 0 && (is_alone || !fits || bytes + part->bytes > limits.bytes)) break;
    if (!fits) return Status::too_large("the reply has no room for the feed's next commit");
    ASHLAR_TRY_ASSIGN(const std::optional<ChangeSet> set, reader->next());
    ASHLAR_TRY(call.keep_going());
    if (!set || set->changes.empty()) continue;
    ++count;
    bytes += part->bytes + limits.bytes_per_change;
    reply_commit(call.reply, reader->token(), *set);
    if (is_alone || call.reply.overflowed()) break;
  }
  return count;
}

Status require_retention(const ServerState& server, const Client& client, Engine& engine) {
  if (engine.has_history()) return {};
  ASHLAR_TRY(engine.require_history());
  const std::string caller = client.user != nullptr ? "the user " + client.user->name : "a node";
  log_wal_retention(server, LogLevel::kWarning,
                    "ASH.CHANGES by " + caller + " at " + client.record->address);
  return {};
}

Status read_changes(const ServerState& server, Call& call, Framing framing) {
  Client& client = client_of(call);
  ASHLAR_TRY_ASSIGN(Request request, parse_request(call.args.subspan(1), client.route.is_peer()));
  TransactionState& transaction = call.store.transaction();
  Engine& engine = transaction.engine();
  if (client.transaction == nullptr && !transaction.writes().empty()) {
    return command_error("ERR ASH.CHANGES cannot share a transaction with writes");
  }
  if (client.shard->is_following && engine.history().epochs.empty()) {
    return command_error("LOADING this replica has no copy of its primary yet");
  }
  ASHLAR_TRY(require_retention(server, client, engine));
  const bool may_block = request.block_ms && may_suspend(call);
  Suspension& suspension = client.suspension;
  if (may_block && suspension.has_begun) request.after = suspension.memo;
  const SequenceNumber noted = client.shard->last_commit;
  ChangeScope scope{stored_ranges_of(call.database, request.prefix, end_of_prefix(request.prefix)),
                    kDatabasePrefix.size() + 1};
  const PartLimits limits = limits_of(server, request, framing);
  ASHLAR_TRY_ASSIGN(FeedCursor reader,
                    FeedCursor::open(server, *client.shard, request.after, transaction.sequence(),
                                     std::move(scope), limits));
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  if (request.after) {
    ASHLAR_TRY_ASSIGN(count, reply_commits(call, &reader, request.count, limits, framing));
  }
  if (count == 0 && may_block && !suspension.has_timed_out()) {
    suspension.begin(*request.block_ms);
    suspension.memo = reader.token();
    // It goes back if a full copy replaces the database.
    suspension.is_over = [shard = client.shard, noted, last = reader.sequence()] {
      const SequenceNumber now = shard->last_commit;
      return now > last || now < noted;
    };
    return {};
  }
  call.reply.insert_array(begin, count);
  // The token comes first in the reply, as a cursor does in SCAN.
  std::string front;
  Reply header(&front, call.reply.protocol());
  header.array(2);
  header.bulk(reader.token());
  call.reply.insert(begin, front);
  return {};
}

// A commit is divided only if it cannot fit.
Status changes(const ServerState* server, Call& call) {
  const std::size_t begin = call.reply.position();
  const bool has_full_limit = !call.reply.overflowed() && call.allowance().memory_limit() >=
                                                              most_command_bytes(server->settings);
  Status status = read_changes(*server, call, kLeastFraming);
  if (has_full_limit && (call.reply.overflowed() || status.is(StatusCode::kTooLarge))) {
    call.reply.truncate(begin);
    status = read_changes(*server, call, kMostFraming);
  }
  if (!status.is(StatusCode::kNotFound)) return status;
  return command_error("TOOOLD " + std::string(status.message()));
}

Status digest(Call& call) {
  ASHLAR_TRY_ASSIGN(const replication::Digest digest,
                    replication::digest_of(call.store.transaction().engine(),
                                           [&] { return call.allowance().spend(); }));
  call.reply.map(3);
  call.reply.bulk("sequence");
  call.reply.integer(static_cast<int64_t>(digest.sequence));
  call.reply.bulk("entries");
  call.reply.integer(static_cast<int64_t>(digest.entries));
  call.reply.bulk("digest");
  call.reply.bulk(digest.hash);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::change_commands

namespace ashlar::redis {

void add_change_commands(ServerState* state) {
  state->commands->add(
      "ashlar",
      {{"ash.changes", -1, kRead | kSlow | kNoScript | kFiltersSlots, "@ashlar",
        keys_with_prefix(change_commands::prefix_of_feed, use::kRead),
        std::bind_front(change_commands::changes, state),
        "Returns the commits after a token, or waits for one.",
        cluster_role(ClusterRole::kChangeFeed)},
       {"ash.digest", 1, kSlow | kWholeShard | kAdmin | kNoMulti | kNoScript | kNoTransaction,
        "@ashlar", all_keys(use::kRead), change_commands::digest,
        "Hashes all data, to compare it with a replica's."}});
}

}  // namespace ashlar::redis
