#include "raft/message.h"

#include <algorithm>
#include <array>

namespace ashlar::raft {
namespace {

// The field numbers of raft.proto.
enum MessageField : unsigned char {
  kTypeField = 1,
  kToField = 2,
  kFromField = 3,
  kTermField = 4,
  kLogTermField = 5,
  kIndexField = 6,
  kEntryField = 7,
  kCommitField = 8,
  kRejectField = 10,
  kRejectHintField = 11,
  kContextField = 12,
};
enum EntryField : unsigned char {
  kEntryTypeField = 1,
  kEntryTermField = 2,
  kEntryIndexField = 3,
  kEntryDataField = 4,
};

constexpr unsigned kWireTypeBits = 3;
constexpr uint64_t kWireTypeMask = 7;
constexpr uint64_t kWireVarint = 0;
constexpr uint64_t kWireBytes = 2;

using NumberFields = std::array<uint64_t, kContextField + 1>;

// Calls take(field, bytes) for each field of bytes. False if that does, or the input is malformed.
template <typename Take>
bool read_fields(std::string_view bytes, NumberFields* numbers, const Take& take) {
  ByteReader in(bytes);
  while (in.ok() && in.left() > 0) {
    const uint64_t tag = in.varint();
    const uint64_t field = tag >> kWireTypeBits;
    if ((tag & kWireTypeMask) == kWireVarint) {
      const uint64_t number = in.varint();
      if (field < numbers->size()) (*numbers)[field] = number;
    } else if ((tag & kWireTypeMask) != kWireBytes || !take(field, in.prefixed())) {
      return false;
    }
  }
  return in.ok();
}

bool read_entry_fields(std::string_view bytes, LogEntry* entry) {
  NumberFields numbers{};
  const bool is_read = read_fields(bytes, &numbers, [&](uint64_t field, std::string_view value) {
    if (field == kEntryDataField) entry->data = value;
    return true;
  });
  entry->index = numbers[kEntryIndexField];
  entry->term = numbers[kEntryTermField];
  entry->changes_members = numbers[kEntryTypeField] == 1;
  return is_read && numbers[kEntryTypeField] <= 1;
}

bool is_sent_by_members(uint64_t type) {
  using enum MessageType;
  constexpr std::array kTypes{
      kAppend,    kAppendResponse,    kVote,    kVoteResponse,   kTimeoutNow,
      kHeartbeat, kHeartbeatResponse, kPreVote, kPreVoteResponse};
  return std::ranges::any_of(kTypes,
                             [&](MessageType each) { return static_cast<uint64_t>(each) == type; });
}

void append_number_field(std::string* out, uint64_t field, uint64_t number) {
  if (number == 0) return;
  append_varint(out, field << kWireTypeBits | kWireVarint);
  append_varint(out, number);
}

void begin_bytes_field(std::string* out, uint64_t field, std::size_t size) {
  append_varint(out, field << kWireTypeBits | kWireBytes);
  append_varint(out, size);
}

void append_entry_field(std::string* out, const LogEntry& entry) {
  std::string head;
  append_number_field(&head, kEntryTypeField, entry.changes_members ? 1 : 0);
  append_number_field(&head, kEntryTermField, entry.term);
  append_number_field(&head, kEntryIndexField, entry.index);
  begin_bytes_field(&head, kEntryDataField, entry.data.size());
  begin_bytes_field(out, kEntryField, head.size() + entry.data.size());
  out->append(head).append(entry.data);
}

}  // namespace

std::optional<Message> Message::decode(std::string_view bytes) {
  Message message;
  NumberFields numbers{};
  const bool is_read = read_fields(bytes, &numbers, [&](uint64_t field, std::string_view value) {
    if (field == kContextField) message.context = value;
    return field != kEntryField || read_entry_fields(value, &message.entries.emplace_back());
  });
  if (!is_read || !is_sent_by_members(numbers[kTypeField]) || numbers[kTermField] == 0)
    return std::nullopt;
  message.type = static_cast<MessageType>(numbers[kTypeField]);
  message.to = numbers[kToField];
  message.from = numbers[kFromField];
  message.term = numbers[kTermField];
  message.log_term = numbers[kLogTermField];
  message.index = numbers[kIndexField];
  message.commit = numbers[kCommitField];
  message.rejects = numbers[kRejectField] != 0;
  message.reject_hint = numbers[kRejectHintField];
  uint64_t expected = message.index;
  for (const LogEntry& entry : message.entries) {
    if (entry.index != ++expected || message.type != MessageType::kAppend) return std::nullopt;
  }
  return message;
}

void Message::append_to(std::string* out) const {
  append_number_field(out, kTypeField, static_cast<uint64_t>(type));
  append_number_field(out, kToField, to);
  append_number_field(out, kFromField, from);
  append_number_field(out, kTermField, term);
  append_number_field(out, kLogTermField, log_term);
  append_number_field(out, kIndexField, index);
  append_number_field(out, kCommitField, commit);
  append_number_field(out, kRejectField, rejects ? 1 : 0);
  append_number_field(out, kRejectHintField, reject_hint);
  if (!context.empty()) {
    begin_bytes_field(out, kContextField, context.size());
    out->append(context);
  }
  for (const LogEntry& entry : entries) append_entry_field(out, entry);
}

}  // namespace ashlar::raft
