// The current version, and the only way to the next one: an edit that is durable first.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/memory_budget.h"
#include "env/env.h"
#include "version/file_names.h"
#include "version/manifest.h"
#include "version/numbered_files.h"
#include "version/version.h"

namespace ashlar {

// What recovery found besides the tables.
struct LogBounds {
  uint64_t start = 0;   // replay begins here
  uint64_t synced = 0;  // the log must reach at least this far
};

// Threads:   any, except while opening.
// Invariant: [VSET-1] an edit is synced in the manifest before the version that it makes is seen,
//            and before any file that it removes is deleted.
//            [VSET-2] so it is when a database is opened behind a process that was killed: what the
//            manifest says then may not be on the disk yet.
class VersionSet {
 public:
  // `value_cache` may be null; caches and budget must outlive every version.
  VersionSet(Env& env, std::string folder, PageCache* cache, MemoryBudget* budget,
             ValueCache* value_cache = nullptr);

  // A new, empty database: writes manifest and CURRENT.
  Status create();
  // Reads CURRENT and the manifest and opens every table. With `for_writing`, starts a new manifest
  // and removes the files that no version names (tables, value files and manifests that a crash
  // left behind), but not log segments.
  // With `defers_manifest`, the new manifest waits for start_writing() or the first edit.
  //   kNotFound  no CURRENT.
  Status recover(bool for_writing, bool defers_manifest = false);
  // Starts that manifest, unless there is one.
  Status start_writing();

  std::shared_ptr<const Version> current() const;
  // Skips numbers that a user's file in the folder has in its name.
  uint64_t new_file_number();
  SequenceNumber last_sequence() const { return last_sequence_.load(); }
  LogBounds log_bounds() const;
  uint64_t database_id() const { return database_id_; }
  // Whether the manifest durably has kCollectionFormat.
  bool has_collection_format() const { return has_collection_format_.load(); }
  // The highest version that the manifest durably names; at least kBaselineFormat.
  uint64_t format_version() const { return format_version_.load(); }
  // Whether history() has epochs. Without any, its origin is the database's id.
  bool has_history() const { return has_history_.load(); }
  History history() const;
  // From now on this is another database, in a new manifest: for one of several copies.
  Status become_another();

  // The version of one moment and all that a manifest would say of it. Waits for an edit that is
  // being applied. Holding the version keeps the files.
  struct Frozen {
    std::shared_ptr<const Version> version;
    VersionEdit state;
  };
  Frozen freeze() const;

  // Whether the manifest that CURRENT names has the files of the last version. Waits for an edit
  // that is being applied, and lets none begin meanwhile. Errors of reading the two.
  Result<bool> is_on_disk() const;
  // The same for whoever writes them; kCorruption if not.
  Status verify() const;
  // kIoError if CURRENT, the manifest or a file that it names is missing from the folder.
  Status check_files_exist() const;

  // Tables and value files that the edit adds must have been opened: they are given along.
  struct Opened {
    std::vector<std::shared_ptr<StoredTable>> tables;
    std::vector<std::shared_ptr<StoredValueFile>> value_files;
  };
  // Sees to it that there is a manifest to write to, and removes the files of edits that failed. On
  // error nobody will find an edit, so that files which were made for one can be removed.
  Status make_ready();
  // Makes the edit durable, then calls publish(version) before any other edit can be applied, then
  // marks what the edit removed as obsolete. On error nothing has changed, except that the edit may
  // be found after a crash: files that it adds must be left alone, and make_ready() removes them.
  // `publish` may throw std::bad_alloc as long as it has done nothing; apply() has done nothing
  // then either.
  Status apply(VersionEdit edit, const Opened& opened,
               const std::function<void(std::shared_ptr<const Version>)>& publish);

  // An edit that adds all files of a version, for the adopt() of another process.
  VersionEdit describe_files(const Version& version) const;
  // In place of create() and recover(), for files that another process keeps.
  Status adopt(const VersionEdit& files, const Opened& opened);

  Result<std::shared_ptr<StoredTable>> open_table(const TableSummary& summary, HugeBuffer image);
  Result<std::shared_ptr<StoredValueFile>> open_value_file(const ValueFileSummary& summary,
                                                           HugeBuffer image);
  std::string path_of(FileType type, uint64_t number) const;

 private:
  // What the records of a manifest add up to.
  struct State {
    std::map<uint64_t, SharedKey> partitions;  // number to lower bound
    std::map<uint64_t, TablePlacement> tables;
    std::map<uint64_t, ValueFileSummary> value_files;

    Status add(const VersionEdit& edit);
    VersionEdit whole() const;
  };

  Status read_state(uint64_t manifest_number, State* state,
                    const std::function<void(const VersionEdit&)>& visit) const;
  Status make_durable(uint64_t manifest_number) const;
  // Whether its files are those of state_.
  Result<bool> is_described_by(uint64_t manifest_number) const;
  Status start_manifest(const State& state);
  Status renew_manifest();  // if it has to be
  VersionEdit describe(const State& state) const;
  Status open_all(const State& state, Opened* opened);
  Result<std::shared_ptr<const Version>> build(const State& state, const Opened& opened) const;
  // The database's files that `state` does not name, WAL segments included.
  Result<std::vector<NumberedFile>> list_unnamed(const State& state) const;
  Status check_reserved_names() const;
  Status remove_leftovers(std::vector<NumberedFile> unnamed);
  void set_state(State state);
  void note(const VersionEdit& edit);
  void set_current(std::shared_ptr<const Version> version);

  Env& env_;
  const std::string folder_;
  PageCache* const cache_;
  ValueCache* const value_cache_;
  MemoryBudget* const budget_;

  mutable std::mutex apply_mutex_;  // one edit at a time; guards the next five
  State state_;
  std::unique_ptr<ManifestWriter> manifest_;
  uint64_t manifest_number_ = 0;
  uint64_t first_manifest_bytes_ = 0;
  uint64_t manifest_limit_ = 0;  // bytes from which on it is replaced
  // Files of edits that failed: a crash may still find these, until there is another manifest.
  std::vector<std::pair<FileType, uint64_t>> given_up_;
  MemoryReservation partition_bounds_;  // of state_

  mutable std::mutex mutex_;  // guards what follows; held briefly
  std::shared_ptr<const Version> current_;
  uint64_t log_start_ = 0;
  uint64_t log_synced_ = 0;
  History history_;

  uint64_t database_id_ = 0;
  std::atomic<uint64_t> next_file_number_{1};
  std::atomic<SequenceNumber> last_sequence_{0};
  std::atomic<bool> has_collection_format_{false};
  std::atomic<uint64_t> format_version_{kBaselineFormat};
  std::atomic<bool> has_history_{false};
};

}  // namespace ashlar
