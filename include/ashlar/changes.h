// The change feed: every commit's sets and deletions, in order.
//
//   auto feed = db->changes({.prefix = "user:", .after = saved_token}).value();
//   while (true) {
//     ashlar::ChangeSet commit = feed.next().value();   // waits
//     for (const ashlar::Change& change : commit.changes) …
//     saved_token = commit.token;
//   }
//
// To build a copy, take a snapshot, open a feed with it, read the snapshot, and then the feed. No
// commit is missed or repeated.
//
// A commit that exceeds a server's reply limit arrives in parts; see ChangeSet::has_more. So does
// one that exceeds the memory budget, if it has a string that the server has edited in place.
//
// The feed reads the WAL, so a reader may fall behind by Options::log_retention bytes. It never
// slows a writer. Expiry is no change: a set carries its deadline. A database that is open
// read-only follows the process that writes to the folder.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/result.h"

#pragma GCC visibility push(default)
namespace ashlar {

class Database;
class Snapshot;  // see ashlar/snapshot.h

struct ChangeOptions {
  // Only changes of keys that begin with it. Commits without any are left out.
  std::string prefix{};
  // A token of ChangeSet or ChangeFeed. It stays valid across restarts, and on replicas.
  std::string after{};
  // Instead of a token: the commits that this snapshot does not see. With neither: from now on.
  const Snapshot* snapshot = nullptr;
};

struct Change {
  enum class Kind : unsigned char {
    kSet,
    kDelete,       // the key may have been absent before
    kDeleteRange,  // all keys in [key, value), within the prefix; an empty `value`: no end
    kCollection,   // the server has written a hash, list, set, sorted set or stream; no `value`
    kPiece,        // of a set whose value is too large to deliver whole; the pieces come in order
  };

  Kind kind = Kind::kSet;
  std::string key;
  std::string value;
  uint64_t expires_at_ms = 0;  // since 1970; 0: never
  // For kPiece: `value` has the bytes from `offset` on, of a value of `size` bytes.
  uint64_t offset = 0;
  uint64_t size = 0;

  friend bool operator==(const Change&, const Change&) = default;
};

// One commit, or a part of one. Applying its changes in order gives its effect.
struct ChangeSet {
  uint64_t sequence = 0;
  uint64_t timestamp_us = 0;  // since 1970
  std::string token;          // resumes after these changes
  std::vector<Change> changes;
  bool has_more = false;  // the next ChangeSet continues this commit
};

// Ownership: it keeps the database open.
// Threads:   one at a time, except for interrupt().
class ChangeFeed {
 public:
  class ASHLAR_HIDDEN State;  // opaque

  explicit ChangeFeed(std::unique_ptr<State> state);
  ChangeFeed(ChangeFeed&&) noexcept;
  ChangeFeed& operator=(ChangeFeed&&) noexcept;
  ~ChangeFeed();

  // Waits for the next commit.
  //   kNotFound  the feed is too far behind; start again from a snapshot.
  //   kAborted   interrupt() was called.
  Result<ChangeSet> next();
  // The same, but nullopt after `timeout`.
  Result<std::optional<ChangeSet>> next(std::chrono::milliseconds timeout);
  // Resumes after all that next() has returned or passed over.
  std::string token() const;
  // Ends the present and all later calls of next().
  void interrupt();

 private:
  friend class Database;

  std::unique_ptr<State> state_;
};

}  // namespace ashlar
#pragma GCC visibility pop
