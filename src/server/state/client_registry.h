// The connected clients, as other clients and the operator see them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"

namespace ashlar::redis {

struct Command;
struct User;
class Mailbox;

// The options and state of CLIENT TRACKING; 0 while it is off.
using TrackingModes = unsigned;
enum TrackingMode : TrackingModes {
  kIsTracking = 1U << 0,
  kTracksPrefixes = 1U << 1,  // BCAST
  kTracksOptIn = 1U << 2,
  kTracksOptOut = 1U << 3,
  kSkipsOwnWrites = 1U << 4,  // NOLOOP
  kHasBrokenRedirect = 1U << 5,
};

// Threads: any. The plain fields do not change after the client is registered.
struct ClientRecord {
  struct Labels {
    std::string name;
    std::string library_name;
    std::string library_version;
  };

  // The links of replication are listed too.
  enum class Kind : unsigned char { kClient, kReplica, kPrimary };

  // As Redis shows it: -1 without tracking.
  int64_t shown_redirect_id() const {
    return tracking == 0 ? -1 : static_cast<int64_t>(redirect_id);
  }

  uint64_t id = 0;
  Kind kind = Kind::kClient;
  std::string address;  // "host:port", or "path:0" for a Unix socket
  std::string local_address;
  int descriptor = -1;
  bool is_unix = false;
  uint64_t connected_ns = 0;  // see steady_ns()
  // Closes the connection soon, without sending what is still pending.
  std::function<void()> kill;
  Mailbox* home = nullptr;  // of its event loop; null for a link of replication
  // It changes the users of all nodes, and gets the reply before the new rules can close it.
  std::atomic<bool> is_changing_users{false};

  // Copies of the session's state, as of the end of its last command.
  std::atomic<uint64_t> active_ns{0};
  std::atomic<const Command*> last_command{nullptr};
  std::atomic<int> database{0};
  std::atomic<int> protocol{2};
  std::atomic<int64_t> queued_commands{-1};  // -1 outside MULTI
  std::atomic<bool> is_in_transaction{false};
  std::atomic<bool> is_blocked{false};
  std::atomic<bool> is_on_worker{false};
  std::atomic<bool> is_monitor{false};
  std::atomic<TrackingModes> tracking{0};
  std::atomic<uint64_t> redirect_id{0};
  std::atomic<const void*> shard{nullptr};  // that its transaction or its worker uses
  std::atomic<std::size_t> watches{0};
  std::atomic<std::size_t> channels{0};
  std::atomic<std::size_t> patterns{0};
  std::atomic<std::size_t> shard_channels{0};
  std::atomic<std::size_t> input_bytes{0};
  std::atomic<std::size_t> output_bytes{0};
  std::atomic<std::size_t> memory_bytes{0};  // all that counts against the client memory

  mutable Mutex mutex;
  Labels labels ASHLAR_GUARDED_BY(mutex);
  std::shared_ptr<const User> user ASHLAR_GUARDED_BY(mutex);  // null: not logged in
};

// A monotonic clock in nanoseconds.
uint64_t steady_ns();

// Threads: any.
class ClientRegistry {
 public:
  uint64_t new_id() { return ++last_id_; }
  void skip_ids(uint64_t count) { last_id_ += count; }
  void add(std::shared_ptr<ClientRecord> client);
  void remove(uint64_t id);
  // Null if it is gone.
  std::shared_ptr<ClientRecord> find(uint64_t id) const;
  // In the order of their ids.
  std::vector<std::shared_ptr<ClientRecord>> all() const;
  std::size_t size() const;

 private:
  std::atomic<uint64_t> last_id_{0};
  mutable Mutex mutex_;
  std::map<uint64_t, std::shared_ptr<ClientRecord>> clients_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
