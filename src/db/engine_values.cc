// Huge values, of kHugeValueBytes and more: each has had a file of its own since before its commit.
#include <mutex>
#include <new>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/value_references.h"
#include "db/engine.h"
#include "table/values/value_file.h"
#include "version/file_names.h"

namespace ashlar {

Status Engine::add_huge_set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                            Commit* commit) {
  Result<ValuePointer> pointer = write_huge_value(key, value, commit);
  // What was overwritten may be in the way, until nothing in memory points to it.
  if (pointer.status().is(StatusCode::kNoSpace) && flush().ok()) {
    (void)versions_.make_ready();  // so may the file of an attempt whose edit failed
    drop_unneeded_values();
    collect_retired();
    pointer = write_huge_value(key, value, commit);
  }
  ASHLAR_TRY(pointer.status());
  commit->set_pointer(key, *pointer, expires_at_ms);
  return {};
}

Result<ValuePointer> Engine::write_huge_value(std::string_view key, std::string_view value,
                                              Commit* commit) {
  ASHLAR_TRY(writable());
  uint64_t number = 0;
  {
    // Within the lock, so that a merge either finds it staged or gives up older files only.
    const std::lock_guard lock(background_mutex_);
    number = versions_.new_file_number();
    commit->add_value_file(number);
    staged_value_files_.insert(number);
  }
  const std::string path = versions_.path_of(FileType::kValues, number);
  // Whoever tries again and again would fill the disk.
  struct Unnamed {
    ~Unnamed() {
      if (!is_named) remove_if_possible(env, path);
    }
    Env& env;
    const std::string& path;
    bool is_named = false;
  } file{env_, path};
  ASHLAR_TRY_ASSIGN(auto builder, ValueFileBuilder::create(env_, path, number, false, &budget_,
                                                           options_.compression));
  ASHLAR_TRY_ASSIGN(const ValuePointer pointer, builder->add(key, value));
  ASHLAR_TRY_ASSIGN(const ValueFileSummary summary, builder->finish());
  ASHLAR_TRY(env_.sync_folder(path_));
  if (archive_) ASHLAR_TRY(archive_->add(path));  // [ARCHIVE-1]
  ASHLAR_TRY(versions_.make_ready());
  VersionSet::Opened opened;
  ASHLAR_TRY_ASSIGN(auto stored, versions_.open_value_file(summary, HugeBuffer()));
  opened.value_files.push_back(std::move(stored));
  VersionEdit edit;
  edit.added_value_files.push_back(summary);
  file.is_named = true;  // by the manifest, even if that says otherwise
  ASHLAR_TRY(versions_.apply(std::move(edit), opened, jobs_->publish));
  flush_bytes_.fetch_add(summary.file_bytes, std::memory_order_relaxed);
  return pointer;
}

void Engine::note_value_file(const Operation& operation) {
  ValuePointer pointer;
  if (!operation.value_is_pointer || !ValuePointer::decode(operation.value, &pointer)) return;
  huge_value_bytes_ += pointer.length;
  const std::lock_guard lock(background_mutex_);
  unflushed_value_files_[active_.get()].insert(pointer.file_number);
}

// At once, as whoever tries again and again would fill the disk, and no commit comes to begin the
// idle check, which sees to those that a merge keeps for the moment.
void Engine::abandon(Commit* commit) noexcept {
  if (!commit->has_value_files()) return;
  if (failed_.load(std::memory_order_acquire)) {
    // The log may hold the commit all the same: merges have to leave its files alone.
    (void)commit->take_value_files();
    return;
  }
  unstage(commit);
  try {
    drop_unneeded_values();
    schedule_idle_check();
  } catch (const std::bad_alloc&) {  // the next merge does it
  }
}

void Engine::unstage(Commit* commit) noexcept {
  if (!commit->has_value_files()) return;
  const std::vector<uint64_t> written = commit->take_value_files();
  const std::lock_guard lock(background_mutex_);
  for (const uint64_t number : written) staged_value_files_.erase(number);
}

std::set<uint64_t> Engine::pending_value_files() const {
  const std::lock_guard lock(background_mutex_);
  std::set<uint64_t> files(staged_value_files_.begin(), staged_value_files_.end());
  for (const auto& [memtable, numbers] : unflushed_value_files_) {
    files.insert(numbers.begin(), numbers.end());
  }
  return files;
}

// Those of values that were overwritten before they were flushed, and of commits that were refused:
// no merge ever comes by them.
void Engine::drop_unneeded_values() {
  if (versions_.current()->value_files.empty()) return;
  if (failed_.load(std::memory_order_acquire)) return;  // the log may hold a commit that failed
  const std::unique_lock tree(tree_mutex_, std::try_to_lock);
  if (!tree.owns_lock()) return;  // a merge has it, which removes them when it ends
  // In this order; see Merge::install().
  const uint64_t limit = versions_.new_file_number();
  const std::set<uint64_t> pending = pending_value_files();
  VersionEdit edit;
  remove_unreferenced_value_files(*versions_.current(), pending, limit, &edit);
  if (edit.removed_value_files.empty()) return;
  const Status applied = versions_.apply(std::move(edit), {}, jobs_->publish);
  if (!applied.ok()) {
    log(LogLevel::kWarning, "values that nothing needs were not removed: " + applied.to_string());
  }
  schedule_collection(std::chrono::milliseconds::zero());
}

}  // namespace ashlar
