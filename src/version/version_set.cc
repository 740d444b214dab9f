#include "version/version_set.h"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "base/huge_buffer.h"
#include "base/try.h"
#include "env/thread_pool.h"
#include "version/current_file.h"
#include "version/database_id.h"
#include "version/file_names.h"
#include "wal/log_format.h"

namespace ashlar {
namespace {

// A manifest that has grown beyond this, and to twice of what it began with, is replaced by one
// that begins with the whole state.
constexpr uint64_t kManifestBytesBeforeRestart = 4 << 20;
constexpr uint64_t kSmallManifestBytes = 8 << 10;

// Or for the file that is to take its place.
bool is_needed_for_file(std::string_view name) {
  constexpr std::string_view kNew = ".new";
  if (name.ends_with(kNew)) name.remove_suffix(kNew.size());
  return name == kCurrentFileName || is_unnumbered_log_file(name);
}

std::shared_ptr<const Partition> make_partition(
    uint64_t number, const SharedKey& lower,
    const std::vector<std::pair<Tier, std::shared_ptr<StoredTable>>>& tables) {
  auto partition = std::make_shared<Partition>();
  partition->number = number;
  partition->lower = lower;
  // File numbers rise with time, so the newest fragment has the highest.
  for (auto it = tables.rbegin(); it != tables.rend(); ++it) {
    if (it->first == Tier::kBottom) {
      partition->bottom = it->second;
    } else {
      partition->fragments.push_back(it->second);
    }
  }
  return partition;
}

// The end of a range tombstone counts as a key, though it is not in the range.
bool ends_before(const TableSummary& table, std::string_view key) {
  return table.largest_key < key || (table.range_tombstone_count > 0 && table.largest_key == key);
}

Status misplaced(const StoredTable& table, const char* what, uint64_t owner) {
  return Status::corruption("manifest: table " + std::to_string(table.summary.file_number) + what +
                            std::to_string(owner));
}

Status check_run(const Run& run) {
  for (std::size_t i = 1; i < run.tables.size(); ++i) {
    if (!ends_before(run.tables[i - 1]->summary, run.tables[i]->summary.smallest_key)) {
      return misplaced(*run.tables[i], " overlaps another one of run ", run.number);
    }
  }
  return {};
}

Status check_partition(const Version& version, std::size_t index) {
  const Partition& partition = *version.partitions[index];
  const std::string_view upper = version.upper_bound(index);
  const auto lies_within = [&](const StoredTable& table) {
    return table.summary.smallest_key >= partition.lower &&
           (upper.empty() || ends_before(table.summary, upper));
  };
  for (const auto& fragment : partition.fragments) {
    if (!lies_within(*fragment)) {
      return misplaced(*fragment, " reaches out of partition ", partition.number);
    }
  }
  if (partition.bottom == nullptr || lies_within(*partition.bottom)) return {};
  return misplaced(*partition.bottom, " reaches out of partition ", partition.number);
}

// [VER-2] [VER-3] Ranges and merges lean on it.
Status check_order(const Version& version) {
  for (const auto& run : version.runs) ASHLAR_TRY(check_run(*run));
  for (std::size_t i = 0; i < version.partitions.size(); ++i) {
    const SharedKey& lower = version.partitions[i]->lower;
    if (i == 0 && !lower.empty()) {
      return Status::corruption("manifest: the first partition does not start at the first key");
    }
    if (i > 0 && lower == version.partitions[i - 1]->lower) {
      return Status::corruption("manifest: two partitions start at the same key");
    }
    ASHLAR_TRY(check_partition(version, i));
  }
  return {};
}

// Each file takes a few reads, so many are opened in parallel. The error is that of the first.
template <typename Entries, typename Files, typename Open>
Status open_each(Env& env, const Entries& by_number, Files* files, const Open& open) {
  constexpr std::size_t kFilesPerThread = 64;
  std::vector<const typename Entries::mapped_type*> entries;
  entries.reserve(by_number.size());
  for (const auto& [number, entry] : by_number) entries.push_back(&entry);
  std::vector<Status> outcomes(entries.size());
  files->resize(entries.size());
  ThreadPool openers(
      std::clamp<std::size_t>(entries.size() / kFilesPerThread, 1, env.reads_at_once()));
  openers.run(entries.size(), [&](std::size_t i) {
    auto file = open(*entries[i]);
    outcomes[i] = file.status();
    if (file.ok()) (*files)[i] = std::move(*file);
  });
  for (const Status& outcome : outcomes) ASHLAR_TRY(outcome);
  return {};
}

}  // namespace

VersionSet::VersionSet(Env& env, std::string folder, PageCache* cache, MemoryBudget* budget,
                       ValueCache* value_cache)
    : env_(env),
      folder_(std::move(folder)),
      cache_(cache),
      value_cache_(value_cache),
      budget_(budget),
      partition_bounds_(MemoryUse::kMetadata, budget) {
  auto empty = std::make_shared<Version>();
  empty->complete();
  current_ = std::move(empty);
}

std::string VersionSet::path_of(FileType type, uint64_t number) const {
  return join_path(folder_, file_name(type, number));
}

uint64_t VersionSet::new_file_number() {
  constexpr std::array kTypes{FileType::kManifest, FileType::kLog, FileType::kTable,
                              FileType::kValues};
  while (true) {
    const uint64_t number = next_file_number_.fetch_add(1);
    const auto is_taken = [&](FileType type) { return env_.is_name_taken(path_of(type, number)); };
    if (std::ranges::none_of(kTypes, is_taken)) return number;
  }
}

std::shared_ptr<const Version> VersionSet::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

LogBounds VersionSet::log_bounds() const {
  const std::lock_guard lock(mutex_);
  return {log_start_, log_synced_};
}

Status VersionSet::State::add(const VersionEdit& edit) {
  const auto bad = [](const char* what, uint64_t number) {
    return Status::corruption(std::string("edit ") + what + " " + std::to_string(number));
  };
  for (const uint64_t number : edit.removed_tables) {
    if (tables.erase(number) == 0) return bad("removes an unknown table,", number);
  }
  for (const uint64_t number : edit.removed_partitions) {
    if (partitions.erase(number) == 0) return bad("removes an unknown partition,", number);
  }
  for (const uint64_t number : edit.removed_value_files) {
    if (value_files.erase(number) == 0) return bad("removes an unknown value file,", number);
  }
  for (const PartitionStart& partition : edit.added_partitions) {
    if (!partitions.emplace(partition.number, partition.lower).second) {
      return bad("adds twice partition", partition.number);
    }
  }
  for (const TablePlacement& placement : edit.added_tables) {
    if (placement.tier != Tier::kRun && !partitions.contains(placement.owner)) {
      return bad("adds a table to the unknown partition", placement.owner);
    }
    if (!tables.emplace(placement.table.file_number, placement).second) {
      return bad("adds twice table", placement.table.file_number);
    }
  }
  for (const ValueFileSummary& file : edit.added_value_files) {
    if (!value_files.emplace(file.file_number, file).second) {
      return bad("adds twice value file", file.file_number);
    }
  }
  return {};
}

VersionEdit VersionSet::State::whole() const {
  VersionEdit edit;
  for (const auto& [number, lower] : partitions) edit.added_partitions.push_back({number, lower});
  for (const auto& [number, placement] : tables) edit.added_tables.push_back(placement);
  for (const auto& [number, file] : value_files) edit.added_value_files.push_back(file);
  return edit;
}

void VersionSet::set_state(State state) {
  state_ = std::move(state);
  std::size_t bytes = 0;
  for (const auto& [number, lower] : state_.partitions) bytes += lower.size();
  partition_bounds_.set(bytes);
}

void VersionSet::note(const VersionEdit& edit) {
  const std::lock_guard lock(mutex_);
  if (edit.has_collection_format) has_collection_format_ = true;
  format_version_ = std::max(format_version(), edit.raised_format.value_or(0));
  if (edit.database_id) database_id_ = *edit.database_id;
  if (edit.history) {
    history_ = *edit.history;
    has_history_ = !history_.epochs.empty();
  }
  if (edit.next_file_number && *edit.next_file_number > next_file_number_.load()) {
    next_file_number_ = *edit.next_file_number;
  }
  if (edit.last_sequence && *edit.last_sequence > last_sequence_.load()) {
    last_sequence_ = *edit.last_sequence;
  }
  if (edit.log_start) log_start_ = std::max(log_start_, *edit.log_start);
  if (edit.log_synced) log_synced_ = std::max(log_synced_, *edit.log_synced);
}

Status VersionSet::create() {
  database_id_ = new_database_id(env_.random());
  return start_manifest(State{});
}

Status VersionSet::become_another() {
  const std::lock_guard apply_lock(apply_mutex_);
  database_id_ = copied_database_id(env_.random(), database_id_);
  // A restore replays commits without knowing their epochs.
  VersionEdit forgetting;
  forgetting.history.emplace();
  note(forgetting);
  return start_manifest(state_);
}

History VersionSet::history() const {
  const std::lock_guard lock(mutex_);
  return history_.epochs.empty() ? History{database_id_, {}} : history_;
}

VersionEdit VersionSet::describe(const State& state) const {
  VersionEdit whole = state.whole();
  whole.has_collection_format = has_collection_format();
  if (format_version() > kBaselineFormat) whole.raised_format = format_version();
  whole.database_id = database_id_;
  if (has_history()) whole.history = history();
  whole.next_file_number = next_file_number_.load();
  whole.last_sequence = last_sequence_.load();
  const LogBounds log = log_bounds();
  whole.log_start = log.start;
  whole.log_synced = log.synced;
  return whole;
}

VersionEdit VersionSet::describe_files(const Version& version) const {
  VersionEdit edit;
  edit.has_collection_format = has_collection_format();
  for (const auto& run : version.runs) {
    for (const auto& table : run->tables)
      edit.added_tables.push_back({Tier::kRun, run->number, table->summary});
  }
  for (const auto& partition : version.partitions) {
    edit.added_partitions.push_back({partition->number, partition->lower});
    for (const auto& table : partition->fragments)
      edit.added_tables.push_back({Tier::kFragment, partition->number, table->summary});
    if (partition->bottom != nullptr)
      edit.added_tables.push_back({Tier::kBottom, partition->number, partition->bottom->summary});
  }
  for (const auto& [number, file] : version.value_files)
    edit.added_value_files.push_back(file->summary);
  return edit;
}

Status VersionSet::adopt(const VersionEdit& files, const Opened& opened) {
  State state;
  ASHLAR_TRY(state.add(files));
  ASHLAR_TRY_ASSIGN(auto version, build(state, opened));
  set_current(std::move(version));
  note(files);
  return {};
}

VersionSet::Frozen VersionSet::freeze() const {
  const std::lock_guard apply_lock(apply_mutex_);
  return {current(), describe(state_)};
}

Status VersionSet::start_manifest(const State& state) {
  const uint64_t number = new_file_number();
  auto writer = ManifestWriter::create(env_, folder_, number, describe(state));
  if (Status made = writer.ok() ? env_.sync_folder(folder_) : writer.status(); !made.ok()) {
    (void)env_.remove(path_of(FileType::kManifest, number));  // nothing names it yet
    return made;
  }
  if (Status named = write_current(env_, folder_, number); !named.ok()) {
    // CURRENT may have been replaced all the same.
    if (read_current(env_, folder_).value_or(number) != number) {
      (void)env_.remove(path_of(FileType::kManifest, number));
    }
    return named;
  }
  const uint64_t old = std::exchange(manifest_number_, number);
  manifest_ = std::move(writer).value();
  first_manifest_bytes_ = manifest_->bytes();
  manifest_limit_ = std::max(kManifestBytesBeforeRestart, 2 * first_manifest_bytes_);
  if (old != 0) (void)env_.remove(path_of(FileType::kManifest, old));
  return {};
}

Status VersionSet::read_state(uint64_t manifest_number, State* state,
                              const std::function<void(const VersionEdit&)>& visit) const {
  const std::string name = file_name(FileType::kManifest, manifest_number);
  const auto file = env_.open_file(join_path(folder_, name), {.mode = OpenMode::kRead});
  if (file.status().is(StatusCode::kNotFound)) {
    return Status::corruption(name + ": missing, though CURRENT names it");
  }
  ASHLAR_TRY(file.status());
  ASHLAR_TRY_ASSIGN(const uint64_t size, (*file)->size());
  // Not from malloc, which would keep the megabytes that long keys make of a manifest.
  ASHLAR_TRY_ASSIGN(HugeBuffer bytes, HugeBuffer::allocate(size + 1, MemoryUse::kCompaction,
                                                           budget_, PageSize::kSmall));
  ASHLAR_TRY((*file)->read(0, bytes.data(), size));
  return read_manifest({bytes.data(), size}, manifest_number, name,
                       [&](uint64_t offset, const VersionEdit& edit) -> Status {
                         if (Status added = state->add(edit); !added.ok()) {
                           return Status::corruption(name + ": offset " + std::to_string(offset) +
                                                     ": " + std::string(added.message()));
                         }
                         if (visit) visit(edit);
                         return {};
                       });
}

// [VSET-2] Written anew, as a sync that failed may have left it in the system's memory alone.
Status VersionSet::make_durable(uint64_t manifest_number) const {
  const std::string path = path_of(FileType::kManifest, manifest_number);
  ASHLAR_TRY_ASSIGN(const std::string bytes, read_file(env_, path));
  ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(path, {.mode = OpenMode::kReadWrite}));
  // A file system that copies on write may have no room for that; it has to open all the same.
  const Status written = file->write(0, bytes);
  if (!written.ok() && !written.is(StatusCode::kNoSpace)) return written;
  ASHLAR_TRY(file->sync());
  return env_.sync_folder(folder_);  // and what CURRENT says
}

