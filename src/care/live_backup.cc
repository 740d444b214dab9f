#include "care/live_backup.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "base/operation.h"
#include "base/try.h"
#include "base/value_pointer.h"
#include "care/logged_operations.h"
#include "version/history_watch.h"
#include "wal/log_follower.h"

namespace ashlar {
namespace {

constexpr std::size_t kLiveBackupMemoryBytes = std::size_t{64} << 20;
// Files may vanish between being named and being opened.
constexpr int kLiveOpenAttempts = 20;
constexpr std::chrono::milliseconds kLiveOpenPause{5};

// The parts of an engine that a checkpoint needs, and the end of the WAL that goes with them.
class LiveFolder {
 public:
  LiveFolder(Env& env, const std::string& path)
      : context_(path, {.memory_budget = kLiveBackupMemoryBytes, .read_only = true}, env),
        pools_(context_),
        versions_(env, context_.path, &pools_.page_cache, &pools_.budget, &pools_.value_cache),
        log_(context_, counters_, pools_, versions_) {}

  Status open() {
    ASHLAR_TRY(versions_.recover(false));
    ASHLAR_TRY(find_end(kMaximumSequence));
    // The backup gets the history of this manifest, so it ends before any later epoch.
    const History known = versions_.history();
    ASHLAR_TRY_ASSIGN(const History now, HistoryWatch(context_.env, context_.path).current());
    const auto later = std::ranges::mismatch(now.epochs, known.epochs).in1;
    return later != now.epochs.end() && later->base < end_.sequence ? find_end(later->base)
                                                                    : Status();
  }

  uint64_t database_id() const { return versions_.database_id(); }
  Position state() const { return versions_.history().position_of(end_.sequence); }

  Status copy(const std::string& folder, const PlaceCheckpointFile& place, CheckpointInfo* info,
              const BackupProgress& progress) {
    const auto version = versions_.current();
    uint64_t total = version->table_bytes();
    for (const auto& [number, file] : version->value_files) total += file->summary.file_bytes;
    uint64_t done = 0;
    const auto place_and_count = [&](const CheckpointFile& file) -> Status {
      if (!progress(std::exchange(done, done + file.bytes), total)) {
        return Status::aborted("the backup was stopped");
      }
      return place(file);
    };
    ASHLAR_TRY(
        copy_database({context_, pools_.plan, versions_, log_, [this] { return end_.position; }},
                      folder, place_and_count, info, CheckpointLog::kUnflushed));
    if (info->last_sequence == end_.sequence) return {};
    return Status::busy("the database changed while it was copied");
  }

 private:
  // Also stops before a commit whose huge value was written after the manifest was read.
  Status find_end(SequenceNumber limit) {
    const auto version = versions_.current();
    const LogBounds bounds = versions_.log_bounds();
    end_ = {bounds.start, versions_.last_sequence()};
    bool has_stopped = false;
    const auto visit = [&](const LogFrame& frame) {
      has_stopped = frame.sequence > limit;
      for (std::string_view rest = frame.operations; !rest.empty() && !has_stopped;) {
        const Operation operation = take_operation(&rest);
        ValuePointer pointer;
        has_stopped = operation.value_is_pointer && frame.position >= bounds.synced &&
                      ValuePointer::decode(operation.value, &pointer) &&
                      !version->value_files.contains(pointer.file_number);
      }
      if (has_stopped) return Status::aborted("far enough");
      end_ = {frame.position + kFrameHeaderBytes + frame.operations.size(), frame.sequence};
      return Status();
    };
    const auto replayed = replay_log(context_.env, context_.path, bounds.start, visit);
    return has_stopped ? Status() : replayed.status();
  }

  EngineContext context_;
  Counters counters_;
  MemoryPools pools_;
  VersionSet versions_;
  LogRetention log_;
  LogPlace end_;
};

Result<std::unique_ptr<LiveFolder>> open_live_folder(Env& env, const std::string& path) {
  for (int attempt = 1;; ++attempt) {
    auto live = std::make_unique<LiveFolder>(env, path);
    const Status opened = live->open();
    if (opened.ok()) return live;
    if (attempt == kLiveOpenAttempts) return opened;
    env.sleep(kLiveOpenPause);
  }
}

}  // namespace

Result<BackupInfo> back_up_live_folder(
    Env& env, const std::string& database, const std::string& folder,
    const std::function<Status(uint64_t database_id, const Position& state)>& on_state,
    const BackupProgress& progress) {
  return write_backup(env, database, folder,
                      [&](const std::string& own, const PlaceCheckpointFile& place,
                          CheckpointInfo* info) -> Status {
                        ASHLAR_TRY_ASSIGN(const auto live, open_live_folder(env, database));
                        ASHLAR_TRY(on_state(live->database_id(), live->state()));
                        return live->copy(own, place, info, progress);
                      });
}

}  // namespace ashlar
