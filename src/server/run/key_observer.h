// Follows the changes of one shard's keys, for tracking clients and for `expired` events.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/write/commit.h"
#include "server/run/expiry_watch.h"
#include "server/run/pubsub.h"
#include "server/run/tracking.h"

namespace ashlar::redis {

// A commit reaches it once, after it has become visible: from the writer on a standalone primary,
// and as a copy on a replica and on every node of a cluster.
//
// Threads: the writer, except where a function says otherwise.
class KeyObserver {
 public:
  KeyObserver(ServerState* server, Shard* shard, PubSub* pubsub);
  // Any thread.
  void stop() { watch_.stop(); }
  ExpiryWatch& watch() { return watch_; }
  ChangeStamps& stamps() { return stamps_; }
  // For a cluster, before open(): a shard that was split still has keys of its other half.
  void set_owner_check(std::function<bool(std::string_view name)> owns) { owns_ = std::move(owns); }

  // After the database was opened.
  void open() { watch_.open(); }
  // After it was replaced or has left the node: all cached keys become invalid.
  void invalidate_all();

  // A tracking client has made the writes [first, end) of the open batch.
  void note_writer(const Client& client, std::size_t first, std::size_t end);
  void begin_commit(const TransactionState& batch);
  void end_commit(const TransactionState& batch, const Effects& effects, bool may_be_visible);
  // On the thread that has applied the commit, which was made at `time_ms`.
  void note_copy(const Commit& commit, uint64_t time_ms);
  // On the sweeper's thread, after it has removed expired fields of the hash.
  void note_expired_fields(Key key);

 private:
  struct OwnWrites {
    std::size_t first;
    std::size_t end;
    uint64_t client_id;
  };

  // False if no client tracks, and no stamps are needed for the newest commit.
  bool is_tracked();
  void invalidate(ExpiryWatch::Writes writes);
  void report(ExpiryWatch::Expired expired);
  void report_fields(std::string_view stored, uint64_t time_ms);

  ServerState& server_;
  Shard& shard_;
  PubSub& pubsub_;
  Tracking& tracking_;
  std::function<bool(std::string_view name)> owns_;
  ChangeStamps stamps_;

  // Of the open batch.
  std::vector<OwnWrites> own_writes_;       // of clients with NOLOOP
  std::atomic<uint64_t> batch_time_ms_{0};  // while it commits
  Mutex mutex_;
  // Each stored key that those clients have written, and its only writer or 0.
  std::map<std::string, uint64_t, std::less<>> writer_ids_ ASHLAR_GUARDED_BY(mutex_);

  ExpiryWatch watch_;
};

// Call it after the settings, the replicas' wishes or the tracking clients have changed. Keys that
// lived `age_ms` ago are watched from now on.
void update_key_observers(const ServerState& server, uint64_t age_ms = 0);

}  // namespace ashlar::redis
