#include "cluster/group/raft_machine.h"

#include <algorithm>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr uint64_t kTicksPerReport = 4;
// An idle node notices a hung disk, and a slow disk's recovery, only by writing.
constexpr uint64_t kTicksPerDiskProbe = 15;
// Senders are slowed down above the first backlog. Above the second their entries are dropped.
constexpr uint64_t kThrottledLogBacklog = uint64_t{8} << 20;
constexpr uint64_t kMaximumLogBacklog = uint64_t{80} << 20;
constexpr std::string_view kSlowDisk = "its disk is slow";

// Handing over helps only while most disks are fast. Nodes with lower ids go first.
bool may_plead_slow_disk(const Topology& topology, NodeId self) {
  std::size_t alive = 0;
  std::size_t slow = 1;
  for (const auto& [id, node] : topology.nodes) {
    if (node.is_alive) ++alive;
    if (node.is_alive && id < self && node.report.problem.ends_with(kSlowDisk)) ++slow;
  }
  return 2 * slow < alive;
}

}  // namespace

RaftMachine::RaftMachine(const GroupContext& context, const raft::BridgeLibrary& bridge,
                         GroupDriver* driver, Hooks hooks)
    : context_(context),
      bridge_(bridge),
      driver_(*driver),
      hooks_(std::move(hooks)),
      boot_(context.env.random() | 1),
      log_queue_(context, driver, [this] { note_written(); }) {}

RaftMachine::PeerState& RaftMachine::peer(NodeId node) {
  if (const auto known = peers_.find(node); known != peers_.end()) return known->second;
  return peers_.try_emplace(node, &driver_, node, context_.env.random()).first->second;
}

std::vector<NodeId> RaftMachine::other_nodes() const {
  std::vector<NodeId> others;
  const auto topology = context_.directory.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (id != context_.identity.node && node.entry.state != NodeState::kRemoved)
      others.push_back(id);
  }
  return others;
}

void RaftMachine::touch(GroupId group) {
  if (!std::exchange(groups_.at(group).is_touched, true)) touched_.push_back(group);
}

RaftGroup* RaftMachine::find(GroupId group, ReplicaId replica) {
  const auto found = groups_.find(group);
  if (found == groups_.end() || found->second.group->replica().id != replica) return nullptr;
  touch(group);
  return found->second.group.get();
}

void RaftMachine::add(RaftGroup::Opened opened) {
  if (is_stopped_) return;
  const GroupId group = opened.replica->group;
  Running& running = groups_[group];
  running.group = std::make_unique<RaftGroup>(
      RaftGroup::Parts{context_, bridge_, driver_, log_queue_, fitness_,
                       [this](NodeId node) -> PeerFlow& { return peer(node).flow; },
                       [this, group] { touch(group); }},
      std::move(opened));
  touch(group);
  report_soon();
}

void RaftMachine::remove(GroupId group, std::function<void()> removed) {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return removed();
  found->second.group->stop();
  found->second.removed = std::move(removed);
  touch(group);
}

void RaftMachine::resign() {
  is_resigning_ = true;
  judge_node();
  for (const auto& [id, running] : groups_) {
    running.group->hand_over();
    touch(id);
  }
}

void RaftMachine::stop() {
  if (std::exchange(is_stopped_, true)) return;
  for (const auto& [id, running] : groups_) running.group->stop();
}

void RaftMachine::close() {
  stop();
  groups_.clear();
}

void RaftMachine::publish(const raft::LogEntry& publication) {
  for (const NodeId node : other_nodes()) peer(node).flow.publish(publication);
}

bool RaftMachine::receive(NodeId from, const replication::Packet& packet) {
  using replication::Type;
  switch (packet.type) {
    case Type::kRaft:
      step(from, packet.payload, nullptr);
      return true;
    case Type::kPart:
      take_part(from, packet.payload);
      return true;
    case Type::kMark:
      peer(from).mark = packet.payload;
      return true;
    case Type::kEcho:
      peer(from).flow.take_echo(packet.payload);
      return true;
    case Type::kContacts:
      contacts_.take(from, packet.payload);
      return true;
    case Type::kPublish:
      driver_.deliver_publication(packet.payload);
      return true;
    default:
      return false;
  }
}

void RaftMachine::take_report(NodeId from, NodeReport report) {
  context_.clock.note_report(from, report.now_ms);
  context_.directory.take_report(from, std::move(report));
}

void RaftMachine::take_part(NodeId from, std::string_view payload) {
  const std::optional<Parcel> parcel = peer(from).assembler.add(payload);
  if (!parcel) return;
  parcel->stream == Parcel::kPublications ? driver_.deliver_publication(parcel->body.data)
                                          : step(from, parcel->head, &parcel->body);
}

// `entry` is the message's only one, if that came in parts.
void RaftMachine::step(NodeId from, std::string_view payload, const raft::LogEntry* entry) {
  ByteReader in(payload);
  const Envelope envelope = Envelope::read(&in);
  std::optional<raft::Message> message = raft::Message::decode(in.bytes(in.left()));
  if (!in.ok() || !message || message->from != envelope.from || message->to != envelope.to ||
      node_of(envelope.from) != from || node_of(envelope.to) != context_.identity.node) {
    return;
  }
  if (entry != nullptr) {
    message->entries = {*entry};
    message->entries[0].index = message->index + 1;
  }
  if (message->type == raft::MessageType::kAppend &&
      (fitness_ == Fitness::kDown || log_queue_.unwritten_bytes() > kMaximumLogBacklog)) {
    return;
  }
  RaftGroup* const group = find(envelope.group, envelope.to);
  group != nullptr ? group->step(*message) : hooks_.replica_is_missing(envelope);
}

