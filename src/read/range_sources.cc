#include "read/range_sources.h"

#include <utility>

namespace ashlar {

EntryIterators iterators_of(const ReadView& view, SequenceNumber visible, bool reverse) {
  EntryIterators iterators;
  iterators.reserve(1 + view.immutables.size() + view.version->level_count());
  const auto add = [&](const Memtable& memtable) {
    if (memtable.entry_count() == 0) return;
    iterators.push_back(reverse ? memtable.new_iterator(visible)
                                : memtable.new_iterator_at(visible));
  };
  add(*view.active);
  for (const auto& memtable : view.immutables) add(*memtable);
  view.version->append_iterators(&iterators);
  return iterators;
}

// How the active memtable is gets asked first: if it changes meanwhile, the sources are thrown away
// for nothing, but never used for what they do not show.
RangeSources::RangeSources(std::shared_ptr<const ReadView> view, SequenceNumber visible,
                           bool reverse, bool reusable)
    : view_(std::move(view)),
      is_reverse_(reverse),
      reusable_(reusable),
      lacks_active_(view_->active->entry_count() == 0),
      active_ascends_(view_->active->ascends()),
      values_(*view_->version),
      entries_(iterators_of(*view_, visible, reverse)),
      walk_(*view_->version, entries_) {
  entries_.hide_older(visible);
}

RangeSources::RangeSources(std::shared_ptr<const ReadView> view)
    : view_(std::move(view)),
      is_reverse_(false),
      reusable_(false),
      lacks_active_(false),
      active_ascends_(false),
      values_(*view_->version),
      entries_(EntryIterators()),
      walk_(*view_->version, entries_) {}

bool RangeSources::renew(SequenceNumber visible) {
  if (lacks_active_ && view_->active->entry_count() > 0) return false;
  if (active_ascends_ && !view_->active->ascends()) return false;
  entries_.renew(visible);
  return true;
}

std::unique_ptr<RangeSources> SourcePool::take(const ReadView& view, SequenceNumber visible,
                                               bool reverse) {
  auto left = this_threads(reverse).exchange(nullptr);
  if (left != nullptr && &left->view() == &view && left->renew(visible)) return left;
  left.reset();
  return std::make_unique<RangeSources>(view.shared_from_this(), visible, reverse,
                                        enabled_.load(std::memory_order_relaxed));
}

void SourcePool::enable(bool enabled) noexcept {
  if (enabled_.exchange(enabled, std::memory_order_relaxed) && !enabled) free(nullptr);
}

void SourcePool::put(std::unique_ptr<RangeSources> sources) noexcept {
  if (!sources->reusable() || !enabled_.load(std::memory_order_relaxed)) return;
  const ReadView* const view = &sources->view();
  if (view != current_.load(std::memory_order_relaxed)) return;
  Slot& slot = this_threads(sources->is_reverse());
  slot.exchange(std::move(sources));
  // [POOL-1] Whoever makes another view the current one looks into the slots afterwards: he finds
  // this, or whoever has put it there finds his view.
  if (view != current_.load(std::memory_order_seq_cst)) slot.exchange(nullptr);
}

void SourcePool::free(const ReadView* view) noexcept {
  for (Slot& slot : slots_) {
    auto left = slot.exchange(nullptr);
    if (left == nullptr || &left->view() != view) continue;
    RangeSources* none = nullptr;
    // Its thread may have left others meanwhile.
    if (!slot.sources.compare_exchange_strong(none, left.get())) continue;
    left.release();
    if (view != current_.load(std::memory_order_seq_cst)) slot.exchange(nullptr);  // [POOL-1]
  }
}

}  // namespace ashlar
