#include "wal/log_reader.h"

#include <algorithm>
#include <optional>

#include "base/try.h"
#include "wal/frame_source.h"
#include "wal/log_chain.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

constexpr uint64_t kRewrittenBytes = 256 << 10;  // at a time
constexpr uint64_t kUncachedAtOnce = 1 << 20;

// What a live writer has taken away since it was listed is no damage.
Status busy_if_not_found(Status status) {
  if (!status.is(StatusCode::kNotFound)) return status;
  return Status::busy("removed while the log was read: " + std::string(status.message()));
}

Result<std::unique_ptr<SegmentSource>> open_listed(Env& env, const std::string& folder,
                                                   const SegmentInfo& info) {
  Result<std::unique_ptr<SegmentSource>> opened = SegmentSource::open(env, folder, info);
  if (!opened.ok()) return busy_if_not_found(std::move(opened).status());
  return opened;
}

// One replay.
//
// Invariant: [LOG-8] segments follow one another by number. Of two of one generation with the same
//            start, the later counts: the other was never used. Where a generation starts, the one
//            before it ended in the block before, and what it has at or behind that start is void.
class Replay {
 public:
  Replay(Env& env, const std::string& folder, uint64_t from,
         const std::function<Status(const LogFrame&)>& visit, const ReplayOptions& options)
      : env_(env), folder_(folder), from_(from), visit_(visit), options_(options) {}

  Result<LogEnd> run() {
    const Result<SegmentListing> before = list_segments(env_, folder_);
    Result<LogEnd> end = before.ok() ? run(*before) : before.status();
    if (end.ok() || !end.status().is(StatusCode::kCorruption)) return end;
    // Damage, unless a live writer made, removed or reused a segment under this reader.
    const Result<SegmentListing> now = list_segments(env_, folder_);
    const bool unchanged = before.ok() ? now.ok() && now->segments == before->segments : !now.ok();
    if (unchanged) return end;
    return Status::busy("the log changed while it was read: " +
                        std::string(end.status().message()));
  }

 private:
  Result<LogEnd> run(const SegmentListing& listing) {
    end_.leftovers = listing.blank;
    ASHLAR_TRY(make_chain(listing.segments));
    ASHLAR_TRY_ASSIGN(ring_, RingSource::open(env_, folder_));
    ASHLAR_TRY(walk());
    ASHLAR_TRY(check_blank_segments(listing.blank));
    ASHLAR_TRY(check_ring_behind());
    for (std::size_t i = 0; i < chain_.size(); ++i) {
      if (i <= last_link_) {
        end_.segments.push_back(chain_[i].info);
      } else {
        end_.leftovers.push_back(chain_[i].info.number);
      }
    }
    end_.ended = generation_ended_ || end_.position == chain_.back().end;
    return std::move(end_);
  }

  Status make_chain(const std::vector<SegmentInfo>& segments);
  Status check_chain();
  bool is_behind_gap(std::size_t index) const {
    return chain_[index].info.start != chain_[index - 1].end;
  }
  Status gap_before(std::size_t index) const;
  Status pass_gap_before(std::size_t index);
  Status walk();
  Status walk_link(std::size_t index, bool* ended);
  Result<bool> is_followed(std::size_t index) const;
  Status walk_written(SegmentSource& source, uint64_t end, bool uncaches);
  Status enter_generation(const SegmentInfo& info);
  Status take(const VerifiedFrame& frame, bool from_ring, const SegmentSource& source);
  Result<std::optional<VerifiedFrame>> find_unwritten_frame(SegmentSource& source, uint64_t end,
                                                            bool* from_ring);
  Status check_end_of_log(std::size_t index, SegmentSource& source);
  Status check_tail(SegmentSource& source);
  Result<bool> proves_durable(FrameSource& source, const SegmentInfo& info, uint64_t border,
                              bool later_segment);
  Status check_blank_segments(const std::vector<uint64_t>& blank);
  Status check_ring_behind();

  uint64_t newest_generation() const { return chain_.back().info.generation; }
  std::string file_name(const SegmentInfo& info) const {
    return segment_path(folder_, info.number);
  }

  Env& env_;
  const std::string& folder_;
  const uint64_t from_;
  const std::function<Status(const LogFrame&)>& visit_;
  const ReplayOptions options_;
  std::unique_ptr<RingSource> ring_;
  std::vector<ChainLink> chain_;
  LogEnd end_;
  bool sequence_known_ = false;  // end_.last_sequence is that of the frame before the next one
  std::size_t last_link_ = 0;
  bool generation_ended_ = false;  // by a frame that says so
};

