// Sends a leader's entries to one member, as fast as the link takes them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "cluster/group/peer_flow.h"
#include "raft/log_store.h"
#include "raft/message.h"

namespace ashlar::cluster {

// Raft's appends only extend a range of the log. Messages are built when the link has room, so a
// slow member costs no memory, and a repeated probe sends nothing twice. An append without entries
// waits a few milliseconds for one with entries to take its place.
//
// Ownership: lasts for one term, in which the leader's log only grows.
// Threads:   the state machine's.
class AppendStream final : public PeerFlow::Source,
                           public std::enable_shared_from_this<AppendStream> {
 public:
  struct Parts {
    GroupDriver& driver;
    PeerFlow& flow;
    const raft::LogStore& store;
    const raft::GroupLog& log;
    const uint64_t& commit;  // what members may be told
    Envelope envelope;
    // The range was given up. The argument is ok unless the log is unreadable.
    std::function<void(const Status&)> dropped;
  };

  explicit AppendStream(Parts parts) : parts_(std::move(parts)) {}

  // Raft wants to send the `count` entries after `index`.
  void add(uint64_t index, uint64_t count);
  // Tells the member the commit index soon.
  void announce();
  void announce_now() { announce_ns_ = 0; }
  void note_response(const raft::Message& response);
  // Returns when it has to be called again; UINT64_MAX for never.
  uint64_t check_deadline(uint64_t now_ns);
  // UINT64_MAX if there is none.
  uint64_t first_unsent() const { return has_entries() ? next_ : UINT64_MAX; }

 private:
  bool has_entries() const { return next_ <= last_; }
  bool send_next() override;
  const raft::LogEntry* find(uint64_t index) const;
  void load();
  raft::Message begin_message();
  std::string encode(const raft::Message& message) const;
  bool send_entries();
  bool send_part();
  void move_to(uint64_t index);
  bool drop(const Status& reason = {});

  const Parts parts_;
  // An append from here on repeats what is under way.
  uint64_t begun_ = 0;
  uint64_t next_ = 1;
  uint64_t last_ = 0;
  uint64_t announce_ns_ = UINT64_MAX;
  bool must_announce_ = false;
  std::deque<raft::LogEntry> loaded_;  // from next_ on
  bool is_loading_ = false;
  Parcel parcel_;  // of entry next_, if its body has an owner
  std::shared_ptr<void> reservation_;
};

}  // namespace ashlar::cluster
