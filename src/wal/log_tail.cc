#include "wal/log_tail.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/operation.h"
#include "base/try.h"
#include "wal/generation.h"

namespace ashlar {
namespace {

constexpr std::size_t kFrameLengthOffset = 4;
constexpr std::size_t kFrameKindOffset = 8;
constexpr uint64_t kTailPieceBytes = 16 << 10;  // fits into the smallest ring
constexpr uint64_t kTornSectorBytes = 512;

// Filters candidates before their checksums are computed.
bool may_follow(const FrameHeader& header, uint64_t position, const LogBreak& at) {
  const uint64_t most_commits = (position - at.position) / kFrameHeaderBytes + 1;
  return header.sequence > at.last_sequence &&
         (!at.sequence_is_exact || header.sequence - at.last_sequence <= most_commits) &&
         (position - header.unsynced) % kLogBlockBytes == 0;  // [LOG-11]
}

// The first position in [from, end) with a plausible commit header; `end` if there is none.
Result<uint64_t> find_commit_header(FrameSource& source, const LogBreak& at, uint64_t from,
                                    uint64_t end) {
  constexpr char kCommitByte = static_cast<char>(FrameKind::kCommit);
  // Small at first: the next header usually comes at once.
  for (uint64_t wanted = kFrameHeaderBytes; from + kFrameHeaderBytes <= end;
       wanted = std::min(4 * wanted, kTailPieceBytes)) {
    ASHLAR_TRY_ASSIGN(const std::string_view piece,
                      source.read(from, std::min(wanted, end - from)));
    if (piece.empty()) break;
    for (std::size_t kind = piece.find(kCommitByte, kFrameKindOffset);
         kind != std::string_view::npos; kind = piece.find(kCommitByte, kind + 1)) {
      const std::size_t offset = kind - kFrameKindOffset;
      const std::optional<FrameHeader> header = decode_frame_header(piece.substr(offset));
      if (header && may_follow(*header, from + offset, at)) return from + offset;
    }
    from += piece.size() - (kFrameHeaderBytes - 1);
  }
  return end;
}

// Another source with one bit flipped.
class FlippedSource final : public FrameSource {
 public:
  FlippedSource(FrameSource& base, uint64_t start) : base_(base), start_(start) {}
  // Counts from the first bit at `start`.
  void choose_bit(uint64_t bit) {
    if (bit_ / 8 < bytes_.size()) flip();
    bit_ = bit;
    if (bit_ / 8 < bytes_.size()) flip();
  }
  // Only at `start`.
  Result<std::string_view> read(uint64_t /*position*/, std::size_t bytes) override {
    if (bytes > bytes_.size()) {
      ASHLAR_TRY_ASSIGN(const std::string_view more, base_.read(start_, bytes));
      if (more.empty()) return more;
      bytes_ = more;
      if (bit_ / 8 < bytes_.size()) flip();
    }
    return std::string_view(bytes_).substr(0, bytes);
  }

 private:
  void flip() { bytes_[bit_ / 8] = static_cast<char>(bytes_[bit_ / 8] ^ (1 << (bit_ % 8))); }