// Keeps the segments that make up the log from `from` on [LOG-8].
Status Replay::make_chain(const std::vector<SegmentInfo>& segments) {
  LogChain chain = chain_segments(segments);
  end_.leftovers.insert(end_.leftovers.end(), chain.unused.begin(), chain.unused.end());
  for (const ChainLink& link : chain.links) {
    if (link.end > from_ || &link == &chain.links.back()) {
      chain_.push_back(link);
    } else {
      end_.leftovers.push_back(link.info.number);
      end_.finished.push_back(link.info);
    }
  }
  return check_chain();
}

Status Replay::check_chain() {
  if (chain_.empty()) {
    return Status::corruption(folder_ + ": the log segment with position " + std::to_string(from_) +
                              " is missing");
  }
  if (from_ < chain_.front().info.start || from_ > chain_.back().end) {
    return Status::corruption(file_name(chain_.front().info) +
                              ": offset 32: the log segment with position " +
                              std::to_string(from_) + " is missing");
  }
  for (std::size_t i = 1; i < chain_.size() && !options_.known_before; ++i) {
    if (is_behind_gap(i)) return gap_before(i);
  }
  return {};
}

Status Replay::gap_before(std::size_t index) const {
  return Status::corruption(file_name(chain_[index].info) +
                            ": offset 32: the log segment before it is missing, position " +
                            std::to_string(chain_[index - 1].end));
}

// Of an archive. Commits are numbered without gaps [LOG-2].
Status Replay::pass_gap_before(std::size_t index) {
  const SequenceNumber known =
      std::max(sequence_known_ ? end_.last_sequence : 0, options_.known_before.value_or(0));
  if (chain_[index].info.first_sequence > known + 1) return gap_before(index);
  end_.position = chain_[index].info.start;
  return {};
}

Status Replay::walk() {
  end_.position = from_;
  end_.durable = from_;
  bool ended = false;
  for (std::size_t i = 0; i < chain_.size() && !ended; ++i) {
    const bool begins = i == 0 || chain_[i].info.generation != chain_[i - 1].info.generation;
    if (!begins && generation_ended_) break;
    last_link_ = i;
    if (i > 0 && is_behind_gap(i)) ASHLAR_TRY(pass_gap_before(i));
    if (begins) ASHLAR_TRY(enter_generation(chain_[i].info));
    ASHLAR_TRY(walk_link(i, &ended));
  }
  return {};
}

// The first segment of a generation says with which sequence it begins.
Status Replay::enter_generation(const SegmentInfo& info) {
  const SequenceNumber before = info.first_sequence == 0 ? 0 : info.first_sequence - 1;
  generation_ended_ = false;
  if (sequence_known_ ? before != end_.last_sequence : before < end_.last_sequence) {
    return Status::corruption(file_name(info) + ": offset 40: sequence " +
                              std::to_string(info.first_sequence) + " follows " +
                              std::to_string(end_.last_sequence));
  }
  end_.last_sequence = before;
  sequence_known_ = last_link_ > 0;
  return {};
}

Status Replay::walk_link(std::size_t index, bool* ended) {
  const ChainLink& link = chain_[index];
  ASHLAR_TRY_ASSIGN(const std::unique_ptr<SegmentSource> opened,
                    open_listed(env_, folder_, link.info));
  SegmentSource& source = *opened;
  // [LOG-14] What may not be durable is read again, and may be nowhere but in the system's cache.
  const bool uncaches = options_.read_once && is_followed(index).value_or(false);
  while (end_.position < link.end) {
    ASHLAR_TRY(walk_written(source, link.end, uncaches));
    if (end_.position == link.end) break;
    bool from_ring = false;
    ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> frame,
                      find_unwritten_frame(source, link.end, &from_ring));
    if (frame) {
      ASHLAR_TRY(take(*frame, from_ring, source));
      continue;
    }
    if (link.info.generation == newest_generation()) {
      *ended = true;
      return check_end_of_log(index, source);
    }
    // The end of a generation that was not the last [LOG-8].
    const bool next_generation_follows =
        index + 1 < chain_.size() && chain_[index + 1].info.generation != link.info.generation &&
        log_block_up(end_.position) == link.end;
    if (!next_generation_follows) {
      return Status::corruption(source.place(end_.position) + "frame does not verify");  // [LOG-5]
    }
    end_.position = link.end;
  }
  return {};
}

