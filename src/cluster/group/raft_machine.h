// All Raft groups of a node, as one deterministic state machine.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/group/contacts.h"
#include "cluster/group/raft_group.h"

namespace ashlar::cluster {

// Its events are the calls below, and the closures that it gives to its GroupDriver. It never waits
// or uses the disk, and its randomness comes from the context's Env.
//
// Threads: one at a time, which the other classes call "the state machine's".
class RaftMachine {
 public:
  // None may wait.
  struct Hooks {
    // A leader or a candidate has sent to a replica that is not here.
    std::function<void(const Envelope&)> replica_is_missing;
    std::function<void()> tick;
  };

  RaftMachine(const GroupContext& context, const raft::BridgeLibrary& bridge, GroupDriver* driver,
              Hooks hooks);

  // --- Events ---
  // False if the packet is of no type that it takes. A malformed one is ignored.
  bool receive(NodeId from, const replication::Packet& packet);
  void take_report(NodeId from, NodeReport report);
  // Every kTickNs. Missed ticks must not be made up for, so that a pause starts no election.
  void tick();
  void add(RaftGroup::Opened opened);
  // Stops the group. `removed` is called once none of its jobs or log writes is left.
  void remove(GroupId group, std::function<void()> removed);
  // The group, for one of its events. Null unless its replica here has this id.
  RaftGroup* find(GroupId group, ReplicaId replica);
  // Sends the data, a replication::Publication, to all other nodes.
  void publish(const raft::LogEntry& publication);
  void report_soon() { is_report_due_ = true; }
  // Hands over every group that it leads, for a node that is about to stop.
  void resign();
  // Ends whatever waits for a group.
  void stop();
  // Stops, and lets go of the replicas. No job or event may follow.
  void close();

  // --- After any number of events, in this order ---
  // Returns when it has to be called again; UINT64_MAX for after the next event.
  uint64_t advance();
  // A driver may put this off while more events are at hand, so that they share a sync.
  void write_log() { log_queue_.start(); }
  bool can_write_log() const { return log_queue_.can_start(); }

 private:
  struct Running {
    std::unique_ptr<RaftGroup> group;
    bool is_touched = false;
    uint64_t deadline_ns = UINT64_MAX;
    std::function<void()> removed;
  };
  struct PeerState {
    PeerState(GroupDriver* driver, NodeId node, uint64_t nonce) : flow(driver, node, nonce) {}

    PeerFlow flow;
    ParcelAssembler assembler;
    std::string mark;  // that is not echoed yet
  };

  PeerState& peer(NodeId node);
  std::vector<NodeId> other_nodes() const;
  void touch(GroupId group);
  void step(NodeId from, std::string_view payload, const raft::LogEntry* entry);
  void take_part(NodeId from, std::string_view payload);
  void note_written();
  void advance_group(GroupId group, uint64_t now_ns);
  void serve_peers();
  void judge_node();
  void send_report();

  const GroupContext& context_;
  const raft::BridgeLibrary& bridge_;
  GroupDriver& driver_;
  const Hooks hooks_;
  const uint64_t boot_;
  LogQueue log_queue_;
  Contacts contacts_;
  std::map<NodeId, PeerState> peers_;
  std::map<GroupId, Running> groups_;
  std::vector<GroupId> touched_;

  Fitness fitness_ = Fitness::kFit;
  std::string log_problem_;
  bool has_slow_disk_ = false;
  bool is_resigning_ = false;
  bool is_stopped_ = false;
  bool is_report_due_ = false;
  uint64_t ticks_ = 0;
};

}  // namespace ashlar::cluster
