// The hash index of a memtable that may stay small.
//
// Keys go to places all over the index, so that the first few thousand of them would touch all of
// its memory: a small database would wait longer for that than for all else, and its gets would
// find nothing in the processor's caches. So a memtable in fresh memory begins with an index of a
// sixteenth, and changes to the whole one when that has as many keys as it was made for; if the
// whole one's pages are not there by then, as late as it can, or one write would wait for them all.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/huge_buffer.h"
#include "memtable/hash_index.h"

namespace ashlar {

// Threads:   one writer, any number of readers, as for HashIndex.
// Invariant: [HASH-4] whoever looks for a record that was visible before he began finds it, in the
//            small index or in the whole one.
class GrowingIndex {
 public:
  struct Memory {
    HugeBuffer whole;            // whole_bytes() of zeros at least
    bool whole_is_warm = false;  // its pages are there: the whole index is used from the start
    HugeBuffer small;            // small_bytes() of zeros, or none
  };

  // For about `expected` keys.
  GrowingIndex(std::size_t expected, Memory memory);
  static std::size_t whole_bytes(std::size_t expected) { return HashIndex::memory_bytes(expected); }
  // 0 if a small one isn't worth it.
  static std::size_t small_bytes(std::size_t expected);
  // The memory of the whole index, all zeros again, and whether its pages are there. Afterwards the
  // index is of no use.
  std::pair<HugeBuffer, bool> take_memory();
  const HugeBuffer& memory() const { return whole_.memory(); }

  // As of HashIndex. Writer only.
  bool has_room(std::size_t count) const {
    return whole_.has_room(count + (uses_small() ? small_->key_count() : 0));
  }
  // Takes the pages of the whole index before it is needed. One thread at a time.
  void take_pages() {
    whole_.take_pages();
    whole_is_warm_ = true;
  }
  // For the writer of an empty index, beside whoever takes its pages: so many keys are coming.
  void expect(std::size_t keys) {
    if (!uses_small()) return;
    if (keys <= small_keys_) return small_->write_to_pages();
    warm_whole();
    use_whole();
  }
  bool pages_are_taken() const { return whole_is_warm_; }
  // How many keys a small index takes.
  std::size_t small_keys() const { return small_keys_; }

  void prefetch(uint64_t hash) const { used()->prefetch(hash); }
  // Points *hint to the buckets in use, now and when they change. It must outlive all writing.
  void show_buckets_to(BucketHint* hint) {
    hint_ = hint;
    hint_->point_to(*used());
  }

  template <typename SameKey>
  RecordNumber find(uint64_t hash, SameKey&& same_key) const {
    return used()->find(hash, same_key);
  }
  template <typename Visit>
  void visit_likely(uint64_t hash, Visit&& visit) const {
    used()->visit_likely(hash, visit);
  }
  // As of HashIndex; `records`: as for its copy_to().
  template <typename SameKey, typename Link, typename Records>
  void put(uint64_t hash, RecordNumber record, SameKey&& same_key, Link&& link,
           const Records& records) {
    if (uses_small() && small_->key_count() >= small_keys_) [[unlikely]] {
      if (whole_is_warm_ || !small_->has_room(1)) grow(records);
    }
    used()->put(hash, record, same_key, link);
  }

 private:
  HashIndex* used() const { return used_.load(std::memory_order_acquire); }
  bool uses_small() const { return small_ && used_.load(std::memory_order_relaxed) == &*small_; }
  template <typename Records>
  void grow(const Records& records) {
    warm_whole();
    small_->copy_to(&whole_, records);
    use_whole();
  }
  void warm_whole() {
    if (!whole_is_warm_.exchange(true)) whole_.write_to_pages();
  }
  void use_whole() {
    used_.store(&whole_, std::memory_order_release);
    if (hint_ != nullptr) hint_->point_to(whole_);
  }

  HashIndex whole_;
  std::optional<HashIndex> small_;  // stays for its readers
  const std::size_t small_keys_;
  std::atomic<HashIndex*> used_;
  std::atomic<bool> whole_is_warm_;
  BucketHint* hint_ = nullptr;  // writer only
};

}  // namespace ashlar
