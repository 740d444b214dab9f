// The sorted view of a memtable, made on demand: its keys, each with its newest record, from which
// the older ones are found.
//
// Writers never sort. Whoever wants order sorts what has come since the last time into a new run
// and merges runs of similar size, so that there are few and each record is merged O(log n) times;
// a scan beside a slow writer therefore sorts only a few records. What a fast writer leaves behind
// is sorted in the background, piece by piece, where long runs are merged too, so that no scan
// waits for more than a piece, and a flush has little left to do.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "base/coding.h"
#include "base/entry.h"
#include "base/page_allocator.h"
#include "memtable/hash_index.h"
#include "memtable/key_stems.h"

namespace ashlar {

class Memtable;

// Sorted runs that together hold every key of a memtable up to some moment. What a run shows never
// changes.
struct SortedRuns {
  // A key, which is in a run only once: one that is set all the time has thousands of records.
  struct Item {
    uint64_t head;        // SortedRuns::head_of() the key
    RecordNumber record;  // the newest one when the run was made
  };
  using Items = std::vector<Item, PageAllocator<Item>>;
  class Run {
   public:
    explicit Run(Items sorted);
    // The items of `older` with `behind` behind them; in the memory of `older`, if there is room
    // and no other run has taken it. One at a time, beside those who look at `older`.
    Run(const Run& older, std::span<const Item> behind);

    std::span<const Item> items() const { return items_; }
    // The head of every so-many-th item: a search that begins here meets few lines of memory that
    // the processor's caches don't hold.
    std::span<const uint64_t> samples() const { return samples_; }
    // The last of every so many of those, as the samples of a long run don't stay there either.
    std::span<const uint64_t> coarse_samples() const { return coarse_samples_; }

   private:
    // Elements are only added, and never move: runs show the first of them.
    struct Memory {
      // Takes the samples of the items that were added, with room for all that fit into `items`.
      void sample();

      Items items;
      std::vector<uint64_t> samples;
      std::vector<uint64_t> coarse_samples;
    };
    void show() {
      items_ = memory_->items;
      samples_ = memory_->samples;
      coarse_samples_ = memory_->coarse_samples;
    }

    std::shared_ptr<Memory> memory_;
    std::span<const Item> items_;
    std::span<const uint64_t> samples_;
    std::span<const uint64_t> coarse_samples_;
  };

  // Of a key that begins with the common prefix: monotone in the order of keys.
  uint64_t head_of(std::string_view key) const {
    const std::string_view rest = key.substr(prefix_bytes);
    return stems == nullptr ? order_prefix64(rest) : stems->head_of(rest);
  }

  std::size_t prefix_bytes = 0;           // that all their keys have in common, and heads leave out
  std::shared_ptr<const KeyStems> stems;  // behind the prefix; null while heads differ without them
  std::vector<std::shared_ptr<const Run>> runs;
};

// How the keys of two items compare, whose heads are of the same runs.
int compare_keys(const Memtable& memtable, const SortedRuns::Item& a, const SortedRuns::Item& b);

// A key, as the runs of one SortedRuns are searched for it.
struct SoughtKey {
  SoughtKey() = default;
  // `sought` must outlive it.
  SoughtKey(const Memtable& memtable, const SortedRuns& runs, std::string_view sought);

  std::string_view key;
  int side = 0;       // before all items (-1), behind all (1), or where their heads tell
  uint64_t head = 0;  // of the key, if they do
};

// Where in a run the first item is whose key is not below the sought one: from `from` to `to`.
struct ItemRange {
  const SortedRuns::Item* from;
  const SortedRuns::Item* to;
};
// The search for it in four steps, each of which takes what the one before gave, and looks at
// memory that can be asked for in between: samples, items, records.
std::span<const uint64_t> samples_near(const SortedRuns::Run& run, const SoughtKey& sought);
ItemRange sampled_range(const SortedRuns::Run& run, std::span<const uint64_t> near,
                        const SoughtKey& sought);
ItemRange without_lower_heads(const ItemRange& range, const SoughtKey& sought);
const SortedRuns::Item* find_in_range(const Memtable& memtable, const ItemRange& range,
                                      const SoughtKey& sought);
// All steps at once; the run's end if there is no such item.
const SortedRuns::Item* find_in_run(const Memtable& memtable, const SortedRuns::Run& run,
                                    const SoughtKey& sought);

// Threads: any.
class MemtableOrder {
 public:
  explicit MemtableOrder(const Memtable& memtable) : memtable_(memtable) {}

