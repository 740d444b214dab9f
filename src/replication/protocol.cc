#include "replication/protocol.h"

#include "base/coding.h"

namespace ashlar::replication {

std::string Heartbeat::encode() const {
  std::string payload;
  for (const uint64_t number : {last, now_ms, uint64_t{wants_sync}})
    append_varint(&payload, number);
  return payload;
}

Result<Heartbeat> Heartbeat::decode(std::string_view payload) {
  constexpr uint64_t kLatestMs = uint64_t{1} << 50;
  ByteReader in(payload);
  const Heartbeat heartbeat{in.varint(), in.varint(), in.varint() != 0};
  if (!in.ok() || in.left() > 0 || heartbeat.now_ms > kLatestMs) return malformed("heartbeat");
  return heartbeat;
}

std::string Ack::encode() const {
  std::string payload;
  append_varint(&payload, applied);
  append_varint(&payload, durable);
  return payload;
}

Result<Ack> Ack::decode(std::string_view payload) {
  ByteReader in(payload);
  const Ack ack{in.varint(), in.varint()};
  if (!in.ok() || in.left() > 0 || ack.durable > ack.applied || ack.applied > kMaximumSequence) {
    return malformed("acknowledgement");
  }
  return ack;
}

std::string Publication::encode() const {
  std::string payload;
  append_varint(&payload, is_sharded ? 1 : 0);
  append_prefixed(&payload, channel);
  return payload.append(text);
}

Result<Publication> Publication::decode(std::string_view payload) {
  ByteReader in(payload);
  Publication publication;
  publication.is_sharded = in.varint() != 0;
  publication.channel = in.prefixed();
  publication.text = in.bytes(in.left());
  if (!in.ok()) return malformed("published message");
  return publication;
}

}  // namespace ashlar::replication
