// The write-ahead log as bytes: segment files of frames, each frame one commit or padding.
//
// Segment file: a header block of 4096 bytes, then positions `start`, `start` + 1, … of the log.
//
//   0       4      8        12        16      24          32     40        48       56        64
//   +-------+------+--------+---------+-------+-----------+------+---------+--------+---------+
//   |crc32c |magic |version |reserved |number |generation |start |first    |created |capacity |
//   |       |      |1       |0        |       |           |      |sequence |        |         |
//   +-------+------+--------+---------+-------+-----------+------+---------+--------+---------+
//
// Frame:
//
//   0        4        8                     16         20
//   +--------+--------+---------------------+----------+---------------------------+
//   | crc32c | length | sequence × 256 +    | unsynced | operations; of padding,   |
//   |        |        | kind (1 commit,     |          | anything                  |
//   |        |        |   2 padding, 3 end) |          |                           |
//   +--------+--------+---------------------+----------+---------------------------+
//
//   crc32c     of bytes 4 to 19 and the 4 bytes of the digest, seeded by (generation, position)
//   length     of the whole frame
//   unsynced   position minus the position up to which the log was durable, at most 2³² − 1
//   digest     crc32c of the operations' own checksums, in order; 0 for padding; not stored
//
// Example (generation 1, position 4096, sequence 7, unsynced 96, one operation: timestamp 1,
// set "k" = "v"):
//   e6 5b a1 24 | 25 00 00 00 | 01 07 00 00 00 00 00 00 | 60 00 00 00 |
//   01 00 00 00 00 00 00 00 01 01 6b 01 76 7c f6 18 d9
//
// [LOG-1] Positions never repeat; a block of 4096 bytes that was written is not written again,
// but for the last one that a killed process left.
// [LOG-2] Sequences rise by one from commit to commit; padding has that of the commit before it.
// [LOG-3] A frame lies in one segment. It ends at the segment's end or leaves 20 bytes or more.
// [LOG-4] A segment's header is written when its name, length and space are durable, and zeroed
//         when the segment is needed no more and its file kept. So a header of zeros means that the
//         file holds nothing of the log.
// [LOG-5] A frame that does not verify ends the log where nothing shows that it was durable;
//         anywhere else it is corruption.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/coding.h"
#include "base/entry.h"
#include "base/limits.h"

namespace ashlar {

inline constexpr uint64_t kLogBlockBytes = 4096;  // unit of writing; also the header's length
inline constexpr std::size_t kSegmentHeaderBytes = 64;
inline constexpr std::size_t kFrameHeaderBytes = 20;
inline constexpr uint64_t kMaximumCommitFrameBytes = kFrameHeaderBytes + kMaximumCommitBytes;
inline constexpr uint32_t kSegmentMagic = 0xDB01106A;
inline constexpr uint32_t kSegmentVersion = 1;
inline constexpr char kLogRingName[] = "log.ring";
inline constexpr char kNewLogRingName[] = "log.ring.new";  // until it takes the other's place
inline constexpr char kBallastName[] = "log.ballast";

// Whether it is a file of the log other than a segment.
inline bool is_unnumbered_log_file(std::string_view name) {
  return name == kLogRingName || name == kNewLogRingName || name == kBallastName;
}

inline constexpr uint64_t log_block_down(uint64_t position) {
  return position & ~(kLogBlockBytes - 1);
}
inline constexpr uint64_t log_block_up(uint64_t position) {
  return log_block_down(position + kLogBlockBytes - 1);
}

// Where padding that begins at `position` ends: at the next border with room for the padding's
// header; at `position` itself if that is a border.
inline constexpr uint64_t padded_log_end(uint64_t position) {
  return position % kLogBlockBytes == 0 ? position : log_block_up(position + kFrameHeaderBytes);
}

// Of a segment that was made for the largest commit; others are shorter.
inline constexpr uint64_t kMaximumSegmentCapacity = padded_log_end(kMaximumCommitFrameBytes);

// [LOG-3] Whether a frame of `bytes` may lie at `position` of a segment that ends at `end`.
inline constexpr bool frame_fits(uint64_t position, uint64_t bytes, uint64_t end) {
  const uint64_t left = end - position;
  return bytes == left || bytes + kFrameHeaderBytes <= left;
}

// Which part of the log a segment file holds.
struct SegmentInfo {
  uint64_t number = 0;
  uint64_t generation = 0;
  uint64_t start = 0;
  uint64_t capacity = 0;
  SequenceNumber first_sequence = 0;  // no commit in the segment has a smaller one

  uint64_t end() const { return start + capacity; }
  // Offset in the file.
  uint64_t offset_of(uint64_t position) const { return kLogBlockBytes + (position - start); }
  friend bool operator==(const SegmentInfo&, const SegmentInfo&) = default;
};

struct SegmentHeader {
  SegmentInfo info;
  uint64_t created_us = 0;
};

// "000012.log".
std::string segment_name(uint64_t number);
// The number, if the name is that of a segment exactly as segment_name() writes it.
std::optional<uint64_t> parse_segment_name(std::string_view name);

// Writes kSegmentHeaderBytes.
void encode_segment_header(const SegmentHeader& header, char* to);
// From exactly kSegmentHeaderBytes. kCorruption, or kUnsupported for a newer version, without the
// file's name.
Result<SegmentHeader> decode_segment_header(std::string_view bytes);

enum class FrameKind : unsigned char {
  kCommit = 1,
  kPadding = 2,
  kEnd = 3,  // padding to the segment's end, behind which the generation does not go on
};

struct FrameHeader {
  uint32_t length = 0;
  FrameKind kind = FrameKind::kCommit;
  SequenceNumber sequence = 0;
  uint32_t unsynced = 0;
  friend bool operator==(const FrameHeader&, const FrameHeader&) = default;
};

// Writes kFrameHeaderBytes, for a frame at `position`.
void encode_frame_header(const FrameHeader& header, uint32_t digest, uint64_t generation,
                         uint64_t position, char* to);
// The fields in the first kFrameHeaderBytes of `bytes`, if they can be those of a frame; says
// nothing about the checksum. Inline, so that they need not pass through memory.
inline std::optional<FrameHeader> decode_frame_header(std::string_view bytes) {
  if (bytes.size() < kFrameHeaderBytes) return std::nullopt;
  FrameHeader header;
  header.length = load<uint32_t>(bytes.data() + 4);
  const auto sequence_and_kind = load<uint64_t>(bytes.data() + 8);
  header.unsynced = load<uint32_t>(bytes.data() + 16);
  header.sequence = sequence_and_kind >> 8;
  const uint64_t kind = sequence_and_kind & 0xff;
  if (kind < static_cast<uint64_t>(FrameKind::kCommit) ||
      kind > static_cast<uint64_t>(FrameKind::kEnd)) {
    return std::nullopt;
  }
  header.kind = static_cast<FrameKind>(kind);
  if (header.length < kFrameHeaderBytes) return std::nullopt;
  // Nothing that a commit claims is verified before all of it is in memory.
  if (header.kind == FrameKind::kCommit && header.length > kMaximumCommitFrameBytes)
    return std::nullopt;
  return header;
}
// Whether the frame header `bytes` was written at `position` for operations of this digest.
bool frame_verifies(std::string_view bytes, uint32_t digest, uint64_t generation,
                    uint64_t position);

// Checks every operation of a commit and returns their digest. kCorruption says which is bad.
Result<uint32_t> verify_operations(std::string_view operations);

}  // namespace ashlar
