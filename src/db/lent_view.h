// A view of the engine, as it is lent to another process.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/shared_memory.h"
#include "read/read_view.h"
#include "read/snapshot_registry.h"

namespace ashlar {

// What the other process needs to read it.
struct ViewDescription {
  struct Image {
    uint64_t file_number = 0;
    SharedRange memory{};
  };

  uint64_t number = 0;  // SharedPage::view_number
  SharedRange page{};
  std::string files{};                      // a VersionEdit that adds all of them
  std::vector<Image> images{};              // of those that are resident
  std::vector<SharedMemtable> memtables{};  // newest first
};

// [LEASE-4] While it exists, the view's memory and files stay as they are, and compactions keep the
//           traces of all later commits [TXN-3].
//
// Ownership: the engine must outlive it.
class LentView {
 public:
  // Holds the sequence that `newest()` returns. Its readers stay on the view, so it need not hold
  // back the removal of expired entries.
  LentView(SnapshotRegistry& registry, const std::atomic<uint64_t>* readers, uint64_t now_ns,
           const auto& newest)
      : hold{.readers = readers}, registry_(registry) {
    registry.take(&hold, now_ns, [] { return UINT64_MAX; }, newest);
  }
  ~LentView() { registry_.release(&hold); }
  LentView(const LentView&) = delete;
  LentView& operator=(const LentView&) = delete;

  std::shared_ptr<const ReadView> view;
  SnapshotRegistry::Hold hold;

 private:
  SnapshotRegistry& registry_;
};

}  // namespace ashlar
