#include "db/log/log_retention.h"

#include <algorithm>
#include <utility>

#include "base/best_effort.h"
#include "base/check.h"
#include "base/mutants.h"
#include "base/try.h"
#include "env/privacy.h"
#include "version/file_names.h"
#include "wal/log_segment.h"

namespace ashlar {
namespace {

// Beside a busy writer the log may have to be read again.
constexpr int kLogAttempts = 100;
// As much as the first segment of a log of the usual size. The first rest fits it to the data.
constexpr uint64_t kFirstReserveBytes = kShortLogSegmentBytes;

}  // namespace

LogRetention::LogRetention(const EngineContext& context, const Counters& counters,
                           MemoryPools& pools, VersionSet& versions)
    : context_(context),
      counters_(counters),
      pools_(pools),
      versions_(versions),
      backlog_(context.env, context.path) {}

void LogRetention::set_backlog_limit(uint64_t bytes) {
  constexpr uint64_t kShareOfVolume = 4;
  const uint64_t volume = context_.env.volume_bytes(context_.path) / context_.hosting.volume_share;
  backlog_.set_limit(std::min(bytes, volume / kShareOfVolume));
  const uint64_t kept_bytes = backlog_.kept_bytes();
  if (log_ == nullptr || kept_bytes <= bytes) return;
  // An idle database has no flush that would free the space. After a failure the next flush does.
  static_cast<void>(release(versions_.log_bounds().start).ok());
  if (backlog_.kept_bytes() < kept_bytes) log_->drop_spares();
}

LogRetention::Hold::Hold(LogRetention& retention) : retention_(retention) {
  const Locked lock(retention_.mutex_);
  ++retention_.holds_;
}

LogRetention::Hold::~Hold() {
  {
    const Locked lock(retention_.mutex_);
    if (--retention_.holds_ > 0) return;
  }
  if (!retention_.log_) return;
  // The next flush tries again after any failure.
  best_effort([&] {
    (void)retention_.release(0);
    if (retention_.counters_.nobody_writes()) retention_.log_->drop_spares();
  });
}

Status LogRetention::release(uint64_t position) {
  const Locked lock(mutex_);
  releasable_ = std::max(releasable_, position);
  return release_unneeded(true);
}

bool LogRetention::drop_backlog() {
  if (!versions_.has_history()) return false;
  const Locked lock(mutex_);
  releasable_ = std::max(releasable_, versions_.log_bounds().start);
  static_cast<void>(release_unneeded(false).ok());  // the next flush tries again
  log_->drop_spares();
  return true;
}

Status LogRetention::release_unneeded(bool keeps_backlog) {
  if (holds_ > 0 && !ASHLAR_MUTANT("log-hold-ignored")) return {};
  if (!versions_.has_history()) return log_->release(releasable_);
  const std::vector<SegmentInfo> segments = log_->segments();
  const uint64_t position =
      std::min(releasable_, backlog_.prune(segments, log_->end(), keeps_backlog));
  // The archive does not wait for the backlog.
  for (std::size_t i = 1; i < segments.size() && segments[i].start <= releasable_; ++i) {
    if (!archive_ || segments[i].start > log_->durable()) break;
    if (segments[i].start <= archived_end_) continue;
    ASHLAR_TRY(archive(versions_.path_of(FileType::kLog, segments[i - 1].number)));
    archived_end_ = segments[i].start;
  }
  return log_->release(position);
}

Status LogRetention::read(uint64_t from, uint64_t to,
                          const std::function<Status(const LogFrame&)>& take) const {
  if (from >= to) return {};
  Status last;
  for (int attempt = 0; attempt < kLogAttempts; ++attempt) {
    bool reached = false;
    Status taken;
    const auto replayed =
        replay_log(context_.env, context_.path, from, [&](const LogFrame& frame) -> Status {
          reached = frame.position >= to;
          if (!reached) taken = take(frame);
          return reached ? Status::aborted("far enough") : taken;
        });
    if (!taken.ok()) return taken;
    if (reached || replayed.ok()) return {};
    // The writer beside a reader gives up segments that it no longer needs.
    if (context_.options.read_only && replayed.status().is(StatusCode::kCorruption)) {
      return Status::busy("the database changed while it was copied: " +
                          std::string(replayed.status().message()));
    }
    last = replayed.status();
    if (!last.is(StatusCode::kBusy)) return last;
  }
  return last;
}

Status LogRetention::remove_segment(uint64_t number) {
  Status removed = context_.env.remove(versions_.path_of(FileType::kLog, number));
  return removed.is(StatusCode::kNotFound) ? Status() : removed;
}

bool LogRetention::try_to_allocate(const std::string& path, uint64_t bytes) {
  const auto file = context_.env.open_file(path, {.mode = OpenMode::kCreate});
  if (!file.ok()) return false;
  if ((*file)->allocate(bytes).ok()) return true;
  static_cast<void>(context_.env.remove(path));
  return false;
}

void LogRetention::allocate_files_ahead() {
  has_new_ring_ = try_to_allocate(join_path(context_.path, kNewLogRingName), kSmallestRingBytes);
  const uint64_t number = versions_.new_file_number();
  if (try_to_allocate(segment_path(context_.path, number), kLogBlockBytes + kFirstReserveBytes))
    reserve_number_ = number;
}

// The folder may have been replaced, so only files that never hold commits are removed.
void LogRetention::remove_unused_files() {
  Env& env = context_.env;
  if (has_new_ring_) static_cast<void>(env.remove(join_path(context_.path, kNewLogRingName)));
  if (reserve_number_ == 0) return;
  const auto file = env.open_file(segment_path(context_.path, reserve_number_), {});
  if (file.ok() && !read_segment_header(**file).value_or(SegmentHeader()))
    static_cast<void>(remove_segment(reserve_number_));
}

// The writer replaces a file that fails here, and reports a lasting error.
void LogRetention::hand_over_files(LogOptions* options) {
  Env& env = context_.env;
  if (has_new_ring_) {
    has_new_ring_ = !env.rename(join_path(context_.path, kNewLogRingName),
                                join_path(context_.path, kLogRingName))
                         .ok();
  }
  if (reserve_number_ == 0) return;
  const auto file =
      env.open_file(segment_path(context_.path, reserve_number_), {.mode = OpenMode::kReadWrite});
  if (file.ok() && (*file)->sync().ok()) {
    options->reserve_number = reserve_number_;
  } else {
    static_cast<void>(remove_segment(std::exchange(reserve_number_, 0)));
  }
}

Status LogRetention::start(const LogEnd& end, SequenceNumber next_sequence, std::size_t small_bytes,
                           uint64_t ballast_bytes) {
  LogOptions log_options;
  log_options.first_ballast_bytes = ballast_bytes;
  log_options.small_bytes = small_bytes;
  log_options.segment_bytes = pools_.plan.segment_bytes;
  log_options.ring_bytes = pools_.plan.ring_bytes;
  log_options.ballast_bytes = pools_.plan.ballast_bytes;
  log_options.prewrite = context_.options.durability == Durability::kDisk;
  log_options.spare_segments = pools_.plan.spare_segments(log_options.prewrite);
  LogStart first;
  // Recovery refuses a log that ends earlier.
  ASHLAR_CHECK(end.position >= versions_.log_bounds().synced);
  first.position = end.position;
  first.next_sequence = next_sequence;
  for (const uint64_t number : end.leftovers) {
    if (std::ranges::count(end.finished, number, &SegmentInfo::number) > 0) continue;
    ASHLAR_TRY(remove_segment(number));
  }
  if (context_.hosting.memory_env == nullptr) log_options.first_reserve_bytes = kFirstReserveBytes;
  hand_over_files(&log_options);
  set_backlog_limit(context_.options.log_retention);
  if (versions_.has_history()) ASHLAR_TRY(backlog_.load());
  std::vector<SegmentInfo> kept = end.finished;
  kept.insert(kept.end(), end.segments.begin(), end.segments.end());
  // A database that is only ever opened briefly has no flush to prune the backlog.
  const auto create = [&](bool keeps_backlog) -> Status {
    const uint64_t from =
        versions_.has_history() ? backlog_.prune(kept, end.position, keeps_backlog) : UINT64_MAX;
    while (kept.size() > end.segments.size() && kept[1].start <= from) {
      const std::string path = versions_.path_of(FileType::kLog, kept.front().number);
      ASHLAR_TRY(archive(path));  // [ARCHIVE-1] A crash may have kept it from the archive.
      ASHLAR_TRY(remove_segment(kept.front().number));
      kept.erase(kept.begin());
    }
    ASHLAR_TRY_ASSIGN(log_,
                      LogWriter::create(
                          context_.env, context_.path, log_options, first,
                          [this] { return versions_.new_file_number(); }, kept, &pools_.budget));
    return {};
  };
  Status created = create(true);
  if (created.is(StatusCode::kNoSpace) && versions_.has_history()) created = create(false);
  ASHLAR_TRY(created);
  if (!context_.options.log_archive.empty()) {
    log_->set_archive([this](const std::string& segment) { return archive_->add(segment); });
  }
  if (!archive_ || kept.empty()) return {};
  // Adding a segment again compares all its bytes. For the backlog that waits until its removal.
  std::erase_if(kept, [&](const SegmentInfo& info) {
    return info.start < end.segments.front().start &&
           context_.env.is_name_taken(segment_path(context_.options.log_archive, info.number));
  });
  archive_finished(kept);
  if (kept.size() > end.segments.size()) return {};
  const Locked lock(mutex_);
  archived_end_ = end.segments.front().start;
  return {};
}

// Nothing may go to a folder that is another database's, also when the log is closed again.
Status LogRetention::open_archive() {
  if (context_.options.log_archive.empty()) return {};
  LogArchive opened = log_archive();
  const bool is_new = !context_.env.is_name_taken(context_.options.log_archive);
  ASHLAR_TRY(opened.open(versions_.database_id()));
  if (is_new) Privacy::of(context_.env, context_.path).apply(context_.options.log_archive);
  archive_.emplace(std::move(opened));
  return {};
}

// A database that is about to be made has none yet: one that is there is another's.
Status LogRetention::check_new_archive() const {
  return context_.options.log_archive.empty() ? Status() : log_archive().check(std::nullopt);
}

LogArchive LogRetention::log_archive() const {
  return {context_.env, context_.env.absolute_path(context_.options.log_archive)};
}

// Hands over segments that nobody writes to again, though they are not in tables yet: a backup can
// be brought forward to where the log ended when the database was closed. In order, as a gap would
// be in the way of all behind it; what fails is tried again when the log is released.
void LogRetention::archive_finished(const std::vector<SegmentInfo>& segments) {
  if (!archive_) return;
  for (const SegmentInfo& info : segments) {
    const Status added = archive_->add(versions_.path_of(FileType::kLog, info.number));
    if (added.ok()) continue;
    return context_.log(LogLevel::kWarning,
                        "the archive lacks the end of the log: " + added.to_string());
  }
}

void LogRetention::archive_rest() {
  if (!archive_) return;
  auto left = list_segments(context_.env, context_.path);
  if (!left.ok()) return;
  const Locked lock(mutex_);
  const uint64_t archived = archived_end_;
  std::erase_if(left->segments, [&](const SegmentInfo& info) { return info.start < archived; });
  archive_finished(left->segments);
}

LogStatistics LogRetention::statistics() const {
  return log_ ? log_->statistics() : measure_log();
}

// The files of a log that another process may be writing: what it removes meanwhile is left out.
LogStatistics LogRetention::measure_log() const {
  LogStatistics log;
  const auto entries = context_.env.list(context_.path);
  if (!entries.ok()) return log;
  for (const DirectoryEntry& entry : *entries) {
    if (!parse_segment_name(entry.name)) continue;
    const auto file = context_.env.open_file(join_path(context_.path, entry.name), {});
    const Result<uint64_t> bytes = file.ok() ? (*file)->size() : file.status();
    if (!bytes.ok()) continue;
    ++log.segments;
    log.segment_bytes += *bytes;
  }
  return log;
}

}  // namespace ashlar
