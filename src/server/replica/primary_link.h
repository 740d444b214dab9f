// A replica's end of the link to its primary.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "base/mutex.h"
#include "care/replica_progress.h"
#include "replication/folder_transfer.h"
#include "server/replica/acknowledger.h"
#include "server/replica/replica_set.h"
#include "server/run/pubsub.h"

namespace ashlar::redis {

struct LinkStatus {
  enum class Phase : unsigned char { kConnecting, kCopying, kVerifying, kStreaming };

  net::Address primary;
  Phase phase = Phase::kConnecting;
  std::string error;              // why the last attempt ended; empty while it streams
  bool has_refused_copy = false;  // in the last attempt, because the primary lacks commits
  uint64_t down_since_ns = 0;
  uint64_t last_input_ns = 0;  // 0: none yet
  uint64_t copied_bytes = 0;
  uint64_t total_bytes = 0;
  SequenceNumber primary_last = 0;
  uint64_t applied_ms = 0;     // the primary's time of the last applied commit
  int64_t clock_ahead_ms = 0;  // of the wall clock here
};

// Its thread connects, copies if it must, applies commits, and starts again after any error.
//
// A copy replaces commits that the primary lacks only if the operator has chosen that primary, and
// it has not streamed since. Otherwise it has lost them, and the data here may be their last copy.
// The file .followed keeps that state across restarts.
//
// Threads: any.
class PrimaryLink {
 public:
  struct Parts {
    ServerState& server;
    ReplicaSet& replicas;
    PubSub& pubsub;
    std::string own_id;
  };
  // For FAILOVER: the other server is first asked to become the primary.
  enum class Takeover : unsigned char { kNone, kAsked, kForced, kDone, kRefused };

  // `is_chosen`: the operator has just asked for this primary.
  PrimaryLink(Parts parts, net::Address primary, Takeover takeover, bool is_chosen);
  // Waits for the commit that is being applied.
  ~PrimaryLink() { stop(); }
  void stop();

  LinkStatus status() const;
  // Tells the primary which keyspace events this server and its replicas publish.
  void ask_for_events();
  // A change wakes the replica set's waiters. After kRefused the link does nothing more.
  Takeover takeover() const { return takeover_; }
  // Not ok if the shard could not be opened again after a copy; the server is stopping then.
  Status failure() const;

 private:
  void work();
  Status attempt();
  Result<std::shared_ptr<net::Stream>> connect();
  Status ask_for_takeover(const std::shared_ptr<net::Stream>& stream, const Position& position);
  Status shake_hands(const std::shared_ptr<net::Stream>& stream);
  Status follow(replication::ChannelReader* channel, Acknowledger* acks);
  Status take_copy(replication::ChannelReader* channel, bool keeps_old);
  Status start_streaming(std::string_view encoded_history);
  Status apply(std::string_view payload, replication::ChannelReader* channel);
  Status check_time(uint64_t primary_ms);
  void note_heartbeat(const replication::Heartbeat& heartbeat);
  void record_progress(uint64_t time_us);
  void record_followed(const std::string& address);
  bool is_new_primary() const { return followed_ && *followed_ != primary_.to_string(); }
  void set_event_acks(Acknowledger* acks);
  void set_phase(LinkStatus::Phase phase);
  void log(LogLevel level, std::string_view event, LogField field) const;
  net::Stream::Timeout timeout() const;

  const Parts parts_;
  Shard& shard_;
  const net::Address primary_;
  std::atomic<Takeover> takeover_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<uint64_t> last_input_ns_{0};
  std::atomic<uint64_t> applied_ms_{0};
  replication::TransferProgress progress_;

  // The thread's.
  std::optional<std::string> followed_;  // the content of the file, if there is one
  bool has_refused_copy_ = false;
  bool wants_copy_ = false;
  bool may_have_asked_ = false;  // for the takeover
  bool has_wrong_clock_ = false;
  uint64_t recorded_ms_ = 0;  // see replication::recorded_time_ms()
  ReplicaProgress known_;     // as it was last recorded
  bool is_up_ = false;        // these two since the stream's last beginning
  bool has_applied_ = false;

  mutable Mutex mutex_;
  std::condition_variable stop_requested_;
  std::shared_ptr<net::Stream> stream_ ASHLAR_GUARDED_BY(mutex_);
  Acknowledger* event_acks_ ASHLAR_GUARDED_BY(mutex_) = nullptr;  // while events are offered
  LinkStatus status_ ASHLAR_GUARDED_BY(mutex_);
  Status failure_ ASHLAR_GUARDED_BY(mutex_);

  std::thread thread_;
};

}  // namespace ashlar::redis
