// The state of one client that commands read and change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "ashlar/status.h"
#include "commands/core/command.h"
#include "commands/core/effects.h"
#include "commands/core/key_filter.h"
#include "commands/core/watch_table.h"
#include "resp/reply.h"
#include "txn/scan_stop.h"
#include "types/lookups.h"
#include "types/own_slots.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::redis {

// A command between MULTI and EXEC, with a copy of its arguments.
struct QueuedCommand {
  const Command* command = nullptr;
  std::vector<std::string> arguments;
};

// What commands in the writer's batch may change. It is copied before the batch, and restored if
// the commit fails, so it has to be cheap to copy.
struct BatchState {
  int database = 0;
  // Non-null after MULTI. Copies share it, and `queued_count` tells how much of it is theirs.
  std::shared_ptr<std::vector<QueuedCommand>> queue;
  std::size_t queued_count = 0;
  std::size_t queued_bytes = 0;
  CommandFlags queued_flags = 0;  // of all queued commands
  bool queue_has_error = false;
  bool has_caching_choice = false;  // CLIENT CACHING applies to the next command or MULTI
  std::vector<Watch> watches;
  int slot = -1;  // in a cluster: of the watched and queued keys
};

// The reads and writes of an ASH.BEGIN on a cluster's gateway, which may cover several shards.
class SpanTransaction {
 public:
  virtual ~SpanTransaction() = default;
  virtual bool is_too_old() const = 0;
  virtual bool has_writes() const = 0;
  virtual uint64_t changes() const = 0;  // writes that were made or undone
  virtual std::size_t memory_bytes() const = 0;
  virtual uint64_t sequence() const = 0;
  virtual void savepoint(std::string_view name) = 0;
  virtual void rollback_to(std::string_view name) = 0;
  virtual void stop_scans(const ScanStops& stops) = 0;
  // Waits for the shards.
  virtual Status commit() = 0;
};

struct KeptRows;

// Between ASH.BEGIN and its end.
struct OpenTransaction {
  // TXABORTED once it is too old, in which case its snapshot and writes are released.
  Status check_age();
  std::size_t memory_bytes() const;

  std::shared_ptr<const void> lease;        // keeps the database open for `state`
  std::shared_ptr<TransactionState> state;  // null once it was rolled back for its age
  const void* shard = nullptr;
  std::unique_ptr<SpanTransaction> span;  // on a gateway, instead of those three
  std::shared_ptr<KeptRows> kept_rows;    // see commands/data/query_kept_rows.h
  bool is_serializable = true;
  bool is_read_only = false;
  bool has_immediate_uniqueness = false;
  bool rebases = false;  // [TXN-9] A cluster does not heed it.
  // Only a gateway heeds these two.
  bool has_feed = true;
  bool is_deferred = false;
  uint64_t turn_id = 0;  // of the ASH.TURN during which it may commit
  // In a cluster, from its first key on.
  std::optional<uint32_t> group;
  int slot = -1;
  // Routing or Session::write_refusal has refused one of its commands, so it must not commit.
  bool is_incomplete = false;
  uint64_t successes = 0;  // the commands since the last one that failed
  Effects effects;
  // Its user or the rules have changed, so its writes so far may no longer be permitted.
  bool has_outdated_permissions = false;
  std::size_t savepoint_bytes = 0;
  // Names, and the number of messages in `effects` at each.
  std::vector<std::pair<std::string, std::size_t>> savepoints;
};

struct Session;

// Checks the commands inside EXEC and scripts, whose keys a cluster limits.
class NestedGuard {
 public:
  virtual ~NestedGuard() = default;
  // The format version that every shard of the cluster has.
  virtual uint64_t format_version() const = 0;
  virtual Status check_nested(Session& session, const Command& command,
                              std::span<const std::string_view> arguments) const = 0;
  // For an ASH.UPDATE or ASH.DELETE whose Store has a backend: the keys that it has to change,
  // found with the shards' indexes.
  virtual Result<std::vector<std::string>> find_matches(const Call& call) const = 0;
};

// Applies the rules of a session's user where a handler has to ask for them.
class AccessGuard {
 public:
  using Words = std::span<const std::string_view>;

  virtual ~AccessGuard() = default;
  // For a command inside the EXEC or script `outer`. A refusal is logged.
  virtual Status check_nested(const Call& outer, const Command& command, Words arguments) const = 0;
  virtual bool permits(const Session& session, const Command& command, Words arguments) const = 0;
  virtual KeyFilter visible_keys(const Call& call) const = 0;
};

// Is told of each command that an EXEC or a script is about to run.
class NestedObserver {
 public:
  virtual ~NestedObserver() = default;
  virtual void note_nested(const Call& call) const = 0;
};

// Is told of each command that has only read keys, also inside EXEC and scripts.
class ReadTracker {
 public:
  virtual ~ReadTracker() = default;
  virtual void note_read(const Call& call) = 0;
};

// Lets an effect that cannot be undone happen once, however often its request is attempted.
struct OncePerRequest {
  // False if an earlier attempt has come as far.
  bool is_new() {
    if (++in_attempt <= done) return false;
    done = in_attempt;
    return true;
  }
  // For an attempt whose result is discarded. Returns the `done` to restore.
  uint64_t mute() { return std::exchange(done, UINT64_MAX); }
  bool is_muted() const { return done == UINT64_MAX; }

  uint64_t in_attempt = 0;
  uint64_t done = 0;
};

enum class ReplyMode : unsigned char { kOn, kOff, kSkipNext, kSkipThis };

// Threads: the one that runs the client's commands at the time.
struct Session : BatchState {
  uint64_t id = 0;
  Protocol protocol = Protocol::kResp2;
  bool is_authenticated = false;
  bool is_restricted = false;      // its user may not do everything; then it has `access`
  bool hides_keys = false;         // its user may not read all keys
  bool has_index_checked = false;  // a cluster's coordinator has, against all shards
  // Close the connection after the replies so far.
  bool is_closing = false;
  ReplyMode reply_mode = ReplyMode::kOn;
  EventClasses event_classes = 0;  // of the keyspace events that the running request reports
  Lookups lookups;                 // of its reading commands, not yet in the server's counters
  ReadTracker* tracker = nullptr;  // after CLIENT TRACKING ON
  // The beginnings of the first error replies inside the running EXEC or script.
  std::vector<std::string> nested_errors;
  // Of channels, patterns and shard channels together.
  std::size_t subscription_count = 0;
  std::unique_ptr<OpenTransaction> transaction;
  // The error of any command that writes, as of the running request; null if it may.
  const Status* write_refusal = nullptr;
  OwnSlots own_slots;                        // of the running request
  const NestedGuard* guard = nullptr;        // null: none
  const AccessGuard* access = nullptr;       // null: none
  const NestedObserver* observer = nullptr;  // of the running request; null: none
  OncePerRequest nested_calls;
  OncePerRequest log_lines;
  uint64_t request_seed = random_number();
  uint64_t random_state = request_seed;

  // Each attempt of a request gets the same numbers, so that it needs the same pages.
  uint64_t random();
  void begin_attempt() {
    nested_calls.in_attempt = log_lines.in_attempt = 0;
    random_state = request_seed;
  }
  void end_request() {
    nested_calls = log_lines = {};
    random_state = ++request_seed;
  }

  bool is_in_multi() const { return queue != nullptr; }
  // The text of an error reply, without keys that its user may not read.
  std::string error_text(const Status& status) const;
  // Ends MULTI and WATCH.
  void discard();
  // Ends ASH.BEGIN, if it is open, without committing.
  void roll_back();
};

}  // namespace ashlar::redis
