// Checksummed messages on a byte stream.
//
//   0      1        5             9            13
//   +------+--------+-------------+------------+---------+
//   | type | length | payload crc | header crc | payload |     integers little-endian, CRC32C
//   +------+--------+-------------+------------+---------+
//
// The header's checksum is seeded with the number of messages before it, so a lost, repeated or
// reordered message is found, and a damaged length is never waited for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/result.h"

namespace ashlar::replication {

// The payloads are described where they are made.
enum class Type : unsigned char {
  kKeepAlive = 0,  // skipped by the reader
  kError = 1,      // ends the stream: a StatusCode, and the message
  kChunk = 2,      // a part of a file or of a huge value
  kFolder = 3,     // folder_transfer.h
  kFile = 4,
  kCopy = 5,  // protocol.h
  kStart = 6,
  kCommit = 7,
  kHeartbeat = 8,
  kPublish = 9,
  kAck = 10,
  kHello = 11,  // cluster/link/peer_handshake.h
  kProof = 12,
  kAnswer = 13,
  kRaft = 14,    // an Envelope, and a message of the raft library
  kReport = 15,  // a NodeReport
  kPart = 16,    // cluster/group/peer_flow.h
  kMark = 17,
  kEcho = 18,
  kContacts = 19,  // cluster/group/contacts.h
};

inline constexpr std::size_t kChunkBytes = std::size_t{256} << 10;

struct Packet {
  Type type = Type::kKeepAlive;
  std::string_view payload;
};

// Threads: one at a time.
class ChannelWriter {
 public:
  using Sink = std::function<Status(std::string_view bytes)>;

  // `count`: the messages that another writer has put on the stream.
  explicit ChannelWriter(Sink sink, uint64_t count = 0) : sink_(std::move(sink)), count_(count) {}
  uint64_t count() const { return count_; }

  // The payload is the parts, joined. Small messages wait for flush().
  Status add(Type type, std::initializer_list<std::string_view> parts = {});
  Status flush();
  // Adds and flushes.
  Status send(Type type, std::initializer_list<std::string_view> parts = {});
  Status send_error(const Status& error);

 private:
  const Sink sink_;
  std::string buffer_;
  uint64_t count_;
};

// Threads: one at a time.
class ChannelReader {
 public:
  // Fills at least one byte, or fails.
  using Source = std::function<Result<std::size_t>(std::span<char> buffer)>;

  ChannelReader(Source source, std::size_t most_payload_bytes)
      : source_(std::move(source)), most_payload_bytes_(most_payload_bytes) {}

  void set_limit(std::size_t most_payload_bytes) { most_payload_bytes_ = most_payload_bytes; }

  // Valid until the next call. A kError message becomes the error. After an error of the source
  // it may be called again.
  //   kCorruption  the stream is damaged, or is not a channel.
  Result<Packet> next();
  // The payload of the next message; kCorruption if it has another type.
  Result<std::string_view> expect(Type type);
  // Appends the payloads of kChunk messages until they add up to `bytes`.
  Status read_chunks(uint64_t bytes, const std::function<Status(std::string_view)>& take);
  // Whether next() can return without reading.
  bool has_buffered() const;

 private:
  Status fill(std::size_t bytes);

  const Source source_;
  std::size_t most_payload_bytes_;
  std::string buffer_;
  std::size_t begin_ = 0;  // of the bytes that were read and not returned yet
  std::size_t end_ = 0;
  uint64_t count_ = 0;
};

// The kCorruption for a payload that cannot be decoded.
Status malformed(std::string_view what);

}  // namespace ashlar::replication
