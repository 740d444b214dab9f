#include "db/log/checkpoint.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/operation.h"
#include "base/try.h"
#include "version/current_file.h"
#include "version/database_id.h"
#include "version/file_names.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// Small: nothing is ever read from the ring of a copy.
constexpr std::size_t kCopyRingBytes = 64 << 10;

// Writes commits to a new log of their own, which by default begins at position 0.
class LogCopy {
 public:
  LogCopy(Env& env, const std::string& folder, std::size_t segment_bytes, uint64_t* next_number)
      : env_(env), folder_(folder), next_number_(*next_number) {
    options_.segment_bytes = segment_bytes;
    options_.ring_bytes = kCopyRingBytes;
  }

  // Makes the log take the number and position of that segment, and so continue the earlier ones.
  void replace(const SegmentInfo& segment) {
    first_number_ = segment.number;
    end_ = segment.start;
  }

  // `first` is the sequence of the first commit to come.
  Status begin(SequenceNumber first) {
    const auto new_number = [this] {
      return first_number_ != 0 ? std::exchange(first_number_, 0) : next_number_++;
    };
    ASHLAR_TRY_ASSIGN(writer_, LogWriter::create(env_, folder_, options_,
                                                 {.position = end_, .next_sequence = first},
                                                 new_number, {}, nullptr));
    last_ = first - 1;
    return {};
  }
  bool begun() const { return writer_ != nullptr; }
  SequenceNumber last() const { return last_; }
  uint64_t end() const { return end_; }
  uint64_t generation() const { return writer_->segments().back().generation; }

  Status add(const LogFrame& frame) {
    if (!begun()) ASHLAR_TRY(begin(frame.sequence));
    if (frame.sequence <= last_) return {};
    if (frame.sequence != last_ + 1) {
      return Status::corruption("the log has no commit " + std::to_string(last_ + 1));
    }
    ASHLAR_TRY_ASSIGN(const uint32_t digest, verify_operations(frame.operations));
    ASHLAR_TRY(writer_->append(frame.sequence, frame.operations, digest, &end_));
    last_ = frame.sequence;
    return {};
  }

  // Everything is on stable storage afterwards; *synced is up to where.
  Status finish(uint64_t* synced) {
    ASHLAR_TRY(writer_->close());
    *synced = writer_->durable();
    writer_.reset();
    return {};
  }

 private:
  Env& env_;
  const std::string& folder_;
  uint64_t& next_number_;
  LogOptions options_;
  std::unique_ptr<LogWriter> writer_;
  SequenceNumber last_ = 0;
  uint64_t first_number_ = 0;
  uint64_t end_ = 0;
};

// Whether the commits in [from, to) can be read, and end with `last` if there are any.
bool is_log_intact(const LogRetention& log, uint64_t from, uint64_t to, SequenceNumber last) {
  SequenceNumber found = last;
  const Status read = log.read(from, to, [&](const LogFrame& frame) {
    found = frame.sequence;
    return Status();
  });
  return read.ok() && found == last;
}

// Gives the copy the WAL before `log_start`. The writer may still append to the segment with that
// position, so its commits are copied. The earlier segments are linked.
Status copy_backlog(LogRetention& log, uint64_t log_start, SequenceNumber last_in_tables,
                    const std::string& folder, LogCopy* copy) {
  std::vector<SegmentInfo> segments = log.writer()->segments();
  std::erase_if(segments, [&](const SegmentInfo& info) { return info.start > log_start; });
  if (segments.empty()) return {};
  const SegmentInfo newest = segments.back();
  segments.pop_back();
  if (!is_log_intact(log, newest.start, log_start, last_in_tables)) return {};
  for (const SegmentInfo& info : std::views::reverse(segments)) {
    if (!log.writer()->share(info.number, segment_path(folder, info.number)).ok()) break;
  }
  copy->replace(newest);
  return log.read(newest.start, log_start, [&](const LogFrame& frame) { return copy->add(frame); });
}

Status place_files(const Version& version, const PlaceCheckpointFile& place) {
  const auto put = [&](FileType type, const auto& stored) -> Status {
    const auto& summary = stored.summary;
    return place({stored.path(), stored.reader->file(), file_name(type, summary.file_number),
                  summary.file_bytes, summary.file_checksum,
                  [&] { return stored.reader->verify({}); }});
  };
  for (const auto& table : version.all_tables()) ASHLAR_TRY(put(FileType::kTable, *table));
  for (const auto& [number, file] : version.value_files) {
    ASHLAR_TRY(put(FileType::kValues, *file));
  }
  return {};
}

}  // namespace

// The end of the log is noted first, then the version: so every value file that a commit up to
// there points to is in the version, or its commit's memtable is. The version keeps its files; the
// log is copied before them, as all that is written meanwhile stays in it.
Status copy_database(const CheckpointSource& source, const std::string& folder,
                     const PlaceCheckpointFile& place, CheckpointInfo* info, CheckpointLog log) {
  Env& env = source.context.env.env_for_copies();
  std::optional<LogRetention::Hold> hold(std::in_place, source.log);
  uint64_t end = source.log_end();
  // What the copy says of the log must stay true when the power fails.
  if (LogWriter* const writer = source.log.writer()) ASHLAR_TRY(writer->sync(end));
  const VersionSet::Frozen frozen = source.versions.freeze();
  // A frozen state has all of these.
  ASHLAR_CHECK(frozen.state.log_start && frozen.state.next_file_number &&
               frozen.state.last_sequence);
  end = std::max(end, frozen.state.log_synced.value_or(0));  // [PURGE-2]
  if (info->on_moment) info->on_moment();
  const uint64_t log_start = *frozen.state.log_start;
  const SequenceNumber last_in_tables = *frozen.state.last_sequence;
  uint64_t next_number = *frozen.state.next_file_number;
  info->taken_us = env.wall_clock_us();
  info->database_id = source.versions.database_id();
  info->log_position = std::max(end, log_start);

  VersionEdit state = frozen.state;
  const uint64_t manifest_number = next_number++;
  // A segment is allocated in full, and a backup disk may have little room.
  const uint64_t needed_bytes = log == CheckpointLog::kWithBacklog
                                    ? UINT64_MAX
                                    : log_block_up(info->log_position - log_start) + kLogBlockBytes;
  LogCopy copy(env, folder, std::min<uint64_t>(source.plan.segment_bytes, needed_bytes),
               &next_number);
  if (log == CheckpointLog::kWithBacklog && source.versions.has_history() &&
      source.log.writer() != nullptr) {
    source.log.backlog().link_value_files(folder, manifest_number);
    ASHLAR_TRY(copy_backlog(source.log, log_start, last_in_tables, folder, &copy));
  }
  state.log_start = copy.end();
  ASHLAR_TRY(
      source.log.read(log_start, end, [&](const LogFrame& frame) { return copy.add(frame); }));
  hold.reset();
  if (!copy.begun()) ASHLAR_TRY(copy.begin(last_in_tables + 1));
  info->last_sequence = copy.last();
  info->copy_generation = copy.generation();
  uint64_t synced = 0;
  ASHLAR_TRY(copy.finish(&synced));
  ASHLAR_TRY(place_files(*frozen.version, place));

  // Another database from now on, so that nobody takes the files of one for the other's.
  state.database_id = copied_database_id(env.random(), info->database_id);
  state.next_file_number = next_number;
  state.log_synced = synced;
  ASHLAR_TRY(ManifestWriter::create(env, folder, manifest_number, state).status());
  return write_current(env, folder, manifest_number);
}

}  // namespace ashlar
