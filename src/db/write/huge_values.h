// Huge values, of kHugeValueBytes and more: each has had a file of its own since before its commit.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_manager.h"
#include "db/memory/memory_pools.h"
#include "db/write/commit.h"
#include "db/write/space_request.h"
#include "memtable/memtable.h"
#include "version/version_set.h"

namespace ashlar {

// Writes those files, and tracks the ones that no SSTable points to yet, so that a compaction does
// not remove them as unreferenced. A file is staged while its commit is being built, and then
// belongs to a memtable until that is flushed.
//
// Threads: any.
class HugeValues {
 public:
  // What it needs from the background work above it.
  struct Hooks {
    std::function<bool(SpaceRequest*)> find_space;
    std::function<void()> drop_unneeded_values;
    std::function<void()> schedule_idle_check;
  };

  HugeValues(const EngineContext& context, Counters& counters, const Health& health,
             MemoryPools& pools, VersionSet& versions, MemoryManager& memory, LogRetention& log,
             Hooks hooks);

  // Writes the value to a new, staged file and adds a pointer to it to the commit.
  Status add_huge_set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
                      Commit* commit);
  // The commit was written, so a memtable has its files now.
  void unstage(Commit* commit) noexcept;
  // The commit was not written: removes its files.
  void abandon(Commit* commit) noexcept;

  void note_in_memtable(const Memtable* memtable, uint64_t file_number);
  void note_copied(const Memtable* memtable, const Memtable* copy);
  void note_flushed(const Memtable* memtable);

  // Staged, or pointed to by a memtable.
  std::set<uint64_t> pending_value_files() const;
  // Files that a memtable points to and that the current version lacks.
  std::vector<uint64_t> missing_value_files() const;

 private:
  Result<ValuePointer> write_huge_value(std::string_view key, std::string_view value,
                                        Commit* commit);

  const EngineContext& context_;
  Counters& counters_;
  const Health& health_;
  MemoryPools& pools_;
  VersionSet& versions_;
  MemoryManager& memory_;
  LogRetention& log_;
  const Hooks hooks_;

  mutable Mutex mutex_;
  std::map<const Memtable*, std::set<uint64_t>> unflushed_value_files_ ASHLAR_GUARDED_BY(mutex_);
  std::set<uint64_t> staged_value_files_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
