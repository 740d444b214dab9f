#include "tools/backup/folder_upkeep.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/try.h"
#include "care/backup.h"
#include "care/backup_index.h"

namespace ashlar::tools {
namespace {

constexpr std::chrono::seconds kShortestCheckPause{2};
// The checks take at most one part in so many of the time.
constexpr int kCheckPauseFactor = 100;
constexpr std::chrono::seconds kLongestCheckPause{600};
constexpr std::chrono::seconds kFailedMergePause{5};

}  // namespace

void FolderUpkeep::merge(uint64_t database_id, uint64_t newest) {
  if (std::exchange(merged_database_id_, database_id) != database_id || !merger_) {
    merger_.emplace(env_, CommitLog(env_, folder_, database_id));
  }
  CommitMerger& merger = *merger_;
  if (!merger.has_work(newest) || std::chrono::steady_clock::now() < next_merge_) return;
  const auto merge_next = [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const auto bases, read_base_backups(env_, folder_));
    ASHLAR_TRY_ASSIGN(const CommitMerger::Merged merged, merger.merge(bases, newest));
    if (merged.until_us != 0) loop_.note_merge(merged.until_us);
    if (merged.has_met_damage) read_again();
    return {};
  };
  const Status status = merge_next();
  loop_.report("merging commit files", status);
  if (status.ok()) return;
  loop_.note_any_change();
  next_merge_ = std::chrono::steady_clock::now() + kFailedMergePause;
}

bool FolderUpkeep::finds_damage(const BaseBackup& newest, const std::function<bool()>& goes_on) {
  const auto begun = std::chrono::steady_clock::now();
  const bool reads = must_read_ && begun >= next_read_;
  if (!reads && begun < next_check_) return false;
  const Status status = check(newest, reads, goes_on);
  const auto ended = std::chrono::steady_clock::now();
  (reads ? next_read_ : next_check_) =
      ended + std::clamp<std::chrono::nanoseconds>(kCheckPauseFactor * (ended - begun),
                                                   kShortestCheckPause, kLongestCheckPause);
  if (reads) must_read_ = false;
  const bool is_damaged = status.is(StatusCode::kCorruption);
  // Damage that keeps coming back must not fill the disk with base backups.
  damage_pause_ = is_damaged
                      ? std::clamp(4 * damage_pause_, kShortestCheckPause, kLongestCheckPause)
                      : std::chrono::seconds(0);
  if (is_damaged) next_read_ = next_check_ = ended + damage_pause_;
  loop_.report("checking the backup", is_damaged ? Status() : status);
  if (is_damaged)
    loop_.note(fmt::format("warning: {}; starting a new base backup", status.message()));
  return is_damaged;
}

Status FolderUpkeep::check(const BaseBackup& newest, bool reads,
                           const std::function<bool()>& goes_on) const {
  ASHLAR_TRY_ASSIGN(const auto numbers, backup_numbers(env_, folder_));
  if (!std::ranges::binary_search(numbers, newest.number)) {
    return Status::corruption(backup_path(folder_, newest.number) + " is missing");
  }
  // A restore starts with the highest number.
  for (const uint64_t number : std::set{newest.number, numbers.back()}) {
    ASHLAR_TRY(check_backup(env_, folder_, number, reads ? kQuickCheckBytes : 0));
  }
  const CommitLog log(env_, folder_, newest.database_id);
  ASHLAR_TRY_ASSIGN(const CommitSurvey survey, log.survey({&newest, 1}));
  const BackupReach& reach = survey.reaches.front();
  if (!reach.gap.empty()) return Status::corruption(reach.gap);
  return reads ? log.read_chain(reach, {}, [&](const CommitFile&) { return goes_on(); }) : Status();
}

}  // namespace ashlar::tools