void RaftMachine::tick() {
  context_.directory.check_silence();
  const auto topology = context_.directory.topology();
  context_.clock.update(*topology);
  log_queue_.tick();
  if (contacts_.tick(*topology, context_.identity.node) && !contacts_.problem().empty()) {
    context_.server.log(LogLevel::kWarning, "a link is cut; this node hands its shards over",
                        {{"reason", contacts_.problem()}});
  }
  judge_node();
  for (auto& [node, state] : peers_) {
    state.flow.tick();
    state.assembler.tick();
  }
  const bool probes = (++ticks_ % kTicksPerDiskProbe == 0 || log_queue_.health().is_in_doubt()) &&
                      log_queue_.is_idle() && !context_.space.is_full();
  for (const auto& [id, running] : groups_) {
    running.group->tick();
    if (probes && log_queue_.batch()->empty()) running.group->probe_disk();
    touch(id);
  }
  if (ticks_ % kTicksPerReport == 0 || !context_.clock.is_known()) report_soon();
  hooks_.tick();
}

void RaftMachine::judge_node() {
  if (std::string problem = log_queue_.problem(); problem != log_problem_) {
    log_problem_ = std::move(problem);
    if (log_problem_.empty()) {
      context_.server.log(LogLevel::kInfo, "the Raft log works again", {});
    } else {
      context_.server.log(LogLevel::kError,
                          "the Raft log cannot be written; this node leads nothing",
                          {{"status", log_problem_}});
    }
  }
  const bool is_slow = log_queue_.health().is_slow() &&
                       may_plead_slow_disk(*context_.directory.topology(), context_.identity.node);
  if (std::exchange(has_slow_disk_, is_slow) != is_slow) {
    context_.server.log(is_slow ? LogLevel::kWarning : LogLevel::kInfo,
                        is_slow ? "the disk is slow; this node hands its shards over"
                                : "the disk no longer keeps this node from leading",
                        {});
  }
  Fitness fitness = Fitness::kFit;
  if (is_slow || context_.clock.is_off() || context_.space.is_full() ||
      !contacts_.problem().empty())
    fitness = Fitness::kReluctant;
  if (is_resigning_) fitness = Fitness::kUnfit;
  if (!log_problem_.empty()) fitness = Fitness::kDown;
  if (std::exchange(fitness_, fitness) != fitness) report_soon();
}

void RaftMachine::note_written() {
  for (const auto& [id, running] : groups_) {
    if (running.group->awaits_log()) touch(id);
  }
}

uint64_t RaftMachine::advance() {
  const uint64_t now_ns = driver_.now_ns();
  for (const auto& [id, running] : groups_) {
    if (running.deadline_ns <= now_ns) touch(id);
  }
  do {
    for (const GroupId group : std::exchange(touched_, {})) advance_group(group, now_ns);
    serve_peers();
  } while (!touched_.empty());
  if (std::exchange(is_report_due_, false)) send_report();
  uint64_t deadline_ns = UINT64_MAX;
  for (const auto& [id, running] : groups_)
    deadline_ns = std::min(deadline_ns, running.deadline_ns);
  return deadline_ns;
}

void RaftMachine::advance_group(GroupId group, uint64_t now_ns) {
  Running& running = groups_.at(group);
  running.is_touched = false;
  running.deadline_ns = running.group->advance(now_ns);
  if (!running.removed || !running.group->is_idle()) return;
  groups_.extract(group).mapped().removed();
  report_soon();
}

void RaftMachine::serve_peers() {
  const bool has_room =
      log_queue_.unwritten_bytes() <= kThrottledLogBacklog || fitness_ == Fitness::kDown;
  for (auto& [node, state] : peers_) {
    if (has_room && !state.mark.empty())
      driver_.send(node, replication::Type::kEcho, {std::exchange(state.mark, {})});
    state.flow.pump();
  }
}

void RaftMachine::send_report() {
  NodeReport report;
  report.boot = boot_;
  report.client_port = context_.server.settings.port.value_or(0);
  report.now_ms = context_.env.wall_clock_us() / 1000;
  report.problem = context_.space.is_full() ? context_.space.problem() : log_problem_;
  if (report.problem.empty() && is_resigning_) report.problem = "it is stopping";
  for (const auto& [id, running] : groups_) {
    report.replicas.push_back(running.group->report());
    const Status problem = running.group->problem();
    if (report.problem.empty() && !problem.ok())
      report.problem = folder_name_of(id) + ": " + problem.to_string();
  }
  report.decline_leadership(contacts_.problem());
  report.decline_leadership(context_.clock.problem());
  if (has_slow_disk_) report.decline_leadership(kSlowDisk);
  const std::string payload = report.encode();
  const auto topology = context_.directory.topology();
  const std::string contacts = contacts_.encode_own(*topology, context_.identity.node);
  for (const NodeId node : other_nodes()) {
    driver_.send(node, replication::Type::kReport, {payload});
    driver_.send(node, replication::Type::kContacts, {contacts});
  }
  context_.directory.take_report(context_.identity.node, std::move(report));
}

}  // namespace ashlar::cluster
