#include "db/log/checkpoint.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "base/check.h"
#include "base/operation.h"
#include "base/try.h"
#include "version/current_file.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

// Small: nothing is ever read from the ring of a copy.
constexpr std::size_t kCopyRingBytes = 64 << 10;

// Writes commits to a new log of their own, which begins at position 0.
class LogCopy {
 public:
  LogCopy(Env& env, const std::string& folder, std::size_t segment_bytes, uint64_t* next_number)
      : env_(env), folder_(folder), next_number_(*next_number) {
    options_.segment_bytes = segment_bytes;
    options_.ring_bytes = kCopyRingBytes;
  }

  // `first` is the sequence of the first commit to come.
  Status begin(SequenceNumber first) {
    ASHLAR_TRY_ASSIGN(writer_, LogWriter::create(
                                   env_, folder_, options_, {.position = 0, .next_sequence = first},
                                   [this] { return next_number_++; }, {}, nullptr));
    last_ = first - 1;
    return {};
  }
  bool begun() const { return writer_ != nullptr; }
  SequenceNumber last() const { return last_; }

  Status add(const LogFrame& frame) {
    if (!begun()) ASHLAR_TRY(begin(frame.sequence));
    if (frame.sequence <= last_) return {};
    if (frame.sequence != last_ + 1) {
      return Status::corruption("the log has no commit " + std::to_string(last_ + 1));
    }
    ASHLAR_TRY_ASSIGN(const uint32_t digest, verify_operations(frame.operations));
    uint64_t end = 0;
    ASHLAR_TRY(writer_->append(frame.sequence, frame.operations, digest, &end));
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
};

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
                     const PlaceCheckpointFile& place, CheckpointInfo* info) {
  Env& env = source.context.env;
  std::optional<LogRetention::Hold> hold(std::in_place, source.log);
  uint64_t end = source.log_end();
  // What the copy says of the log must stay true when the power fails.
  if (LogWriter* const writer = source.log.writer()) ASHLAR_TRY(writer->sync(end));
  const VersionSet::Frozen frozen = source.versions.freeze();
  // A frozen state has all of these.
  ASHLAR_CHECK(frozen.state.log_start && frozen.state.next_file_number &&
               frozen.state.last_sequence);
  end = std::max(end, frozen.state.log_synced.value_or(0));  // [PURGE-2]
  const uint64_t log_start = *frozen.state.log_start;
  const SequenceNumber last_in_tables = *frozen.state.last_sequence;
  uint64_t next_number = *frozen.state.next_file_number;
  info->taken_us = env.wall_clock_us();
  info->database_id = source.versions.database_id();
  info->log_position = std::max(end, log_start);

  VersionEdit state = frozen.state;
  const uint64_t manifest_number = next_number++;
  LogCopy copy(env, folder, source.plan.segment_bytes, &next_number);
  ASHLAR_TRY(
      source.log.read(log_start, end, [&](const LogFrame& frame) { return copy.add(frame); }));
  hold.reset();
  if (!copy.begun()) ASHLAR_TRY(copy.begin(last_in_tables + 1));
  info->last_sequence = copy.last();
  uint64_t synced = 0;
  ASHLAR_TRY(copy.finish(&synced));
  ASHLAR_TRY(place_files(*frozen.version, place));

  // Another database from now on, so that nobody takes the files of one for the other's.
  state.database_id = env.random();
  state.next_file_number = next_number;
  state.log_start = 0;
  state.log_synced = synced;
  ASHLAR_TRY(ManifestWriter::create(env, folder, manifest_number, state).status());
  return write_current(env, folder, manifest_number);
}

}  // namespace ashlar
