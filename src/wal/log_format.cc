#include "wal/log_format.h"

#include <charconv>
#include <cstdio>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/operation.h"
#include "base/try.h"

namespace ashlar {
namespace {

uint32_t frame_checksum(const char* header, uint32_t digest, uint64_t generation,
                        uint64_t position) {
  static_assert(kFrameHeaderBytes == 20);
  const auto word = [=](std::size_t at) { return load<uint32_t>(header + at); };
  return crc32c_of_words({word(4), word(8), word(12), word(16), digest},
                         checksum_seed(generation, position));
}

}  // namespace

std::string segment_name(uint64_t number) {
  char name[32];
  std::snprintf(name, sizeof(name), "%06llu.log", static_cast<unsigned long long>(number));
  return name;
}

std::optional<uint64_t> parse_segment_name(std::string_view name) {
  uint64_t number = 0;
  const auto parsed = std::from_chars(name.data(), name.data() + name.size(), number);
  if (parsed.ec != std::errc() || segment_name(number) != name) return std::nullopt;
  return number;
}

void encode_segment_header(const SegmentHeader& header, char* to) {
  store<uint32_t>(to + 4, kSegmentMagic);
  store<uint32_t>(to + 8, kSegmentVersion);
  store<uint32_t>(to + 12, 0);
  store<uint64_t>(to + 16, header.info.number);
  store<uint64_t>(to + 24, header.info.generation);
  store<uint64_t>(to + 32, header.info.start);
  store<uint64_t>(to + 40, header.info.first_sequence);
  store<uint64_t>(to + 48, header.created_us);
  store<uint64_t>(to + 56, header.info.capacity);
  store<uint32_t>(to, crc32c(std::string_view(to + 4, kSegmentHeaderBytes - 4)));
}

Result<SegmentHeader> decode_segment_header(std::string_view bytes) {
  ByteReader in(bytes);
  const auto checksum = in.fixed<uint32_t>();
  const auto magic = in.fixed<uint32_t>();
  const auto version = in.fixed<uint32_t>();
  in.fixed<uint32_t>();
  SegmentHeader header;
  header.info.number = in.fixed<uint64_t>();
  header.info.generation = in.fixed<uint64_t>();
  header.info.start = in.fixed<uint64_t>();
  header.info.first_sequence = in.fixed<uint64_t>();
  header.created_us = in.fixed<uint64_t>();
  header.info.capacity = in.fixed<uint64_t>();
  if (!in.ok() || in.left() != 0) return Status::corruption("offset 0: segment header is cut off");
  if (crc32c(bytes.substr(4)) != checksum) {
    return Status::corruption("offset 0: segment header's checksum does not match");
  }
  if (magic != kSegmentMagic) return Status::corruption("offset 0: not a log segment");
  if (version > kSegmentVersion) {
    return Status::unsupported("log segment has version " + std::to_string(version));
  }
  const SegmentInfo& info = header.info;
  if (info.start % kLogBlockBytes != 0 || info.capacity % kLogBlockBytes != 0 ||
      info.capacity == 0 || info.capacity > kMaximumSegmentCapacity || info.end() < info.start ||
      info.end() > INT64_MAX || info.first_sequence > kMaximumSequence + 1) {
    return Status::corruption("offset 0: segment header's fields contradict each other");
  }
  return header;
}

void encode_frame_header(const FrameHeader& header, uint32_t digest, uint64_t generation,
                         uint64_t position, char* to) {
  store<uint32_t>(to + 4, header.length);
  store<uint64_t>(to + 8, header.sequence << 8 | static_cast<uint64_t>(header.kind));
  store<uint32_t>(to + 16, header.unsynced);
  store<uint32_t>(to, frame_checksum(to, digest, generation, position));
}

bool frame_verifies(std::string_view bytes, uint32_t digest, uint64_t generation,
                    uint64_t position) {
  return load<uint32_t>(bytes.data()) ==
             frame_checksum(bytes.data(), digest, generation, position) ||
         ASHLAR_MUTANT("log-checksums-not-checked");
}

Result<uint32_t> verify_operations(std::string_view operations) {
  uint32_t digest = 0;
  while (!operations.empty()) {
    std::size_t consumed = 0;
    Operation operation;
    ASHLAR_TRY(decode_operation_into(&operation, operations, &consumed, true));
    digest = crc32c_of_words({operation.checksum}, digest);
    operations.remove_prefix(consumed);
  }
  return digest;
}

}  // namespace ashlar
