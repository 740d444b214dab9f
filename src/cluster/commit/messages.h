// What the coordinator of a transaction across shards and its participants send each other.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/commit/lock_table.h"
#include "cluster/link/signal.h"
#include "cluster/model/shard_state.h"

namespace ashlar::cluster {

// Each verb is listed with the fields of a Request that it uses besides the shard's.
enum class Verb : unsigned char {
  // Opens a branch, or extends `branch`, with `locks`, and checks the watches in `tokens`. With
  // `snapshot` it checks whether `keys` or `ranges` have changed since. Without, it returns `keys`.
  // Unless `limit` is 0, it does not wait for a branch that is older than so many milliseconds, but
  // names that in a kBusy [2PC-7]. `operations`, if any, are all that a new branch will write, and
  // give it a footprint [LOCK-4].
  kLock,
  // Takes a snapshot. A barrier also stops the shard's writes, for at most `limit` milliseconds.
  kPin,
  // Stores `operations` and the home in `branches`. Without operations, confirms and unlocks.
  kPrepare,
  // Commits `operations` and the decision for the prepared `branches`.
  kDecide,
  kApply,  // commits what `branch` has prepared
  kAsk,    // whether `branch`, of the home shard, has committed; it cannot do so afterwards
  // Unlocks, and answers when one of `keys` has been written. Without `branch`, it answers when the
  // branch in `tokens` has ended, or with kBusy after `limit` milliseconds.
  kAwait,
  // Returns a token for `keys`, once `locks` are free. `limit` is the races that its client has
  // lost.
  kWatch,
  kRenew,    // the leases of `tokens`
  kRelease,  // ends `tokens`
  kAbort,    // never sent: drops what `branch` has prepared
  kForget,   // never sent: deletes the decision of `branch`
  // The others read, outside the writer: under the locks of `branch`, or at `snapshot` with
  // the writes of the prepared branches in `tokens`.
  kGet,     // `keys`; the answer may leave out all but the first
  kScan,    // up to `limit` entries of the first of `ranges`, or of the index named in `keys`
  kClaims,  // the unique values of the documents that `operations` write
  kProbe,   // the documents that have unique values; `keys` alternates index names and values
  // See cluster/gateway/cut_backup.h.
  kBeginBackup,
  kFinishBackup,
  // Once `locks` are free, takes a snapshot, or checks whether `keys` or `ranges` have changed
  // since `snapshot`. Unless `keys_only`, it returns `keys` as kLock does. It confirms the leader.
  kPeek,
  // Takes a snapshot, and holds back commits for `limit` milliseconds. Each row's value is a
  // PreparedBranch. See cluster/span/cuts.h.
  kMark,
  // Ends the mark of `snapshot`, checks that nothing was applied since, and confirms the
  // leader. The answer's `sequence` is the nanoseconds for which a commit has waited.
  kSeal,
};

constexpr bool is_read(Verb verb) {
  return verb >= Verb::kGet && verb <= Verb::kProbe;
}
constexpr bool waits_for_locks(Verb verb) {
  return verb == Verb::kLock || verb == Verb::kWatch || verb == Verb::kPeek;
}

// What a verb that waits for locks must have, and no other verb has.
struct LockDetails {
  LockedNames names;  // of Request::locks, while it travels
  uint64_t wait_ms = 0;
};

// Keys are stored keys.
struct Request {
  std::string encode() const;
  static std::optional<Request> decode(std::string_view bytes);

  Verb verb = Verb::kLock;
  GroupId group = 0;
  SlotRange slots{};  // that the sender believes the shard to have
  Token branch = 0;
  Token snapshot = 0;
  LockSet locks{};
  // kLock: waiting cannot deadlock. kRelease: nothing waits for it.
  bool may_wait = false;
  // kAwait also answers to a deletion. kLock: no later write of its keys shares its commit.
  bool ends_with_key = false;
  bool reverse = false;
  bool keys_only = false;
  bool heads = false;
  uint64_t limit = 0;
  std::vector<std::string> keys{};
  std::vector<KeyRange> ranges{};
  std::vector<Token> tokens{};
  std::vector<BranchName> branches{};
  std::string operations{};  // see cluster/commit/operations.h
  std::optional<LockDetails> details{};

  // Not sent.
  uint64_t timeout_ns = UINT64_MAX;  // the caller's, if it is shorter than usual
  std::shared_ptr<const std::atomic<bool>> is_caller_gone{};  // the callee's; may be null
};

enum class Outcome : unsigned char {
  kOk,
  kBusy,     // a lock was not to be had
  kLost,     // nothing was done: the branch has ended, or the node does not lead the shard
  kUnknown,  // the request may have taken effect
  kFailed,   // nothing was done, and repeating would not help
};

struct StoredRow {
  std::string key{};
  std::string value{};
  uint64_t expiry = 0;  // with the mark of a head
  bool exists = true;
  std::string index{};  // of kClaims and kProbe, where `value` has the indexed values
  std::string label{};  // of kClaims: those values for a message
};

struct Response {
  std::string encode() const;
  static std::optional<Response> decode(std::string_view bytes);
  static Response failure(const Status& status);

  Outcome outcome = Outcome::kOk;
  std::string error{};  // as in an error reply
  Token token = 0;      // of a new branch, watch or snapshot
  uint64_t now_ms = 0;
  uint64_t sequence = 0;
  bool has_unique_indexes = false;
  bool has_committed = false;
  bool has_changed = false;  // a watched or read key; `error` may name it
  bool has_more = false;
  std::vector<StoredRow> rows{};
};

using Respond = std::function<void(Response)>;

// Threads: any.
class Messenger {
 public:
  static constexpr uint64_t kTimeoutNs = 10'000'000'000;

  virtual ~Messenger() = default;
  // Calls `respond` once, within kTimeoutNs, on any thread. It may do so before it returns.
  virtual void call(NodeId node, const Request& request, Respond respond) = 0;
  // The clock of the signals.
  virtual uint64_t now_ns() = 0;
  virtual std::shared_ptr<Signal> new_signal() = 0;
};

}  // namespace ashlar::cluster