// Whether the next segment has a frame, which shows that this one is durable [LOG-12].
Result<bool> Replay::is_followed(std::size_t index) const {
  if (index + 1 == chain_.size()) return false;
  const SegmentInfo& next = chain_[index + 1].info;
  ASHLAR_TRY_ASSIGN(const std::unique_ptr<SegmentSource> source, open_listed(env_, folder_, next));
  // Reading ahead would fill the cache with the zeros of one that was not used.
  source->expect_few_reads();
  VerifiedFrame frame;
  return read_frame_into(&frame, *source, next.generation, next.start, next.end());
}

// As far as the segment has frames. `uncaches`: the system's cache gets back what was read.
Status Replay::walk_written(SegmentSource& source, uint64_t end, bool uncaches) {
  const uint64_t generation = source.info().generation;
  VerifiedFrame frame;
  uint64_t uncached = end_.position;
  while (end_.position < end) {
    if (uncaches && end_.position >= uncached + kUncachedAtOnce) {
      uncached = end_.position;
      source.uncache_before(uncached);
    }
    ASHLAR_TRY_ASSIGN(const bool found,
                      read_frame_into(&frame, source, generation, end_.position, end));
    if (!found) break;
    ASHLAR_TRY(take(frame, false, source));
  }
  return {};
}

// The next frame, which the segment did not have when it was read.
Result<std::optional<VerifiedFrame>> Replay::find_unwritten_frame(SegmentSource& source,
                                                                  uint64_t end, bool* from_ring) {
  const uint64_t generation = source.info().generation;
  std::optional<VerifiedFrame> frame;
  if (generation != newest_generation()) return frame;
  if (ring_) {
    ASHLAR_TRY_ASSIGN(frame, read_frame(*ring_, generation, end_.position, end));
    if (!frame) {
      // A live writer may have written it since the window was read.
      ring_->forget();
      ASHLAR_TRY_ASSIGN(frame, read_frame(*ring_, generation, end_.position, end));
    }
    *from_ring = frame.has_value();
    if (frame) return frame;
  }
  // He may have moved it from the ring to the segment in the meantime.
  source.forget();
  return read_frame(source, generation, end_.position, end);
}

Status Replay::take(const VerifiedFrame& frame, bool from_ring, const SegmentSource& source) {
  const FrameHeader& header = frame.header;
  const bool is_commit = header.kind == FrameKind::kCommit;
  const SequenceNumber expected = end_.last_sequence + (is_commit ? 1 : 0);
  const bool follows = sequence_known_ ? header.sequence == expected : header.sequence >= expected;
  if (!follows) {
    return Status::corruption(source.place(end_.position) + "sequence " +
                              std::to_string(header.sequence) + " follows " +
                              std::to_string(end_.last_sequence));  // [LOG-2]
  }
  if (is_commit) {
    const uint64_t durable = end_.position - std::min<uint64_t>(header.unsynced, end_.position);
    // Nothing is written to a segment before those in front of it are durable [LOG-12].
    if (!from_ring) end_.durable = std::max(end_.durable, source.info().start);
    end_.durable = std::max(end_.durable, durable);
    ASHLAR_TRY(visit_({end_.position, header.sequence, frame.operations, from_ring, durable}));
  }
  sequence_known_ = true;
  generation_ended_ = header.kind == FrameKind::kEnd;
  end_.last_sequence = header.sequence;
  if (from_ring) {
    end_.ring_bytes_used += header.length;
    if (end_.ring_ranges.empty() || end_.ring_ranges.back().end != end_.position) {
      end_.ring_ranges.push_back({end_.position, end_.position});
    }
    end_.ring_ranges.back().end += header.length;
  }
  end_.position += header.length;
  return {};
}

