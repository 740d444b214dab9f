// Flow control for the entries and published messages that one node sends to another.
//
//   kPart   stream, transfer, offset; at offset 0 also size, term and a prefixed head; then data
//   kMark   the bytes sent so far, and the sender's time if the link was idle, or 0
//   kEcho   the payload of a kMark
//
// Numbers are varints.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/group/driver.h"
#include "cluster/group/flow_window.h"
#include "raft/log_entry.h"

namespace ashlar::cluster {

// A payload that travels in parts.
struct Parcel {
  // A group's entries have the stream of its id plus 1.
  static constexpr uint64_t kPublications = 0;

  uint64_t stream = kPublications;
  std::string head{};  // of an entry: the payload of its kRaft packet, without the entry
  raft::LogEntry body{};
  uint64_t transfer = 0;
  std::size_t done_bytes = 0;
};

// [FLOW-2] Sources take turns, a part at a time, so a large entry does not hold up other groups.
//
// Threads: the state machine's.
class PeerFlow {
 public:
  static constexpr std::size_t kPartBytes = FlowWindow::kMaximumPartBytes;

  class Source {
   public:
    virtual ~Source() = default;
    // Sends at most one packet. False if it has none now; it calls schedule() when it has.
    virtual bool send_next() = 0;

   private:
    friend class PeerFlow;
    bool is_scheduled_ = false;
  };

  // `nonce` is random, so that no part is taken for one of an earlier process.
  PeerFlow(GroupDriver* driver, NodeId node, uint64_t nonce);
  ~PeerFlow();

  void schedule(const std::shared_ptr<Source>& source);
  // Queues the data as a kPublish packet, unless the peer is far behind.
  void publish(const raft::LogEntry& publication);
  // Lets the sources send while the window has room.
  void pump();
  void take_echo(std::string_view payload);
  void tick();

  // --- For sources. A result of false means that the packet was dropped. ---
  static bool needs_parts(std::size_t bytes) { return bytes > kPartBytes; }
  bool send(replication::Type type, std::string_view payload);
  bool send_part(Parcel* parcel);
  // One source at a time may have a large entry in memory for this peer, while it keeps the result.
  // After a null result the source is scheduled when its turn comes.
  std::shared_ptr<void> reserve_memory(const std::shared_ptr<Source>& source);

 private:
  class Publications;

  bool has_room();
  void count(std::size_t bytes);
  void send_mark();

  GroupDriver& driver_;
  const NodeId node_;
  const std::shared_ptr<Publications> publications_;
  uint64_t last_transfer_;
  std::deque<std::weak_ptr<Source>> sources_;
  std::weak_ptr<void> reservation_;
  std::deque<std::weak_ptr<Source>> awaiting_memory_;

  FlowWindow window_;
  uint64_t marked_bytes_ = 0;
};

// Joins the parts that one node sends. A parcel that lacks a part is dropped; Raft repeats it.
//
// Threads: the state machine's.
class ParcelAssembler {
 public:
  // Returns the parcel that this kPart packet completes.
  std::optional<Parcel> add(std::string_view payload);
  // Frees the parcels that their sender has given up.
  void tick();

 private:
  struct Unfinished {
    Parcel parcel;
    char* data = nullptr;
    int idle_ticks = 0;
  };

  std::map<uint64_t, Unfinished> streams_;
};

}  // namespace ashlar::cluster