Result<bool> VersionSet::is_on_disk() const {
  const std::lock_guard apply_lock(apply_mutex_);
  ASHLAR_TRY_ASSIGN(const uint64_t number, read_current(env_, folder_));
  return is_described_by(number);
}

Result<bool> VersionSet::is_described_by(uint64_t manifest_number) const {
  State state;
  ASHLAR_TRY(read_state(manifest_number, &state, {}));
  return state.partitions == state_.partitions && state.tables == state_.tables &&
         state.value_files == state_.value_files;
}

Status VersionSet::verify() const {
  const std::lock_guard apply_lock(apply_mutex_);
  ASHLAR_TRY_ASSIGN(const uint64_t number, read_current(env_, folder_));
  ASHLAR_TRY_ASSIGN(const bool is_described, is_described_by(number));
  if (manifest_ == nullptr) return {};  // it may have an edit that counts for nothing
  if (is_described) return {};
  return Status::corruption(path_of(FileType::kManifest, number) +
                            ": does not name the files that make up the database");
}

Status VersionSet::recover(bool for_writing, bool defers_manifest) {
  ASHLAR_TRY_ASSIGN(manifest_number_, read_current(env_, folder_));
  State state;
  ASHLAR_TRY(read_state(manifest_number_, &state, [this](const VersionEdit& edit) { note(edit); }));
  Opened opened;
  ASHLAR_TRY(open_all(state, &opened));
  ASHLAR_TRY_ASSIGN(auto version, build(state, opened));
  {
    const std::lock_guard lock(mutex_);
    current_ = std::move(version);
  }
  set_state(std::move(state));
  if (!for_writing) return {};
  ASHLAR_TRY(check_reserved_names());
  ASHLAR_TRY_ASSIGN(auto unnamed, list_unnamed(state_));
  // Files that a crash left behind may have higher numbers than the manifest knows of.
  for (const NumberedFile& file : unnamed) {
    if (file.name.type != FileType::kSort && file.name.number >= next_file_number_.load()) {
      next_file_number_ = file.name.number + 1;
    }
  }
  ASHLAR_TRY(remove_leftovers(std::move(unnamed)));
  return defers_manifest ? Status() : start_writing();
}

