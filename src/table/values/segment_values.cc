#include "table/values/segment_values.h"

#include <array>

#include "base/coding.h"
#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"
#include "table/format/table_format.h"
#include "wal/frame_source.h"

namespace ashlar {
namespace {

// Whether the segment has so many bytes from `position` on.
bool has(const SegmentInfo& info, uint64_t position, std::size_t bytes) {
  return position >= info.start && position <= info.end() && bytes <= info.end() - position;
}

class ImageSource final : public FrameSource {
 public:
  ImageSource(std::string_view file, const SegmentInfo& info) : file_(file), info_(info) {}
  Result<std::string_view> read(uint64_t position, std::size_t bytes) override {
    if (!has(info_, position, bytes)) return std::string_view();
    return file_.substr(info_.offset_of(position), bytes);
  }

 private:
  const std::string_view file_;
  const SegmentInfo info_;
};

class FileSource final : public FrameSource {
 public:
  FileSource(const File& file, const SegmentInfo& info) : file_(file), info_(info) {}
  Result<std::string_view> read(uint64_t position, std::size_t bytes) override {
    if (!has(info_, position, bytes)) return std::string_view();
    return window_.read(file_, info_.offset_of(position), position, bytes, info_.end() - position);
  }

 private:
  const File& file_;
  const SegmentInfo info_;
  ReadWindow window_;
};

Status walk(FrameSource& source, const SegmentInfo& info, const std::string& path,
            const SegmentVisit& visit) {
  for (uint64_t position = info.start; position < info.end();) {
    ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> frame,
                      read_frame(source, info.generation, position, info.end()));
    if (!frame) return damaged(path, info.offset_of(position), "a frame does not verify");
    const uint64_t end = info.offset_of(position) + kFrameHeaderBytes + frame->operations.size();
    for (std::string_view left = frame->operations; !left.empty();) {
      std::size_t consumed = 0;
      ASHLAR_TRY_ASSIGN(const Operation operation, decode_operation(left, &consumed, false));
      if (operation.kind == EntryKind::kSet && !operation.value_is_pointer &&
          operation.value.size() >= kLeastLargeValueBytes) {
        visit(end - left.size(), operation);
      }
      left.remove_prefix(consumed);
    }
    position += frame->header.length;
  }
  return {};
}

Status check(FrameSource& source, const SegmentInfo& info, const ValueFileSummary& summary,
             const std::string& path) {
  struct Count {
    std::size_t from_bytes;
    uint64_t records = 0;
    uint64_t value_bytes = 0;
  };
  // Which values were large depended on the memtable of whoever wrote it.
  std::array counts{Count{kLargeValueBytes}, Count{kLeastLargeValueBytes}};
  ASHLAR_TRY(walk(source, info, path, [&](uint64_t, const Operation& operation) {
    for (Count& count : counts) {
      if (operation.value.size() < count.from_bytes) continue;
      ++count.records;
      count.value_bytes += operation.value.size();
    }
  }));
  for (const Count& count : counts) {
    if (count.records == summary.record_count && count.value_bytes == summary.value_bytes)
      return {};
  }
  return damaged(path, 0, "the values are not those that were given");
}

}  // namespace

uint32_t segment_identity(const char* block) {
  return load<uint32_t>(block);
}

Result<SegmentInfo> check_segment_header(const char* block, const ValueFileSummary& summary,
                                         const std::string& path) {
  Result<SegmentHeader> header = decode_segment_header({block, kSegmentHeaderBytes});
  if (!header.ok()) {
    return Status(header.status().code(), path + ": " + std::string(header.status().message()));
  }
  if (header->info.number != summary.file_number ||
      kLogBlockBytes + header->info.capacity != summary.file_bytes ||
      segment_identity(block) != summary.file_checksum) {
    return damaged(path, 0, "is another segment of the log");
  }
  return header->info;
}

std::size_t most_operation_bytes(std::string_view key, uint64_t value_bytes) {
  Operation smallest;
  smallest.expires_at_ms = 1;
  smallest.key = key;
  return encoded_operation_bytes(smallest) - varint_bytes(0) + varint_bytes(value_bytes) +
         value_bytes;
}

const char* find_in_operation(std::string_view bytes, const ValuePointer& pointer,
                              std::string_view key) {
  ByteReader in(bytes);
  in.fixed<uint64_t>();
  const unsigned code = in.fixed<uint8_t>();
  const std::string_view found_key = in.prefixed();
  if ((code & operation_code::kHasExpiry) != 0) in.fixed<uint64_t>();
  const std::string_view value = in.prefixed();
  const bool is_it = (code & ~(operation_code::kHasExpiry | operation_code::kIsHead)) ==
                         static_cast<unsigned>(EntryKind::kSet) &&
                     in.ok() && found_key == key && value.size() == pointer.length;
  return is_it ? value.data() : nullptr;
}

Result<std::string_view> value_of_operation(std::string_view bytes, const ValuePointer& pointer,
                                            std::string_view key, const std::string& path) {
  const char* found = find_in_operation(bytes, pointer, key);
  if (!ASHLAR_MUTANT("value-checksums-not-checked")) {
    std::size_t consumed = 0;
    const Result<Operation> operation = decode_operation(bytes, &consumed);
    if (!operation.ok()) return damaged(path, pointer.offset, operation.status().message());
    if (operation->checksum != pointer.checksum) found = nullptr;
  }
  if (found == nullptr) return another_record(path, pointer);
  return std::string_view(found, pointer.length);
}

Status walk_segment(std::string_view file, const SegmentInfo& info, const std::string& path,
                    const SegmentVisit& visit) {
  ImageSource source(file, info);
  return walk(source, info, path, visit);
}

Status walk_segment(const File& file, const SegmentInfo& info, const SegmentVisit& visit) {
  FileSource source(file, info);
  return walk(source, info, file.path(), visit);
}

Status check_segment(std::string_view file, const ValueFileSummary& summary,
                     const std::string& path) {
  ASHLAR_TRY_ASSIGN(const SegmentInfo info, check_segment_header(file.data(), summary, path));
  ImageSource source(file, info);
  return check(source, info, summary, path);
}

Status check_segment(const File& file, const ValueFileSummary& summary) {
  char header[kSegmentHeaderBytes];
  ASHLAR_TRY(file.read(0, header, sizeof(header)));
  ASHLAR_TRY_ASSIGN(const SegmentInfo info, check_segment_header(header, summary, file.path()));
  FileSource source(file, info);
  return check(source, info, summary, file.path());
}

}  // namespace ashlar