// No frame verifies at end_.position, in the newest generation: is that the end, or damage?
Status Replay::check_end_of_log(std::size_t index, SegmentSource& source) {
  bool damaged = false;
  for (std::size_t i = index; i < chain_.size() && !damaged; ++i) {
    const SegmentInfo& info = chain_[i].info;
    ASHLAR_TRY_ASSIGN(const std::unique_ptr<SegmentSource> segment,
                      open_listed(env_, folder_, info));
    uint64_t border = i == index ? log_block_down(end_.position) + kLogBlockBytes : info.start;
    // Most of what lies behind the end of a log was never written, and the system's cache would
    // take memory for all of its zeros.
    const uint64_t end_of_data = segment->end_of_data();
    for (; border < info.end() && !damaged; border += kLogBlockBytes) {
      if (border < end_of_data) {
        ASHLAR_TRY_ASSIGN(damaged, proves_durable(*segment, info, border, i > index));
      }
      if (damaged || !ring_) continue;
      ASHLAR_TRY_ASSIGN(damaged, proves_durable(*ring_, info, border, false));
    }
  }
  const Status length = source.check_length(end_.position);
  if (!damaged && length.ok()) return check_tail(source);
  source.forget();
  ASHLAR_TRY_ASSIGN(
      const std::optional<VerifiedFrame> now,
      read_frame(source, source.info().generation, end_.position, source.info().end()));
  if (now) return Status::busy("the log grew while it was read");
  ASHLAR_TRY(length);
  return Status::corruption(source.place(end_.position) + "frame does not verify");  // [LOG-5]
}

// Nothing shows that the log was durable at end_.position, but it may have gone on [LOG-16].
Status Replay::check_tail(SegmentSource& source) {
  if (options_.tail == ReplayOptions::Tail::kIgnored) return {};
  const SegmentInfo& info = source.info();
  const LogBreak at{info.generation, end_.position, end_.last_sequence, sequence_known_};
  Result<std::optional<DroppedCommits>> found = examine_log_tail(
      env_, folder_, source, ring_.get(), at, options_.tail == ReplayOptions::Tail::kBesideWriter);
  if (found.ok() ? !found->has_value() : !found.status().is(StatusCode::kCorruption)) {
    return found.status();
  }
  // A live writer may have completed the frame meanwhile, possibly in a new ring. The replay has
  // then seen the log as it was a moment ago.
  ASHLAR_TRY_ASSIGN(ring_, RingSource::open(env_, folder_));
  bool from_ring = false;
  ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> now,
                    find_unwritten_frame(source, info.end(), &from_ring));
  if (now) return {};
  ASHLAR_TRY_ASSIGN(end_.dropped, std::move(found));
  if (options_.tail == ReplayOptions::Tail::kWithoutWriter) return {};
  // Or it has released the segment, and the frame has gone with it.
  ASHLAR_TRY_ASSIGN(const SegmentListing listing, list_segments(env_, folder_));
  if (std::ranges::find(listing.segments, info) != listing.segments.end()) return {};
  return Status::busy("the log changed while it was read");
}

// Whether a frame at `border` shows that the log was durable at end_.position. Segments are written
// in order, so that any frame in a later one does.
Result<bool> Replay::proves_durable(FrameSource& source, const SegmentInfo& info, uint64_t border,
                                    bool later_segment) {
  ASHLAR_TRY_ASSIGN(const std::string_view bytes, source.read(border, kFrameHeaderBytes));
  const std::optional<FrameHeader> header = decode_frame_header(bytes);
  // Spares the reading of most frames that old contents of the file seem to have.
  if (!header || header->sequence < end_.last_sequence) return false;
  if (!later_segment && border - header->unsynced <= end_.position) return false;
  ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> frame,
                    read_frame(source, info.generation, border, info.end()));
  return frame.has_value();
}

// A segment behind the last one whose header is gone, though the log went on in it [LOG-4].
Status Replay::check_blank_segments(const std::vector<uint64_t>& blank) {
  const SegmentInfo& newest = chain_.back().info;
  if (end_.position != newest.end() || generation_ended_) return {};
  for (const uint64_t number : blank) {
    if (number < newest.number) continue;
    const Result<std::unique_ptr<File>> file = env_.open_file(segment_path(folder_, number), {});
    if (!file.ok()) return busy_if_not_found(file.status());
    ASHLAR_TRY_ASSIGN(const uint64_t bytes, (*file)->size());
    if (bytes <= kLogBlockBytes) continue;
    SegmentInfo as_next = newest;
    as_next.number = number;
    as_next.start = newest.end();
    as_next.capacity = log_block_up(bytes) - kLogBlockBytes;  // it may have been cut besides
    ASHLAR_TRY_ASSIGN(const std::unique_ptr<SegmentSource> source,
                      open_listed(env_, folder_, as_next));
    ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> frame,
                      read_frame(*source, newest.generation, as_next.start, as_next.end()));
    if (frame) return Status::corruption(source->path() + ": offset 0: the header is gone");
  }
  return {};
}

