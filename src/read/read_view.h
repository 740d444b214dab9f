// Everything that a read looks at, taken in one step.
#pragma once

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "base/immediate.h"
#include "memtable/memtable.h"
#include "version/version.h"

namespace ashlar {

// Images of tables and values that others have taken the place of while views led to them.
struct ReplacedImages {
  std::vector<std::shared_ptr<const HugeBuffer>> images;
  std::shared_ptr<ReplacedImages> next;  // those of the views behind
};

// Immutable once published, but for `replaced`.
//
// [VIEW-1] Memtables and version change together: there is no moment at which an entry is in
//          neither, or that a reader could see half of.
// [VIEW-2] A view keeps every image that was in its version's files at any time since the view was
//          the current one.
struct ReadView : std::enable_shared_from_this<ReadView> {
  std::shared_ptr<const Version> version;  // first, to end last: memory does not wait for its files
  std::shared_ptr<Memtable> active;
  std::vector<std::shared_ptr<Memtable>> immutables;  // newest first
  std::shared_ptr<ReplacedImages> replaced;           // changes under ViewPublisher's mutex

  // Newest first.
  std::vector<std::shared_ptr<const Memtable>> memtables() const {
    std::vector<std::shared_ptr<const Memtable>> all{active};
    all.insert(all.end(), immutables.begin(), immutables.end());
    return all;
  }

  // kBusy inside run_immediately() if ordering the memtables would take long.
  Status check_order(bool is_forward_only) const {
    const auto is_quick = [=](const std::shared_ptr<Memtable>& memtable) {
      return (is_forward_only && !memtable->needs_order_forward()) || memtable->is_nearly_sorted();
    };
    if (!immediate::is_active() || (is_quick(active) && std::ranges::all_of(immutables, is_quick)))
      return {};
    return immediate::check_wait();
  }

  // As of Memtable::get(), in the newest memtable that has such a version.
  bool find_in_memtables(std::string_view key, uint64_t hash, SequenceNumber visible,
                         EntryView* entry) const {
    return active->get(key, hash, visible, entry) ||
           std::any_of(immutables.begin(), immutables.end(), [&](const auto& memtable) {
             return memtable->get(key, hash, visible, entry);
           });
  }
};

}  // namespace ashlar