  // Runs that cover every record complete at the time of the call; the memtable leads from a record
  // to the older ones of its key.
  std::shared_ptr<const SortedRuns> sorted();
  // Whether sorted() would take a fraction of a millisecond. It does not wait for the lock.
  bool is_nearly_sorted();
  // As sorted(), for whoever has runs of an earlier call, or null: *runs changes if there is
  // anything new, and costs next to nothing if not.
  void renew(std::shared_ptr<const SortedRuns>* runs) {
    const std::size_t sorted_up_to = sorted_up_to_.load(std::memory_order_acquire);
    // [ORDER-2] Whoever sees how far everything is sorted sees the runs that are.
    if (*runs != nullptr && runs->get() == newest_.load(std::memory_order_relaxed) &&
        memtable_end() == sorted_up_to) {
      return;
    }
    *runs = sorted();
  }
  // Merges runs that sorted() has left side by side, long ones and those whose search by ranges has
  // cost as much as merging them; nobody waits for that.
  void merge_runs();
  // Whether there are any.
  bool has_runs_to_merge() const {
    return searches_.load(std::memory_order_relaxed) >=
           searches_to_merge_.load(std::memory_order_relaxed);
  }
  // That so many ranges began with a search in all runs.
  void note_searches(uint64_t count) { searches_.fetch_add(count, std::memory_order_relaxed); }
  // The offset in the arena before which the last call found everything.
  std::size_t sorted_up_to() const { return sorted_up_to_.load(std::memory_order_relaxed); }

 private:
  using Item = SortedRuns::Item;
  using Run = SortedRuns::Run;
  using Items = SortedRuns::Items;

  // The keys that were set there. Their items are to join `runs`, whose heads may change with that.
  Items sort_new_records(std::size_t from, std::size_t to, SortedRuns* runs) const;
  // The items lie in the order in which they were added, which may be that of their keys.
  void sort(Items* items, bool in_order, SortedRuns* runs) const;
  // Makes *stems of keys with the same head, unless they are versions of one; returns how many
  // items have such heads. `items` are in the order of their heads.
  std::size_t find_stems(std::span<const Item> items, std::size_t prefix_bytes,
                         std::vector<KeyStems::Stem>* stems) const;
  void choose_stems(Items* fresh, SortedRuns* runs) const;
  void head_anew(const SortedRuns& runs, std::span<Item> items) const;
  void head_anew(SortedRuns* runs) const;
  void sort_equal_heads(Items::iterator first, Items::iterator last) const;
  // Whether all keys of `older` come before those of `newer`, as where keys are added in order.
  bool is_behind(std::span<const Item> older, std::span<const Item> newer) const;
  // The first item after `at`, which has the head of `bound` and a lower key, that is not lower.
  const Item* pass_lower_keys(const Item* at, const Item* end, const Item& bound) const;
  // `newer` holds records added after all of `older`'s.
  Items merge(std::span<const Item> older, std::span<const Item> newer) const;
  // How many searches pay for merging the run in this place with the next one; 0 if that is due
  // anyway.
  static uint64_t searches_to_merge(const SortedRuns& runs, std::size_t place);
  // Of two neighbours that are to be merged the older one's place; the number of runs if there are
  // none.
  std::size_t find_pair(const SortedRuns& runs) const;
  std::size_t memtable_end() const;
  // Under mutex_.
  void show(SortedRuns runs);

  const Memtable& memtable_;
  std::mutex mutex_;
  std::atomic<std::size_t> sorted_up_to_{8};  // offset in the arena; changes under mutex_
  std::atomic<uint64_t> searches_{0};         // that no merge was made for yet
  std::atomic<uint64_t> searches_to_merge_{UINT64_MAX};  // the least that a merge takes
  std::size_t items_without_stems_ = 0;  // of the last merged run that needed none; under mutex_
  std::mutex merging_mutex_;             // taken before mutex_
  std::shared_ptr<const SortedRuns> current_ = std::make_shared<const SortedRuns>();
  std::atomic<const SortedRuns*> newest_{nullptr};  // current_, once it has been shown
};

}  // namespace ashlar
