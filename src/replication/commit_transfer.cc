#include "replication/commit_transfer.h"

#include "api/database_internals.h"
#include "base/key_space.h"
#include "base/try.h"

namespace ashlar::replication {
namespace {

bool has_value_pointers(std::string_view operations) {
  Operation operation;
  std::size_t used = 0;
  for (; !operations.empty(); operations.remove_prefix(used)) {
    if (!decode_operation_into(&operation, operations, &used, false).ok()) return false;
    if (operation.value_is_pointer) return true;
  }
  return false;
}

bool is_range(std::string_view from, std::string_view to) {
  constexpr std::size_t kLongestBound = kMaximumStoredKeyBytes + 1;
  return from.size() <= kLongestBound && to.size() <= kLongestBound && (to.empty() || from <= to);
}

}  // namespace

Status send_commit(const CommitReader& commits, const LogFrame& frame, ChannelWriter* channel) {
  char sequence[sizeof(SequenceNumber)];
  store(sequence, frame.sequence);
  ASHLAR_TRY(channel->add(Type::kCommit, {{sequence, sizeof(sequence)}, frame.operations}));
  return for_each_operation(frame.operations, [&](const Operation& operation) -> Status {
    if (!operation.value_is_pointer) return {};
    std::string value;
    ASHLAR_TRY(commits.read_huge_value(operation, &value));
    for (std::size_t at = 0; at < value.size(); at += kChunkBytes) {
      ASHLAR_TRY(channel->add(Type::kChunk, {std::string_view(value).substr(at, kChunkBytes)}));
    }
    return {};
  });
}

CommitCopy::CommitCopy(Database& database)
    : database_(database), engine_(DatabaseInternals::engine(database)), commit_(engine_, 0) {
  commit().mark_as_copy(engine_.env().last_tick_us());
}

Status CommitCopy::receive(std::string_view payload, ChannelReader* channel) {
  if (payload.size() <= sizeof(SequenceNumber)) return malformed("commit");
  sequence_ = load<SequenceNumber>(&payload.front());
  payload.remove_prefix(sizeof(SequenceNumber));
  if (sequence_ == 0) return malformed("commit");
  return add(has_value_pointers(payload) ? std::string_view(kept_.assign(payload)) : payload,
             channel);
}

Status CommitCopy::add(std::string_view operations, ChannelReader* channel) {
  Operation operation;
  std::size_t used = 0;
  for (; !operations.empty(); operations.remove_prefix(used)) {
    ASHLAR_TRY(decode_operation_into(&operation, operations, &used, true));
    timestamp_us_ = operation.timestamp_us;
    commit().mark_as_copy(timestamp_us_);
    if (operation.kind == EntryKind::kDeleteRange) {
      if (!is_range(operation.key, operation.value)) return malformed("range");
      commit().del_range(operation.key, operation.value);
    } else if (!check_stored_key(operation.key).ok()) {
      return malformed("key");
    } else if (operation.kind == EntryKind::kDelete) {
      commit().del(operation.key);
    } else {
      ASHLAR_TRY(add_set(operation, channel));
    }
  }
  return {};
}

Status CommitCopy::add_set(const Operation& set, ChannelReader* channel) {
  ASHLAR_TRY(engine_.require_format_for(set.key, set.value, set.expires_at_ms));
  if (!set.value_is_pointer)
    return engine_.add_set(set.key, set.value, set.expires_at_ms, &commit());
  ValuePointer pointer;
  if (channel == nullptr || !ValuePointer::decode(set.value, &pointer) ||
      pointer.length < kHugeValueBytes || pointer.length > kMaximumValueBytes) {
    return malformed("value pointer");
  }
  // It goes to a file of its own at once, so one value at a time is in memory.
  std::string value;
  ASHLAR_TRY(channel->read_chunks(pointer.length, [&](std::string_view chunk) {
    value.reserve(pointer.length);
    value.append(chunk);
    return Status();
  }));
  return engine_.add_set(set.key, value, set.expires_at_ms, &commit());
}

Status CommitCopy::write() {
  return DatabaseInternals::indexes(database_).write_copy(&commit(), sequence_);
}

}  // namespace ashlar::replication
