// The primary's end of the link to one replica.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "feed/commit_reader.h"
#include "replication/folder_transfer.h"
#include "replication/protocol.h"
#include "replication/versions.h"
#include "server/replica/link_record.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// What a replica says in ASH.SYNC.
struct SyncRequest {
  std::string id;        // see Replication::id()
  net::Address address;  // where it listens
  Position position;     // the epoch is 0 if it has no history
  bool wants_copy = false;
  replication::Versions versions;
  // Who was permitted to ask, as of which Users::version().
  std::shared_ptr<const User> user;
  uint64_t users_version = 0;
};

// kInvalidArgument if a replica with these versions cannot take the database's commits so far.
Status check_replica_versions(const Database& database, const replication::Versions& versions);

struct ReplicaStatus {
  net::Address address;
  bool is_streaming = false;  // otherwise it is being copied to
  replication::Ack ack;
  uint64_t lag_ms = 0;  // the age of the oldest commit that it has not acknowledged
  uint64_t sent_bytes = 0;
  uint64_t total_bytes = 0;
};

// One thread sends, from the WAL's files, and one reads acknowledgements. The writer never waits
// for either.
//
// Threads: any.
class ReplicaSession {
 public:
  struct Hooks {
    // After the status has changed, or the session has ended.
    std::function<void()> changed;
    // The newest commit that a client wants on the replicas' disks, and whether any client waits.
    std::function<SequenceNumber()> wanted_durable;
    std::function<bool()> is_awaited;
  };

  ReplicaSession(ServerState* server, Shard::Lease lease, std::shared_ptr<net::Stream> stream,
                 SyncRequest request, Hooks hooks);
  ~ReplicaSession();

  void start();
  // Nothing more is sent once it returns. The threads end soon.
  void stop();
  bool is_stopping() const { return is_stopping_; }
  bool has_ended() const { return has_ended_; }
  // Makes it send a heartbeat.
  void wake();
  // Sends a Publication after the commits so far. It is dropped if the replica is far behind.
  void forward(const std::shared_ptr<const std::string>& publication);
  const SyncRequest& request() const { return request_; }
  ReplicaStatus status() const;
  // Whether it streams, and has acknowledged this commit.
  bool has_reached(SequenceNumber sequence, bool is_durable) const;

 private:
  struct Forwarded {
    SequenceNumber after = 0;
    std::shared_ptr<const std::string> publication;
  };
  // When a commit was first seen here.
  struct Mark {
    SequenceNumber sequence = 0;
    uint64_t time_ns = 0;
  };

  void run();
  Status serve();
  Result<bool> can_resume();
  Result<SequenceNumber> send_copy();
  Status stream(SequenceNumber after);
  Status send_round(CommitReader* commits);
  Status send_heartbeat(SequenceNumber sent);
  Status send_publications(SequenceNumber last);
  void note_last_commit(SequenceNumber last);
  void read_acks();

  ServerState& server_;
  Engine& engine_;  // valid while lease_ is
  const std::shared_ptr<net::Stream> stream_;
  const SyncRequest request_;
  const Hooks hooks_;
  replication::TransferProgress progress_;

  // The sending thread's.
  replication::ChannelWriter channel_;
  std::optional<LogBacklog::Extension> extension_;

  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_woken_{false};
  std::atomic<bool> has_ended_{false};
  std::atomic<bool> is_streaming_{false};

  mutable Mutex mutex_;
  Shard::Lease lease_ ASHLAR_GUARDED_BY(mutex_);
  std::optional<replication::Ack> ack_ ASHLAR_GUARDED_BY(mutex_);
  Status ack_failure_ ASHLAR_GUARDED_BY(mutex_);
  std::deque<Mark> marks_ ASHLAR_GUARDED_BY(mutex_);  // of unacknowledged commits
  std::deque<Forwarded> forwarded_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t forwarded_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;

  std::thread thread_;
};

}  // namespace ashlar::redis
