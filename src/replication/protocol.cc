#include "replication/protocol.h"

#include "base/coding.h"

namespace ashlar::replication {
namespace {

constexpr uint64_t kEventPublication = 2;
// Ends each heartbeat. Without it, a replica of release 0.6.0 asks for no keyspace events.
constexpr uint64_t kOffersEvents = 1;

}  // namespace

std::string Heartbeat::encode() const {
  std::string payload;
  for (const uint64_t number : {last, now_ms, uint64_t{wants_sync}})
    append_varint(&payload, number);
  append_varint(&payload, kOffersEvents);
  return payload;
}

Result<Heartbeat> Heartbeat::decode(std::string_view payload) {
  constexpr uint64_t kLatestMs = uint64_t{1} << 50;
  ByteReader in(payload);
  const Heartbeat heartbeat{in.varint(), in.varint(), in.varint() != 0};
  if (in.varint() != kOffersEvents || !in.ok() || in.left() > 0 || heartbeat.now_ms > kLatestMs)
    return malformed("heartbeat");
  return heartbeat;
}

std::string Ack::encode() const {
  std::string payload;
  append_varint(&payload, applied);
  append_varint(&payload, durable);
  if (event_classes != 0) append_varint(&payload, event_classes);
  return payload;
}

Result<Ack> Ack::decode(std::string_view payload) {
  ByteReader in(payload);
  const Ack ack{in.varint(), in.varint(), in.left() > 0 ? static_cast<uint32_t>(in.varint()) : 0};
  if (!in.ok() || in.left() > 0 || ack.durable > ack.applied || ack.applied > kMaximumSequence) {
    return malformed("acknowledgement");
  }
  return ack;
}

std::string Publication::encode() const {
  std::string payload;
  append_varint(&payload, event_class != 0 ? kEventPublication : uint64_t{is_sharded});
  if (event_class != 0) {
    append_varint(&payload, event_class);
    append_varint(&payload, database);
  }
  append_prefixed(&payload, channel);
  return payload.append(text);
}

Result<Publication> Publication::decode(std::string_view payload) {
  ByteReader in(payload);
  Publication publication;
  const uint64_t kind = in.varint();
  if (kind == kEventPublication) {
    publication.event_class = static_cast<uint32_t>(in.varint());
    publication.database = static_cast<uint8_t>(in.varint());
    if (publication.event_class == 0) return malformed("keyspace event");
  } else {
    publication.is_sharded = kind != 0;
  }
  publication.channel = in.prefixed();
  publication.text = in.bytes(in.left());
  if (!in.ok()) return malformed("published message");
  return publication;
}

}  // namespace ashlar::replication