Status VersionSet::start_writing() {
  const std::lock_guard apply_lock(apply_mutex_);
  if (manifest_ != nullptr) return {};
  // On a full disk the next edit starts it, once there is room; the old one is right until then.
  const Status started = start_manifest(state_);
  return started.is(StatusCode::kNoSpace) ? make_durable(manifest_number_) : started;
}

Status VersionSet::open_all(const State& state, Opened* opened) {
  ASHLAR_TRY(open_each(env_, state.tables, &opened->tables, [this](const auto& placement) {
    return open_table(placement.table, HugeBuffer());
  }));
  return open_each(env_, state.value_files, &opened->value_files,
                   [this](const auto& summary) { return open_value_file(summary, HugeBuffer()); });
}

Result<std::shared_ptr<StoredTable>> VersionSet::open_table(const TableSummary& summary,
                                                            HugeBuffer image) {
  const std::string path = path_of(FileType::kTable, summary.file_number);
  auto table = Table::open(env_, path, summary, cache_, budget_, std::move(image), value_cache_);
  if (table.status().is(StatusCode::kNotFound)) {
    return Status::corruption(path + ": missing, though the manifest names it");
  }
  if (!table.ok()) return table.status();
  return std::make_shared<StoredTable>(env_, path, summary, *table);
}

