// What readers see: the current view and the newest visible sequence.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "ashlar/snapshot.h"
#include "base/epoch.h"
#include "base/immediate.h"
#include "base/mutex.h"
#include "base/spin_mutex.h"
#include "read/old_views.h"
#include "read/range_sources.h"
#include "read/read_view.h"
#include "read/shared_page.h"

namespace ashlar {

// A view, and the sequence at which it is read.
struct ReadPoint {
  const ReadView* view;  // valid under the caller's EpochGuard
  SequenceNumber visible;
};

// Each change publishes a new, immutable view. Readers load it without a lock or a reference count;
// replaced views are freed when their last reader has left.
//
// Ownership: of the current view, and of old ones until they are collected. Outlives every view.
// Threads:   any.
// Invariant: [ENG-3] A reader takes the view before the sequence, and begins anew if there is
//            another view then: so the view has all that the sequence sees.
class ViewPublisher {
 public:
  // `request_collection` is called by a thread that drops the last reference to a view, possibly
  // with locks held. It must not throw, and has to get collect() called on another thread.
  explicit ViewPublisher(std::function<void()> request_collection);

  // At `snapshot`, or at the newest visible sequence if that is null. Under an EpochGuard.
  ReadPoint read_point(const Snapshot* snapshot) const {
    while (true) {
      // [ENG-3] The view is loaded before the sequence, so that no merge can have dropped what the
      // sequence sees; and again after it, so that it has the value files of everything visible.
      const ReadView* const view = view_.load(std::memory_order_acquire);
      const SequenceNumber sequence = snapshot != nullptr ? snapshot->sequence() : visible();
      if (view == view_.load(std::memory_order_acquire)) return {view, sequence};
    }
  }
  // To be loaded under an EpochGuard.
  const std::atomic<const ReadView*>& pointer() const { return view_; }
  // Keeps the view's memtables and files for as long as it is held.
  std::shared_ptr<const ReadView> current() const;
  std::shared_ptr<Memtable> active_memtable() const;
  // Of the current view.
  std::size_t immutable_count() const { return immutable_count_.load(std::memory_order_acquire); }
  uint64_t table_bytes() const { return table_bytes_.load(std::memory_order_relaxed); }
  SourcePool& source_pool() const { return source_pool_; }

  SequenceNumber visible() const { return visible_word().load(std::memory_order_acquire); }
  // kBusy inside run_immediately() for a reader so far behind that one key may have a millisecond's
  // worth of newer versions in a memtable.
  Status check_age(SequenceNumber reader) const {
    constexpr SequenceNumber kMaximumCommitsBehind = 50'000;
    const SequenceNumber newest = visible();
    return newest - std::min(reader, newest) <= kMaximumCommitsBehind ? Status()
                                                                      : immediate::check_wait();
  }
  // Raises the visible sequence to at least `sequence`.
  void make_visible(SequenceNumber sequence);
  // The same, but only if all earlier commits are visible. Under the commit lock: no other thread
  // has anything to make visible then, so a plain store is enough.
  void make_visible_if_next(SequenceNumber sequence) {
    if (visible() == sequence - 1) visible_word().store(sequence, std::memory_order_release);
  }

  // Moves the visible sequence to a SharedPage in that memory. Once, under the commit lock.
  void share(HugeBuffer memory);
  // Null before that.
  SharedPage* shared_page() const { return page_.load(std::memory_order_acquire); }
  SharedRange shared_range() const { return page_memory_.shared_range(); }
  // [LEASE-1] Each new view does this too.
  void outdate_leases();
  // `listener` is called after each rise of the view's number, with this object's lock. It must
  // not throw, and may be empty.
  void on_outdated_leases(std::function<void()> listener);

  // The next four publish a view, or throw std::bad_alloc and change nothing.
  void publish_first(std::shared_ptr<const Version> version, std::shared_ptr<Memtable> active,
                     std::vector<std::shared_ptr<Memtable>> immutables = {});
  // `keep_old`: the previous active memtable stays readable until it is flushed.
  void publish_memtable(std::shared_ptr<Memtable> active, bool keep_old);
  // [VIEW-1] `flushed`, the memtable that a flush wrote, leaves with the version that has its
  // tables.
  void publish_version(std::shared_ptr<const Version> version,
                       const std::shared_ptr<Memtable>& flushed = nullptr);
  // `change` returns the image that it took out of a file, or null.
  void change_image(const std::function<std::shared_ptr<const HugeBuffer>()>& change);

  // Frees old views: unmaps memory and removes files, so not with a lock that writers need. Returns
  // whether readers still hold some.
  bool collect();
  // Frees only their memtables.
  void free_flushed_memtables();
  // Frees all views. No reader may be left.
  void close();

 private:
  // A copy of a view, to be changed and published. Whoever ends up as its last holder does not have
  // to free it.
  std::shared_ptr<ReadView> new_view(const ReadView& like);
  // Throws std::bad_alloc before it has done anything, or not at all.
  void publish(std::shared_ptr<const ReadView> view) ASHLAR_REQUIRES(mutex_);
  void raise_view_number() ASHLAR_REQUIRES(mutex_);
  std::atomic<SequenceNumber>& visible_word() const {
    return *visible_.load(std::memory_order_acquire);
  }

  const std::function<void()> request_collection_;
  OldViews old_views_;  // what others drop goes there, so that it outlives them
  mutable Mutex mutex_;
  std::shared_ptr<const ReadView> owner_ ASHLAR_GUARDED_BY(mutex_);
  RetireList retired_;
  HugeBuffer page_memory_;
  std::atomic<SharedPage*> page_{nullptr};
  std::function<void()> on_outdated_leases_ ASHLAR_GUARDED_BY(mutex_);

  alignas(64) std::atomic<const ReadView*> view_{nullptr};
  std::atomic<std::atomic<SequenceNumber>*> visible_{&private_visible_};
  std::atomic<std::size_t> immutable_count_{0};
  std::atomic<uint64_t> table_bytes_{0};
  mutable SourcePool source_pool_{view_};
  // Every commit writes it, so it has a cache line to itself.
  alignas(64) std::atomic<SequenceNumber> private_visible_{0};
  SpinMutex visible_mutex_;  // keeps make_visible() from share()
};

}  // namespace ashlar
