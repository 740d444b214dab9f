#include "raft/raft_node.h"

#include <algorithm>

#include "base/printable.h"

namespace ashlar::raft {
namespace {

constexpr std::size_t kKeptBufferBytes = std::size_t{256} << 10;

void make_empty(std::string* buffer) {
  buffer->clear();
  if (buffer->capacity() > kKeptBufferBytes) buffer->shrink_to_fit();
}

void append_applied(std::string* out, const Applied& state) {
  append_varint(out, state.index);
  append_varint(out, state.term);
  state.members.append_to(out);
}

RaftNode& node_at(void* context) {
  return *static_cast<RaftNode*>(context);
}

}  // namespace

RaftNode::RaftNode(Parts parts) : parts_(std::move(parts)) {
  const LogRecord& record = parts_.log.record();
  const uint64_t commit = std::max(record.commit, parts_.applied().index);
  handle_ = parts_.bridge.open(
      {record.replica, record.term, record.vote, commit, kElectionTicks, kHeartbeatTicks},
      callbacks());
  if (handle_ == 0) failure_ = Status::corruption("Raft cannot start: " + printable(output_));
}

RaftNode::~RaftNode() {
  if (handle_ != 0) parts_.bridge.close(handle_);
}

ashlar_raft_host RaftNode::callbacks() {
  return {
      .context = this,
      .first_index = [](void* node) { return node_at(node).parts_.log.first_index(); },
      .last_index = [](void* node) { return node_at(node).parts_.log.last_index(); },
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
  std::string buffer;
  for (uint64_t index = from; index < to && (index == from || answer_.size() < most_bytes);
       ++index) {
    const Result<LogEntry> entry = parts_.store.entry(parts_.group, index, &buffer);
    if (!entry.ok()) {
      failure_ = entry.status();
      return {nullptr, 0};
    }
    append_varint(&answer_, entry->term);
    append_varint(&answer_,
                  entry->changes_members ? ASHLAR_RAFT_ENTRY_MEMBERS : ASHLAR_RAFT_ENTRY_DATA);
    append_prefixed(&answer_, entry->data);
  }
  return {answer_.data(), answer_.size()};
}

bool RaftNode::call(int what, uint64_t a, uint64_t b, std::string_view bytes) {
  make_empty(&output_);
  if (!failure_.ok()) return false;
  const int result = parts_.bridge.call(handle_, what, a, b, {bytes.data(), bytes.size()});
  make_empty(&answer_);
  if (result == ASHLAR_RAFT_BROKEN && failure_.ok()) {
    failure_ = Status::corruption("Raft has stopped: " + printable(output_));
  }
  if (!failure_.ok()) output_.clear();
  return result == ASHLAR_RAFT_OK;
}

void RaftNode::step_snapshot(ReplicaId sender, uint64_t sender_term, const Applied& state) {
  std::string bytes;
  append_applied(&bytes, state);
  call(ASHLAR_RAFT_STEP_SNAPSHOT, sender, sender_term, bytes);
}

std::vector<MemberProgress> RaftNode::progress() {
  call(ASHLAR_RAFT_PROGRESS);
  std::vector<MemberProgress> all;
  for (ByteReader in(output_); in.left() > 0 && in.ok();) {
    all.push_back({in.varint(), in.varint(), in.varint() != 0});
  }
  return all;
}

std::optional<Ready> RaftNode::ready() {
  call(ASHLAR_RAFT_READY);
  if (output_.empty()) return std::nullopt;
  ByteReader in(output_);
  Ready ready{in.varint(), in.varint(), in.varint(), in.varint(), in.varint() != 0,
              in.varint(), in.varint(), {},          {},          {}};
  for (uint64_t count = in.varint(); count > 0; --count) {
    ready.entries.push_back(
        {in.varint(), in.varint(), in.varint() == ASHLAR_RAFT_ENTRY_MEMBERS, in.prefixed()});
  }
  for (uint64_t count = in.varint(); count > 0; --count) {
    const ReplicaId to = in.varint();
    const uint64_t kind = in.varint();
    ready.messages.push_back({to, kind == ASHLAR_RAFT_MESSAGE_FROM_LEADER,
                              kind == ASHLAR_RAFT_MESSAGE_SNAPSHOT, in.prefixed()});
  }
  for (uint64_t count = in.varint(); count > 0; --count) {
    const uint64_t index = in.varint();
    ready.reads.emplace_back(index, in.prefixed());
  }
  return ready;
}

std::vector<std::pair<uint64_t, Members>> RaftNode::advance() {
  call(ASHLAR_RAFT_ADVANCE);
  std::vector<std::pair<uint64_t, Members>> changes;
  for (ByteReader in(output_); in.left() > 0 && in.ok();) {
    const uint64_t index = in.varint();
    changes.emplace_back(index, Members::read(&in));
  }
  return changes;
}

}  // namespace ashlar::raft