Result<std::shared_ptr<StoredValueFile>> VersionSet::open_value_file(
    const ValueFileSummary& summary, HugeBuffer image) {
  const std::string path = path_of(FileType::kValues, summary.file_number);
  auto file = ValueFile::open(env_, path, summary, budget_, std::move(image), value_cache_);
  if (file.status().is(StatusCode::kNotFound)) {
    return Status::corruption(path + ": missing, though the manifest names it");
  }
  if (!file.ok()) return file.status();
  return std::make_shared<StoredValueFile>(env_, path, summary, *file);
}

Result<std::shared_ptr<const Version>> VersionSet::build(const State& state,
                                                         const Opened& opened) const {
  std::map<uint64_t, std::shared_ptr<StoredTable>> by_number;
  for (const auto& table : opened.tables) by_number[table->summary.file_number] = table;
  auto version = std::make_shared<Version>();
  for (const auto& file : opened.value_files) {
    if (state.value_files.contains(file->summary.file_number)) {
      version->value_files[file->summary.file_number] = file;
    }
  }

  std::map<uint64_t, std::shared_ptr<Run>> runs;
  std::map<uint64_t, std::vector<std::pair<Tier, std::shared_ptr<StoredTable>>>> owned;
  for (const auto& [number, placement] : state.tables) {
    const auto& table = by_number.at(number);
    if (placement.tier == Tier::kRun) {
      auto& run = runs[placement.owner];
      if (!run) run = std::make_shared<Run>();
      run->number = placement.owner;
      run->tables.push_back(table);
    } else {
      owned[placement.owner].emplace_back(placement.tier, table);
    }
  }
  const auto by_key = [](const auto& a, const auto& b) {
    return a->summary.smallest_key < b->summary.smallest_key;
  };
  for (auto it = runs.rbegin(); it != runs.rend(); ++it) {
    std::sort(it->second->tables.begin(), it->second->tables.end(), by_key);
    version->runs.push_back(it->second);
  }
  for (const auto& [owner, tables] : owned) {
    const auto is_bottom = [](const auto& table) { return table.first == Tier::kBottom; };
    if (!state.partitions.contains(owner) ||
        std::count_if(tables.begin(), tables.end(), is_bottom) > 1) {
      return Status::corruption("manifest: partition " + std::to_string(owner) +
                                " is missing, or has two bottoms");
    }
  }
  for (const auto& [number, lower] : state.partitions) {
    version->partitions.push_back(make_partition(number, lower, owned[number]));
  }
  std::sort(version->partitions.begin(), version->partitions.end(),
            [](const auto& a, const auto& b) { return a->lower < b->lower; });
  ASHLAR_TRY(check_order(*version));
  version->complete(budget_);
  return std::shared_ptr<const Version>(std::move(version));
}

