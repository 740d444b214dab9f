// CLIENT TRACKING: which clients may have cached which keys, and the messages that invalidate them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "server/run/client.h"
#include "server/run/mailbox.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

struct TrackingOptions {
  TrackingModes modes = 0;
  uint64_t redirect_id = 0;  // 0: none
  std::set<std::string, std::less<>> prefixes;
};

// When the keys of one shard last changed, by their hashes. Tracking's lock guards it.
struct ChangeStamps {
  struct Stamp {
    uint64_t sequence = 0;
    uint64_t deadline_ms = 0;
  };

  std::vector<Stamp> by_hash;
  // Of changes that count for every key: flushes, and those made while no client tracked.
  std::atomic<uint64_t> sequence{0};
  uint64_t deadline_ms = 0;
};

// As in Redis, a key is known by its name alone, whatever its database.
//
// [TRACK-1] A read is recorded after it has run at its snapshot. A change that the snapshot misses
//           either finds that record, or has left a stamp, for which the key is invalidated at
//           once.
// [TRACK-2] An invalidation follows the replies that the connection had when it arrived.
// [TRACK-3] A gateway records a read while the key is locked, and learns of changes from its node's
//           replica. Without that lock or that replica, the key is invalidated at once.
// [TRACK-4] That replica may apply a write before or after the gateway answers it. The first of the
//           two invalidates the key, and the other does nothing. If the replica's next change of
//           the key is an older one, the write's own still follows.
//
// Threads: any.
class Tracking final : public ReadTracker {
 public:
  struct Change {
    std::string_view name;
    uint64_t writer_id = 0;  // of the client that alone has changed the key; 0: unknown
  };
  struct Totals {
    std::size_t clients = 0;
    std::size_t keys = 0;
    std::size_t items = 0;  // pairs of a key and a client
    std::size_t prefixes = 0;
  };

  explicit Tracking(ServerState* server) : server_(*server) {}

  bool has_clients() const { return has_clients_; }
  Totals totals() const;

  // The callers of these three hold the client. enable() adds to the prefixes that it has.
  void enable(Client& client, const TrackingOptions& options);
  void disable(Client& client);
  TrackingOptions options_of(const Client& client) const;

  void note_read(const Call& call) override;
  // After a commit has become visible, or keys have expired.
  void note_changes(std::span<const Change> changes, ChangeStamps::Stamp stamp,
                    ChangeStamps* stamps);
  // Invalidates all keys. `is_new_database`: sequences and times begin anew.
  void note_flush(uint64_t sequence, bool is_new_database, ChangeStamps* stamps);
  // Whether a client without BCAST may have cached the key.
  bool has_readers(std::string_view name) const;
  // [TRACK-4] For a gateway that has locked these keys, before a commit that no later write of them
  // shares. finish_write() must follow with the returned number.
  uint64_t expect_write(std::span<const Change> changes);
  // `is_certain`: the write has committed. Otherwise it may have.
  void finish_write(std::span<const Change> changes, uint64_t number, bool is_certain);
  void invalidate_all();
  // Invalidates keys until the table is within its limits.
  void enforce_limits();

 private:
  struct Tracker {
    std::shared_ptr<ClientRecord> record;
    TrackingOptions options;
  };
  struct NameHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  // The ids of each key's readers, in ascending order. Those of closed connections stay.
  using Table = std::unordered_map<std::string, std::vector<uint64_t>, NameHash, std::equal_to<>>;
  using Names = std::span<const std::string_view>;

  struct ExpectedWrite {
    uint64_t number = 0;
    uint64_t writer_id = 0;
    bool is_announced = false;
  };

  std::vector<Change> match_expected(std::span<const Change> changes) ASHLAR_REQUIRES(mutex_);
  void announce(std::span<const Change> changes) ASHLAR_REQUIRES(mutex_);
  void note_gateway_read(const Call& call);
  void remember(std::string_view name, uint64_t client_id) ASHLAR_REQUIRES(mutex_);
  void invalidate(const Change& change) ASHLAR_REQUIRES(mutex_);
  void broadcast(std::span<const Change> changes) ASHLAR_REQUIRES(mutex_);
  void evict() ASHLAR_REQUIRES(mutex_);
  void clear_table() ASHLAR_REQUIRES(mutex_);
  // Without names it invalidates all keys.
  void send(const Tracker& tracker, Names names) const;

  ServerState& server_;
  std::atomic<bool> has_clients_{false};

  mutable Mutex mutex_;
  std::unordered_map<uint64_t, Tracker> trackers_ ASHLAR_GUARDED_BY(mutex_);
  Table table_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t item_count_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::size_t name_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::size_t evicted_bucket_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::multimap<std::string, ExpectedWrite, std::less<>> expected_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t last_write_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t forgotten_write_ ASHLAR_GUARDED_BY(mutex_) = 0;  // those up to it are not in expected_
  // For BCAST: the clients of each prefix, by the prefix's length.
  std::map<std::size_t, std::map<std::string, std::set<uint64_t>, std::less<>>> prefixes_
      ASHLAR_GUARDED_BY(mutex_);
};

// Whether the client expects invalidations for the keys that its next command reads.
bool may_cache_reply(const Client& client);

// What a connection sends for a notice of tracking; empty if its protocol has no such message.
std::string tracking_frame(const Notice& notice, const Client& client);

// Also creates ServerState::tracking.
void add_tracking_commands(ServerState* state);

}  // namespace ashlar::redis
