// Where frames are read from: a segment file or the ring, both addressed by position of the log.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "env/env.h"
#include "wal/log_format.h"

namespace ashlar {

// A part of the log that can be read.
//
// Threads: one at a time.
class FrameSource {
 public:
  virtual ~FrameSource() = default;
  // The bytes at `position`, valid until the next call. Empty if the source does not reach so far.
  virtual Result<std::string_view> read(uint64_t position, std::size_t bytes) = 0;
};

// What was read of a file last: of a short log little, soon 256 KB, and more only while a frame is
// larger.
//
// Threads: one at a time.
class ReadWindow {
 public:
  // The `bytes` at `offset` of the file, which `position` stands for; of the `left` that belong
  // together from there on, more may be read. Valid until the next call. Errors of File::read.
  Result<std::string_view> read(const File& file, uint64_t offset, uint64_t position,
                                std::size_t bytes, uint64_t left);
  // Where they are if they have been read; else null.
  const char* find(uint64_t position, std::size_t bytes) const {
    const uint64_t offset = position - start_;
    const bool is_here = offset < bytes_.size() && bytes <= bytes_.size() - offset;
    return is_here ? bytes_.data() + offset : nullptr;
  }
  // The next read sees the file as it is then.
  void forget() { bytes_.clear(); }

 private:
  std::string bytes_;
  uint64_t start_ = 0;  // position
  std::size_t next_bytes_ = 16 << 10;
};

// A segment file.
class SegmentSource final : public FrameSource {
 public:
  SegmentSource(const SegmentInfo& info, std::unique_ptr<File> file)
      : info_(info), file_(std::move(file)) {}
  // kNotFound if the file is gone.
  static Result<std::unique_ptr<SegmentSource>> open(Env& env, const std::string& folder,
                                                     const SegmentInfo& info);
  Result<std::string_view> read(uint64_t position, std::size_t bytes) override;
  // The next read sees the file as it is then.
  void forget();
  // Whether the file ends before the segment does: behind padding that reaches to the segment's end
  // it may, anywhere else something is lost. kCorruption says where it ends, and names `position`,
  // where no frame verifies, if that is before: the damage may be there.
  Status check_length(uint64_t position);

  const SegmentInfo& info() const { return info_; }
  const std::string& path() const { return file_->path(); }
  // "folder/000012.log: offset 4096: ", as messages about a position begin.
  std::string place(uint64_t position) const;
  // A position from which on nothing was ever written to the segment; its end, if none is known.
  uint64_t end_of_data() const;
  // Has the system read no more than is asked for, where it would read far ahead.
  void expect_few_reads() const { file_->advise(0, 0, File::Advice::kRandom); }
  // Lets the system's cache give up what lies before `position`.
  void uncache_before(uint64_t position) const;

 private:
  Result<std::string_view> read_from_file(uint64_t position, std::size_t bytes);
  uint64_t position_of(uint64_t offset) const;
  Status find_reach();

  const SegmentInfo info_;
  const std::unique_ptr<File> file_;
  ReadWindow window_;
  std::optional<uint64_t> reach_;  // the position up to which the file holds the segment
};

// The ring file, read as a file, so that a read-only opener needs no mapping.
class RingSource final : public FrameSource {
 public:
  // None if there is no ring, or none of a sensible size, as a crash may have left it.
  static Result<std::unique_ptr<RingSource>> open(Env& env, const std::string& folder);
  Result<std::string_view> read(uint64_t position, std::size_t bytes) override;
  // The next read sees the file as it is then.
  void forget() { window_.forget(); }
  // Nothing at or after this position is read, so that the window holds only finished frames.
  void set_limit(uint64_t position) { limit_ = position; }
  uint64_t size() const { return size_; }

 private:
  RingSource(std::unique_ptr<File> file, uint64_t size) : file_(std::move(file)), size_(size) {}

  const std::unique_ptr<File> file_;
  const uint64_t size_;
  uint64_t limit_ = UINT64_MAX;
  ReadWindow window_;
  std::string around_the_end_;
};

// A frame that verifies. `operations` points into the source.
struct VerifiedFrame {
  FrameHeader header;
  std::string_view operations;
};

// The frame of this generation at `position`, if there is one that verifies, its operations
// included, and that ends at or before `end`. Errors are those of reading.
Result<std::optional<VerifiedFrame>> read_frame(FrameSource& source, uint64_t generation,
                                                uint64_t position, uint64_t end);
// The same for whoever reads millions, as of decode_operation_into(); false if there is none.
Result<bool> read_frame_into(VerifiedFrame* frame, FrameSource& source, uint64_t generation,
                             uint64_t position, uint64_t end);

}  // namespace ashlar