Status VersionSet::make_ready() {
  const std::lock_guard apply_lock(apply_mutex_);
  ASHLAR_TRY(renew_manifest());
  for (const auto& [type, number] : std::exchange(given_up_, {})) {
    const bool is_named = type == FileType::kTable ? state_.tables.contains(number)
                                                   : state_.value_files.contains(number);
    if (!is_named) (void)env_.remove(path_of(type, number));
  }
  return {};
}

// A writer that failed is gone; a new manifest says what was true before the failed edit.
Status VersionSet::renew_manifest() {
  // Old edits would use up the little space that deletions have on a full disk.
  if (manifest_ && manifest_->bytes() > 2 * first_manifest_bytes_ + kSmallManifestBytes) {
    const uint64_t free = env_.free_bytes(folder_);
    if (free > manifest_->bytes() && free < kManifestBytesBeforeRestart) manifest_limit_ = 0;
  }
  if (manifest_ && manifest_->bytes() <= manifest_limit_) return {};
  return start_manifest(state_);
}

Status VersionSet::apply(VersionEdit edit, const Opened& opened,
                         const std::function<void(std::shared_ptr<const Version>)>& publish) {
  const std::lock_guard apply_lock(apply_mutex_);
  // Until it is known to have succeeded.
  const std::size_t given_up_before = given_up_.size();
  for (const auto& table : opened.tables) {
    given_up_.emplace_back(FileType::kTable, table->summary.file_number);
  }
  for (const auto& file : opened.value_files) {
    given_up_.emplace_back(FileType::kValues, file->summary.file_number);
  }
  const std::shared_ptr<const Version> base = current();
  ASHLAR_TRY(renew_manifest());

  State next = state_;
  ASHLAR_TRY(next.add(edit));
  Opened all = opened;
  for (auto& table : base->all_tables()) all.tables.push_back(std::move(table));
  for (const auto& [number, file] : base->value_files) all.value_files.push_back(file);
  ASHLAR_TRY_ASSIGN(auto version, build(next, all));

  edit.next_file_number = next_file_number_.load();
  // What fails half-way is taken back, and the next manifest says so.
  try {
    if (Status appended = manifest_->append(edit); !appended.ok()) {
      if (!manifest_->is_intact()) manifest_.reset();
      return appended;
    }
    set_current(version);
    publish(version);
  } catch (const std::bad_alloc&) {
    set_current(base);
    manifest_.reset();
    throw;
  }
  given_up_.resize(given_up_before);
  set_state(std::move(next));
  note(edit);
  for (const auto& table : all.tables) {
    if (!state_.tables.contains(table->summary.file_number)) table->mark_obsolete();
  }
  for (const auto& file : all.value_files) {
    if (!state_.value_files.contains(file->summary.file_number)) file->mark_obsolete();
  }
  return {};
}

