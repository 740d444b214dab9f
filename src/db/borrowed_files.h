// The memtables, tables and value files of the views that another process lends to this one.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "db/lent_view.h"
#include "table/cache/page_cache.h"
#include "table/cache/value_cache.h"
#include "version/version_set.h"

namespace ashlar {

struct BorrowedView {
  VersionEdit files;
  VersionSet::Opened opened;
  std::vector<std::shared_ptr<Memtable>> memtables;  // newest first
};

// Views share what they have in common, so a new one costs only its new files.
//
// Ownership: it must outlive the views.
// Threads:   any.
class BorrowedFiles {
 public:
  // The caches for files that the lender does not have in memory take at most 64 MiB, and half of
  // `memory_budget`.
  BorrowedFiles(Env& env, const std::string& folder, std::size_t memory_budget);

  // The lender must keep the view meanwhile. `memory` is the descriptor of its SharedMemory.
  Result<BorrowedView> open(const ViewDescription& description, int memory);

 private:
  // By a memtable's id, or by a file's number and the end of its image, which is 0 without one.
  using Name = std::pair<uint64_t, uint64_t>;
  template <typename Part>
  using Known = std::map<Name, std::weak_ptr<Part>>;

  MemoryBudget budget_;
  PageCache page_cache_;
  ValueCache value_cache_{&budget_};
  VersionSet opener_;
  Mutex mutex_;
  Known<Memtable> memtables_ ASHLAR_GUARDED_BY(mutex_);
  Known<StoredTable> tables_ ASHLAR_GUARDED_BY(mutex_);
  Known<StoredValueFile> value_files_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
