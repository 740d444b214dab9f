#include "raft/raft_node.h"

#include <algorithm>

#include "base/check.h"
#include "base/printable.h"

namespace ashlar::raft {
namespace {

void append_applied(std::string* out, const Applied& state) {
  append_varint(out, state.index);
  append_varint(out, state.term);
  state.members.append_to(out);
}

void append_bridge_entry(std::string* out, const LogEntry& entry) {
  append_varint(out, entry.term);
  append_varint(out, entry.changes_members ? ASHLAR_RAFT_ENTRY_MEMBERS : ASHLAR_RAFT_ENTRY_DATA);
  append_prefixed(out, entry.changes_members ? entry.data : std::string_view());
}

Ready read_ready(std::string_view bytes) {
  ByteReader in(bytes);
  Ready ready{in.varint(), in.varint(), in.varint(), in.varint(), in.varint() != 0, in.varint()};
  ready.entries.resize(in.varint());
  for (LogEntry& entry : ready.entries) {
    entry = {in.varint(), in.varint(), in.varint() == ASHLAR_RAFT_ENTRY_MEMBERS, in.prefixed()};
    if (entry.changes_members) entry = entry.owned();
  }
  ready.messages.resize(in.varint());
  for (OutgoingMessage& outgoing : ready.messages) {
    outgoing = {
        {static_cast<MessageType>(in.varint()), in.varint(), in.varint(), in.varint(), in.varint(),
         in.varint(), in.varint(), in.varint() != 0, in.varint(), std::string(in.prefixed())},
        in.varint()};
  }
  ready.reads.resize(in.varint());
  for (auto& read : ready.reads) read = {in.varint(), std::string(in.prefixed())};
  ready.member_changes.resize(in.varint());
  for (auto& change : ready.member_changes) change = {in.varint(), Members::read(&in)};
  ready.has_more = in.varint() != 0;
  return ready;
}

ashlar_raft_log ends_of(const GroupLog& log) {
  return {log.first_index(), log.last_index(), log.term_of(log.last_index())};
}

RaftNode& node_at(void* context) {
  return *static_cast<RaftNode*>(context);
}

}  // namespace

RaftNode::RaftNode(Parts parts) : parts_(std::move(parts)) {
  const LogRecord& record = parts_.log.record();
  const uint64_t commit = std::max(record.commit, parts_.applied().index);
  handle_ = parts_.bridge.open({record.replica, record.term, record.vote, commit, kElectionTicks,
                                kHeartbeatTicks, ends_of(parts_.log)},
                               callbacks());
  if (handle_ == 0) failure_ = Status::corruption("Raft cannot start: " + printable(output_));
}

RaftNode::~RaftNode() {
  if (handle_ != 0) parts_.bridge.close(handle_);
}

ashlar_raft_host RaftNode::callbacks() {
  return {
      .context = this,
      .term = [](void* node, uint64_t index) { return node_at(node).parts_.log.term_of(index); },
      .entries =
          [](void* node, uint64_t from, uint64_t to, uint64_t most_bytes) {
            return node_at(node).read_entries(from, to, most_bytes);
          },
      .applied =
          [](void* node) noexcept {
            std::string& answer = node_at(node).answer_;
            answer.clear();
            append_applied(&answer, node_at(node).parts_.applied());
            return ashlar_raft_bytes{answer.data(), answer.size()};
          },
      .output =
          [](void* node, ashlar_raft_bytes bytes) noexcept {
            node_at(node).output_.assign(bytes.data, bytes.size);
          },
  };
}

ashlar_raft_bytes RaftNode::read_entries(uint64_t from, uint64_t to, uint64_t most_bytes) noexcept {
  answer_.clear();
  const GroupLog& log = parts_.log;
  for (uint64_t index = from, bytes = 0; index < to && bytes <= most_bytes;
       bytes += log.weight_of(index++)) {
    LogEntry entry{index, log.term_of(index), log.member_changes().contains(index)};
    if (entry.changes_members) entry.data = log.member_changes().find(index)->second;
    append_bridge_entry(&answer_, entry);
  }
  return {answer_.data(), answer_.size()};
}

void RaftNode::call(int what, uint64_t a, uint64_t b, std::string_view bytes) {
  output_.clear();
  if (!failure_.ok()) return;
  if (parts_.bridge.call(handle_, ends_of(parts_.log), what, a, b, {bytes.data(), bytes.size()}) ==
      ASHLAR_RAFT_BROKEN) {
    failure_ = Status::corruption("Raft has stopped: " + printable(std::exchange(output_, {})));
  }
}

RaftNode::Output RaftNode::input(int what, uint64_t a, uint64_t b, std::string_view bytes) {
  call(what, a, b, bytes);
  return output_.empty() ? Output() : read_ready(output_);
}

RaftNode::Output RaftNode::step(const Message& message) {
  stepped_.clear();
  for (const uint64_t number : {static_cast<uint64_t>(message.type), message.to, message.from,
                                message.term, message.log_term, message.index, message.commit,
                                uint64_t{message.rejects}, message.reject_hint}) {
    append_varint(&stepped_, number);
  }
  append_prefixed(&stepped_, message.context);
  for (const LogEntry& entry : message.entries) append_bridge_entry(&stepped_, entry);
  Output ready = input(ASHLAR_RAFT_STEP, 0, 0, stepped_);
  if (ready && message.type == MessageType::kAppend) {
    for (LogEntry& entry : ready->entries)
      entry = message.entries.at(entry.index - message.index - 1).owned();
  }
  return ready;
}

RaftNode::Output RaftNode::step_snapshot(ReplicaId sender, uint64_t sender_term,
                                         const Applied& state) {
  std::string bytes;
  append_applied(&bytes, state);
  return input(ASHLAR_RAFT_STEP_SNAPSHOT, sender, sender_term, bytes);
}

RaftNode::Output RaftNode::propose(const LogEntry& entry) {
  Output ready = input(ASHLAR_RAFT_PROPOSE);
  if (ready) {
    ASHLAR_CHECK(ready->entries.size() == 1 && ready->term == entry.term);
    ready->entries[0].data = entry.data;
    ready->entries[0].owner = entry.owner;
  }
  return ready;
}

std::vector<MemberProgress> RaftNode::progress() {
  call(ASHLAR_RAFT_PROGRESS);
  std::vector<MemberProgress> all;
  for (ByteReader in(output_); in.left() > 0 && in.ok();) {
    all.push_back({in.varint(), in.varint(), in.varint() != 0});
  }
  return all;
}

}  // namespace ashlar::raft