void VersionSet::set_current(std::shared_ptr<const Version> version) {
  const std::lock_guard lock(mutex_);
  current_ = std::move(version);
}

Status VersionSet::check_reserved_names() const {
  ASHLAR_TRY_ASSIGN(const auto names, env_.list(folder_));
  for (const DirectoryEntry& entry : names) {
    if (!entry.is_directory || !is_needed_for_file(entry.name)) continue;
    return Status::invalid_argument(join_path(folder_, entry.name) +
                                    " is a folder, and the database needs a file of this name");
  }
  return {};
}

Result<std::vector<NumberedFile>> VersionSet::list_unnamed(const State& state) const {
  return list_numbered_files(env_, folder_, next_file_number_.load(), [&](const FileName& name) {
    return (name.type == FileType::kManifest && name.number == manifest_number_) ||
           (name.type == FileType::kTable && state.tables.contains(name.number)) ||
           (name.type == FileType::kValues && state.value_files.contains(name.number));
  });
}

Status VersionSet::remove_leftovers(std::vector<NumberedFile> unnamed) {
  std::erase_if(unnamed, [](const NumberedFile& file) {
    return file.name.type == FileType::kLog || !file.is_readable;
  });
  if (!unnamed.empty()) ASHLAR_TRY(make_durable(manifest_number_));
  for (const NumberedFile& file : unnamed) {
    ASHLAR_TRY(env_.remove(path_of(file.name.type, file.name.number)));
  }
  return {};
}

Status VersionSet::check_files_exist() const {
  const std::lock_guard apply_lock(apply_mutex_);
  std::vector<std::string> paths{join_path(folder_, kCurrentFileName)};
  // After a failed edit, CURRENT may name another manifest.
  if (manifest_) paths.push_back(path_of(FileType::kManifest, manifest_number_));
  for (const auto& table : state_.tables) paths.push_back(path_of(FileType::kTable, table.first));
  for (const auto& file : state_.value_files)
    paths.push_back(path_of(FileType::kValues, file.first));
  for (const std::string& path : paths) {
    if (!env_.is_name_taken(path)) return removed_while_open(path);
  }
  return {};
}

}  // namespace ashlar