// A segment is there before anything is put into the ring for it: what lies behind the last one
// tells that the next is missing.
Status Replay::check_ring_behind() {
  const SegmentInfo& newest = chain_.back().info;
  if (ring_ == nullptr || end_.position != newest.end() || generation_ended_) return {};
  // A live writer may have gone on since the segments were listed.
  ASHLAR_TRY_ASSIGN(const SegmentListing now, list_segments(env_, folder_));
  const bool goes_on = std::any_of(now.segments.begin(), now.segments.end(),
                                   [&](const auto& info) { return info.start == newest.end(); });
  if (goes_on) return {};
  for (uint64_t at = newest.end(); at < newest.end() + newest.capacity; ++at) {
    ASHLAR_TRY_ASSIGN(const std::string_view bytes, ring_->read(at, kFrameHeaderBytes));
    const std::optional<FrameHeader> header = decode_frame_header(bytes);
    if (!header || header->sequence < end_.last_sequence) continue;
    // Spares the reading of most of what only looks like a frame: each of those before this one had
    // a commit at most.
    const uint64_t frames_before = (at - newest.end()) / kFrameHeaderBytes + 1;
    if (sequence_known_ && header->sequence > end_.last_sequence + frames_before) continue;
    ASHLAR_TRY_ASSIGN(const std::optional<VerifiedFrame> frame,
                      read_frame(*ring_, newest.generation, at, UINT64_MAX));
    if (!frame) continue;
    return Status::corruption(file_name(newest) +
                              ": the log segment behind it is missing, position " +
                              std::to_string(newest.end()));
  }
  return {};
}

// [LOG-14]
Status write_again(const LogRange& range, const SegmentInfo& info, File* file) {
  const uint64_t start = std::max(log_block_down(range.start), info.start);
  if (start >= std::min(range.end, info.end())) return {};
  ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());  // the padding at its end may be missing
  const uint64_t end = std::min(info.offset_of(std::min(range.end, info.end())), size);
  std::string piece;
  for (uint64_t offset = info.offset_of(start); offset < end; offset += piece.size()) {
    piece.resize(std::min(kRewrittenBytes, end - offset));
    ASHLAR_TRY(file->read(offset, piece.data(), piece.size()));
    ASHLAR_TRY(file->write(offset, piece));
  }
  return {};
}

// Copies the part of `range` that lies in the segment from the ring to it, block by block.
Status copy_from_ring(RingSource& ring, const LogRange& range, const SegmentInfo& info,
                      File* file) {
  const uint64_t end = std::min(range.end, info.end());
  uint64_t position = std::max(range.start, info.start);
  while (position < end) {
    const uint64_t next = std::min(log_block_down(position) + kLogBlockBytes, end);
    ASHLAR_TRY_ASSIGN(const std::string_view bytes, ring.read(position, next - position));
    ASHLAR_TRY(file->write(info.offset_of(position), bytes));
    position = next;
  }
  return {};
}

}  // namespace

Result<LogEnd> replay_log(Env& env, const std::string& folder, uint64_t from,
                          const std::function<Status(const LogFrame&)>& visit,
                          const ReplayOptions& options) {
  return Replay(env, folder, from, visit, options).run();
}

Status complete_newest_generation(Env& env, const std::string& folder, const LogEnd& end) {
  if (end.segments.empty()) return {};
  std::unique_ptr<RingSource> ring;
  if (!end.ring_ranges.empty()) {
    ASHLAR_TRY_ASSIGN(ring, RingSource::open(env, folder));
    if (!ring) return Status::corruption(join_path(folder, kLogRingName) + ": is missing");
  }
  for (const SegmentInfo& info : end.segments) {
    if (info.generation != end.segments.back().generation) continue;
    ASHLAR_TRY_ASSIGN(
        const std::unique_ptr<File> file,
        env.open_file(segment_path(folder, info.number), {.mode = OpenMode::kReadWrite}));
    ASHLAR_TRY(write_again({end.durable, end.position}, info, file.get()));
    for (const LogRange& range : end.ring_ranges) {
      ASHLAR_TRY(copy_from_ring(*ring, range, info, file.get()));
    }
    // The rest of the last block: whatever is there must not look like a continuation.
    const uint64_t border = log_block_up(end.position);
    const bool ends_here = end.position > info.start && end.position < info.end();
    if (ends_here && !end.ring_ranges.empty() && end.ring_ranges.back().end == end.position) {
      const std::string zeros(border - end.position, '\0');
      ASHLAR_TRY(file->write(info.offset_of(end.position), zeros));
    }
    // Even if nothing was copied: the last write may have been cut short before it was durable.
    ASHLAR_TRY(file->sync());
  }
  return {};
}

}  // namespace ashlar