  FrameSource& base_;
  const uint64_t start_;
  uint64_t bit_ = 0;
  std::string bytes_;
};

// The bit whose flip explains why `bytes`, which end in their CRC32C, do not verify. A CRC is
// linear: a flip changes it by a remainder that depends only on the bit's distance from the end.
std::optional<uint64_t> locate_flipped_bit(std::string_view bytes) {
  constexpr uint32_t kReflectedPolynomial = 0x82f63b78;
  const std::size_t covered = bytes.size() - sizeof(uint32_t);
  const uint32_t change = crc32c(bytes.substr(0, covered)) ^ load<uint32_t>(&bytes[covered]);
  uint32_t remainder = uint32_t{1} << 31U;
  for (uint64_t bit = 8 * bytes.size(); bit-- > 0;) {
    if (remainder == change) return bit;
    remainder = (remainder >> 1U) ^ ((remainder & 1U) != 0 ? kReflectedPolynomial : 0);
  }
  return std::nullopt;
}

// The bits of a frame that are worth flipping. The first operation that does not verify has the
// damage, unless the header has. Its checksum points to the bit, unless that is in its structure.
std::vector<uint64_t> suspect_bits(std::string_view frame) {
  constexpr std::size_t kCodeOffset = 8, kLengthBytes = 4, kExpiryBytes = 8;
  std::vector<uint64_t> bits;
  const auto add_bytes = [&](uint64_t from, uint64_t count) {
    for (uint64_t bit = 8 * from; bit < 8 * std::min(from + count, frame.size()); ++bit)
      bits.push_back(bit);
  };
  add_bytes(0, kFrameHeaderBytes);
  std::size_t start = kFrameHeaderBytes, length = 0;
  while (decode_operation(frame.substr(start), &length).ok()) start += length;
  if (start + kCodeOffset >= frame.size()) return bits;
  add_bytes(start + kCodeOffset, 1 + kLengthBytes);
  ByteReader in(frame.substr(start + kCodeOffset + 1));
  in.prefixed();  // the key
  if (in.ok()) add_bytes(frame.size() - in.left(), kExpiryBytes + kLengthBytes);
  if (decode_operation(frame.substr(start), &length, /*verify=*/false).ok()) {
    if (const auto bit = locate_flipped_bit(frame.substr(start, length)))
      bits.push_back(8 * start + *bit);
  }
  return bits;
}

// The position of the byte in which one flipped bit makes the frame at the break verify.
Result<std::optional<uint64_t>> find_flipped_bit(FrameSource& source, const LogBreak& at) {
  ASHLAR_TRY_ASSIGN(const std::string_view front, source.read(at.position, kFrameHeaderBytes));
  const std::optional<FrameHeader> header = decode_frame_header(front);
  const bool is_new =
      header && header->kind == FrameKind::kCommit && may_follow(*header, at.position, at);
  const uint64_t bytes = is_new ? header->length : kFrameHeaderBytes;
  ASHLAR_TRY_ASSIGN(std::string_view whole, source.read(at.position, bytes));
  // The flip may be in the length, which then leads beyond the file.
  if (whole.empty()) {
    ASHLAR_TRY_ASSIGN(whole, source.read(at.position, kFrameHeaderBytes));
  }
  if (whole.find_first_not_of('\0') == std::string_view::npos) return std::optional<uint64_t>();
  const std::vector<uint64_t> suspects = suspect_bits(whole);
  // A live writer may have completed the frame since the break was found.
  VerifiedFrame frame;
  ASHLAR_TRY_ASSIGN(const bool is_intact, read_frame_into(&frame, source, at.generation,
                                                          at.position, at.position + bytes));
  if (is_intact) return std::optional<uint64_t>();
  FlippedSource flipped(source, at.position);
  for (const uint64_t bit : suspects) {
    flipped.choose_bit(bit);
    // Spares reading the operations of a frame from an earlier lap of the ring.
    ASHLAR_TRY_ASSIGN(const std::string_view tried, flipped.read(at.position, kFrameHeaderBytes));
    const std::optional<FrameHeader> fields = decode_frame_header(tried);
    if (!fields || fields->sequence < at.last_sequence) continue;
    ASHLAR_TRY_ASSIGN(const bool verifies,
                      read_frame_into(&frame, flipped, at.generation, at.position, UINT64_MAX));
    if (verifies) return std::optional(at.position + bit / 8);
  }
  return std::optional<uint64_t>();
}

// Whether the header at the break is that of the next commit.
Result<bool> begins_next_commit(FrameSource& source, const LogBreak& at) {
  ASHLAR_TRY_ASSIGN(const std::string_view front, source.read(at.position, kFrameHeaderBytes));
  const std::optional<FrameHeader> header = decode_frame_header(front);
  return header && header->kind == FrameKind::kCommit && at.sequence_is_exact &&
         may_follow(*header, at.position, at);
}

// A torn write leaves old bytes up to the end of a sector. Where these would be zeros, a frame
// with a single set bit there looks like one with a flipped bit.
Result<bool> has_flip_and_no_tear(FrameSource& source, const LogBreak& at) {
  ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> byte, find_flipped_bit(source, at));
  if (!byte) return false;
  const uint64_t left = kTornSectorBytes - 1 - *byte % kTornSectorBytes;
  ASHLAR_TRY_ASSIGN(const std::string_view rest, source.read(*byte + 1, left));
  return rest.find_first_not_of('\0') != std::string_view::npos;
}

// Whether the padding of a sync shows that the frame at the break was written to its end. Its
// length may have a flipped bit.
Result<bool> is_padded(FrameSource& source, const LogBreak& at) {
  ASHLAR_TRY_ASSIGN(const std::string_view front, source.read(at.position, kFrameHeaderBytes));
  if (front.empty()) return false;
  const auto length = load<uint32_t>(&front[kFrameLengthOffset]);
  for (unsigned bit = 0; bit <= 32; ++bit) {
    const uint32_t tried = length ^ static_cast<uint32_t>(uint64_t{1} << bit);
    ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> next,
                      read_frame(source, at.generation, at.position + tried, UINT64_MAX));
    if (next && next->header.kind != FrameKind::kCommit) return true;
  }
  return false;
}

// A file that may hold the frame at the break.
struct TailFile {
  FrameSource& source;
  std::string path;
  uint64_t offset;  // of the break
  uint64_t end;     // position up to which it is searched
};

