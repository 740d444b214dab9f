#include "db/write/huge_values.h"

#include <string>
#include <utility>

#include "base/best_effort.h"
#include "base/try.h"
#include "table/values/value_file.h"
#include "version/file_names.h"

namespace ashlar {

HugeValues::HugeValues(const EngineContext& context, Counters& counters, const Health& health,
                       MemoryPools& pools, VersionSet& versions, MemoryManager& memory,
                       LogRetention& log, Hooks hooks)
    : context_(context),
      counters_(counters),
      health_(health),
      pools_(pools),
      versions_(versions),
      memory_(memory),
      log_(log),
      hooks_(std::move(hooks)) {}

Status HugeValues::add_huge_set(std::string_view key, std::string_view value,
                                uint64_t expires_at_ms, Commit* commit) {
  Result<ValuePointer> pointer = write_huge_value(key, value, commit);
  SpaceRequest request{.is_huge_value = true};
  while (pointer.status().is(StatusCode::kNoSpace) && hooks_.find_space(&request)) {
    (void)versions_.make_ready();  // removes the file of an attempt whose edit failed
    pointer = write_huge_value(key, value, commit);
  }
  ASHLAR_TRY(pointer.status());
  commit->set_pointer(key, *pointer, expires_at_ms);
  return {};
}

Result<ValuePointer> HugeValues::write_huge_value(std::string_view key, std::string_view value,
                                                  Commit* commit) {
  ASHLAR_TRY(health_.writable());
  ASHLAR_TRY(log_.writer()->restore_ballast());  // [LOG-10]
  uint64_t number = 0;
  {
    // Within the lock, so that a merge either finds it staged or gives up older files only.
    const Locked lock(mutex_);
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
  } file{context_.env, path};
  ASHLAR_TRY_ASSIGN(auto builder,
                    ValueFileBuilder::create(context_.env, path, number, false, &pools_.budget,
                                             context_.options.compression));
  ASHLAR_TRY_ASSIGN(const ValuePointer pointer, builder->add(key, value));
  ASHLAR_TRY_ASSIGN(const ValueFileSummary summary, builder->finish());
  ASHLAR_TRY(context_.env.sync_folder(context_.path));
  ASHLAR_TRY(log_.archive(path));  // [ARCHIVE-1]
  if (versions_.has_history()) log_.backlog().keep_value_file(path, number, summary.file_bytes);
  ASHLAR_TRY(versions_.make_ready());
  VersionSet::Opened opened;
  ASHLAR_TRY_ASSIGN(auto stored, versions_.open_value_file(summary, HugeBuffer()));
  opened.value_files.push_back(std::move(stored));
  VersionEdit edit;
  edit.added_value_files.push_back(summary);
  file.is_named = true;  // by the manifest, even if that says otherwise
  ASHLAR_TRY(versions_.apply(std::move(edit), opened, memory_.publisher()));
  counters_.flush_bytes.fetch_add(summary.file_bytes, std::memory_order_relaxed);
  return pointer;
}

// At once, as whoever tries again and again would fill the disk, and no commit comes to begin the
// idle check, which sees to those that a merge keeps for the moment.
void HugeValues::abandon(Commit* commit) noexcept {
  if (!commit->has_value_files()) return;
  if (health_.has_failed()) {
    // The log may hold the commit all the same: merges have to leave its files alone.
    (void)commit->take_value_files();
    return;
  }
  unstage(commit);
  // Otherwise the next compaction removes the files.
  best_effort([&] {
    hooks_.drop_unneeded_values();
    hooks_.schedule_idle_check();
  });
}

void HugeValues::unstage(Commit* commit) noexcept {
  if (!commit->has_value_files()) return;
  const std::vector<uint64_t> written = commit->take_value_files();
  const Locked lock(mutex_);
  for (const uint64_t number : written) staged_value_files_.erase(number);
}

void HugeValues::note_in_memtable(const Memtable* memtable, uint64_t file_number) {
  const Locked lock(mutex_);
  unflushed_value_files_[memtable].insert(file_number);
}

void HugeValues::note_copied(const Memtable* memtable, const Memtable* copy) {
  const Locked lock(mutex_);
  auto files = unflushed_value_files_.extract(memtable);
  if (files.empty()) return;
  files.key() = copy;
  unflushed_value_files_.insert(std::move(files));
}

void HugeValues::note_flushed(const Memtable* memtable) {
  const Locked lock(mutex_);
  unflushed_value_files_.erase(memtable);
}

std::set<uint64_t> HugeValues::pending_value_files() const {
  const Locked lock(mutex_);
  std::set<uint64_t> files(staged_value_files_.begin(), staged_value_files_.end());
  for (const auto& [memtable, numbers] : unflushed_value_files_) {
    files.insert(numbers.begin(), numbers.end());
  }
  return files;
}

std::vector<uint64_t> HugeValues::missing_value_files() const {
  std::vector<uint64_t> missing;
  const Locked lock(mutex_);
  const auto version = versions_.current();
  for (const auto& [memtable, numbers] : unflushed_value_files_) {
    for (const uint64_t number : numbers) {
      if (!version->value_files.contains(number)) missing.push_back(number);
    }
  }
  return missing;
}

}  // namespace ashlar