// What one file shows. kCorruption if that proves damage.
Result<std::optional<DroppedCommits>> examine_file(const TailFile& file, const LogBreak& at,
                                                   Continuity continuity, bool may_have_writer) {
  DroppedCommits dropped{.file = file.path, .offset = file.offset, .reason = {}};
  if (at.sequence_is_exact) dropped.first = at.last_sequence + 1;
  ASHLAR_TRY_ASSIGN(const LaterCommits later, find_later_commits(file.source, at, file.end));
  if (later.count > 0) {
    dropped.intact = later.count;
    dropped.reason = "frame does not verify, and " + std::to_string(later.count) +
                     " intact commits follow it (sequences " +
                     std::to_string(later.first_sequence) + " to " +
                     std::to_string(later.last_sequence) + ")";
    bool is_damage = continuity == Continuity::kSameCache;
    if (continuity == Continuity::kSameBoot) {
      ASHLAR_TRY_ASSIGN(is_damage, has_flip_and_no_tear(file.source, at));
    }
    if (!is_damage) return std::optional(std::move(dropped));
    return Status::corruption(file.path + ": offset " + std::to_string(file.offset) + ": " +
                              dropped.reason + "; repair saves them");
  }
  ASHLAR_TRY_ASSIGN(const bool begun, begins_next_commit(file.source, at));
  if (!begun || may_have_writer) {
    ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> flipped, find_flipped_bit(file.source, at));
    if (!flipped) return std::optional<DroppedCommits>();
  }
  ASHLAR_TRY_ASSIGN(const bool padded, is_padded(file.source, at));
  if (padded && continuity != Continuity::kNone) {
    ASHLAR_TRY_ASSIGN(const bool is_damage, has_flip_and_no_tear(file.source, at));
    if (is_damage) {
      return Status::corruption(file.path + ": offset " + std::to_string(file.offset) +
                                ": the last commit has a flipped bit; repair saves the others");
    }
  }
  dropped.reason = "the last frame is incomplete or damaged";
  return std::optional(std::move(dropped));
}

// The ring exists but RingSource refuses it.
Result<std::optional<DroppedCommits>> examine_unusable_ring(const std::string& path,
                                                            Continuity continuity) {
  const std::string reason = "the file has an invalid size, so its commits cannot be read";
  if (continuity == Continuity::kSameCache) return Status::corruption(path + ": " + reason);
  return std::optional(DroppedCommits{.file = path, .reason = reason});
}

}  // namespace

Result<LaterCommits> find_later_commits(FrameSource& source, const LogBreak& at, uint64_t end,
                                        uint64_t most) {
  LaterCommits later;
  VerifiedFrame frame;
  for (uint64_t position = at.position + 1; later.count < most;) {
    ASHLAR_TRY_ASSIGN(position, find_commit_header(source, at, position, end));
    if (position == end) break;
    ASHLAR_TRY_ASSIGN(const bool verifies,
                      read_frame_into(&frame, source, at.generation, position, UINT64_MAX));
    if (!verifies) {
      ++position;
      continue;
    }
    if (later.count++ == 0) {
      later.first_position = position;
      later.first_sequence = frame.header.sequence;
    }
    later.last_sequence = frame.header.sequence;
    position += frame.header.length;
  }
  return later;
}

std::string DroppedCommits::warning() const {
  const std::string from = first == 0 ? "here" : "sequence " + std::to_string(first);
  const std::string advice =
      intact == 0 ? ""
                  : " `repair` saves the intact ones until the database is opened for writing.";
  return file + ": offset " + std::to_string(offset) + ": " + reason + ". Commits from " + from +
         " on are dropped. A crash or a copy of a database in use can cause this, and so can "
         "damage." +
         advice;
}

Result<std::optional<DroppedCommits>> examine_log_tail(Env& env, const std::string& folder,
                                                       SegmentSource& segment, RingSource* ring,
                                                       const LogBreak& at, bool may_have_writer) {
  const Continuity continuity = continuity_of(at.generation, env.cache_identity(folder));
  const TailFile in_segment{segment, segment.path(), segment.info().offset_of(at.position),
                            segment.end_of_data()};
  ASHLAR_TRY_ASSIGN(std::optional<DroppedCommits> dropped,
                    examine_file(in_segment, at, continuity, may_have_writer));
  const std::string path = join_path(folder, kLogRingName);
  if (ring == nullptr) {
    ASHLAR_TRY_ASSIGN(const bool exists, env.exists(path));
    if (exists) return examine_unusable_ring(path, continuity);
    return dropped;
  }
  const TailFile in_ring{*ring, path, at.position & (ring->size() - 1), at.position + ring->size()};
  ASHLAR_TRY_ASSIGN(std::optional<DroppedCommits> from_ring,
                    examine_file(in_ring, at, continuity, may_have_writer));
  if (from_ring && (!dropped || from_ring->intact > dropped->intact)) return from_ring;
  return dropped;
}

}  // namespace ashlar
