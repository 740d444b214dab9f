// Several sources of versions as one, in order.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/entry.h"
#include "base/entry_batch.h"

namespace ashlar {

// A k-way merge. Where two children hold the same key and sequence, the one given first comes
// first.
//
// Forward, each child's entries are taken in batches where it gives them, and children are compared
// by their keys' heads: the eight bytes behind the prefix that all keys nearby have in common. Each
// time all heads are looked at: for up to some twenty children that takes less than a heap, whose
// comparisons no processor can foresee; whoever has hundreds merges them in groups first. What
// was taken is handed out in stretches, within which nothing has to be compared: a child's batch,
// if all of it comes before the other children's, or else some entries of several, merged ahead.
//
// It does not turn: previous() goes on behind seek_last() and seek_before(), next() behind the
// others. An error in any child ends the iteration at once: what lies behind it could be wrong.
class MergingIterator final : public EntryIterator {
 public:
  explicit MergingIterator(EntryIterators children);

  void expect(uint64_t entries) override { expected_ = entries; }

  bool valid() const override { return current_ != nullptr; }
  const EntryView& entry() const override { return *current_; }
  void seek_first() override;
  void seek_last() override;
  void seek(std::string_view key, SequenceNumber sequence) override;
  void next() override { go_on(true); }
  void previous() override { go_on(false); }
  // To the last version of any key before this one.
  void seek_before(std::string_view key);
  void renew(SequenceNumber visible) override;
  const Status& status() const override { return status_; }

  // For whoever moves them by himself; this must be sought afterwards.
  std::size_t child_count() const { return sources_.size(); }
  EntryIterator& child(std::size_t index) const { return *sources_[index].child; }

  // From now on a version may be left out, forward, where a newer one of its key comes before it
  // that a reader at `visible` sees.
  void hide_older(SequenceNumber visible) { reader_ = visible; }

  // Goes on to the first key, from the current one on, at which a reader at `visible` may be shown
  // something, as far as find_live() of the children says; forward only. Adds to *passed the
  // entries that they went by. False if that is the current one.
  bool pass_dead(SequenceNumber visible, std::size_t most, uint64_t* passed);

  // Where all that is older than `deletion` is hidden from the current entry up to `end` (empty:
  // all of it), or backward from `key` down to `end`: goes on without what children with nothing
  // newer have there. False, and nothing happens, if there is no such child.
  bool pass_older(SequenceNumber deletion, std::string_view end);
  bool pass_older_back(SequenceNumber deletion, std::string_view end, std::string_view key);

  // How often, forward, an entry lay in another child than the one before, older versions that are
  // left out among them, up to the end of the current stretch: each time costs a range about as
  // much as ten entries that lie side by side.
  uint64_t switches() const { return switches_; }

  // The end of the current entry's stretch, which begins at entry(). Backward, no other child has a
  // version of a key in a stretch of several entries.
  const EntryView* stretch_end() const { return stretch_end_; }
  // Whether all of the stretch is lasting (see EntryView) and not newer than `visible`.
  bool stretch_is_lasting(SequenceNumber visible) const {
    return stretch_lasting_ && stretch_newest_ <= visible;
  }
  // Whether all of it is plain; false if that is not known.
  bool stretch_is_plain() const { return stretch_plain_; }
  // Whether no two entries of the stretch have the same key; false if that is not known.
  bool stretch_is_distinct() const { return stretch_distinct_; }
  // Makes an entry of the stretch the current one.
  void skip_within_stretch(const EntryView* entry) { current_ = entry; }

 private:
  // So many entries of several children are merged at once.
  static constexpr std::size_t kMostMerged = 16;

  // A child, and what was taken of it and lies behind the current stretch.
  struct Source {
    std::unique_ptr<EntryIterator> child;
    bool arrived = false;         // where seek() leads to
    unsigned turn = 0;            // of its two batches
    std::size_t most = 0;         // to be taken at once
    uint64_t taken = 0;           // since the last renew()
    double share = 1.0 / 16;      // of the entries passed lately; at first a guess
    EntryBatch* batch = nullptr;  // that [at, end) lies in; null if it is the child's entry alone
    const EntryView* at = nullptr;
    const EntryView* end = nullptr;
    bool has_prefix = false;  // whether the keys up to `end` begin with prefix_
  };
  struct Front {
    uint64_t head;
    Source* source;
  };

  // How the keys of two entries compare that have the same head. Mostly it has all of them but the
  // prefix.
  int compare_behind_head(const Source& a, std::string_view key_a, const Source& b,
                          std::string_view key_b) const {
    const bool is_known = key_a.size() == key_b.size() && a.has_prefix && b.has_prefix &&
                          key_a.size() <= prefix_.size() + sizeof(uint64_t);
    return is_known ? 0 : key_a.compare(key_b);
  }
  // Whether `a` is to be visited before `b`, which has the same head, in the current direction.
  bool comes_before(const Source& a, const Source& b) const {
    int order = compare_behind_head(a, a.at->key, b, b.at->key);
    if (order == 0) order = (a.at->sequence < b.at->sequence) - (a.at->sequence > b.at->sequence);
    if (order == 0) order = &a < &b ? -1 : 1;
    return forward_ ? order < 0 : order > 0;
  }
  // How many entries of a child will be looked at at first, about.
  uint64_t expected_of(const Source& source) const;
  // From what was passed of each child since the last renew().
  void learn_shares();
  // Takes entries from the child; false if it has no more.
  bool fetch(Source* source);
  // Monotone in the key's order, for keys at or behind the current one; always 0 backward.
  uint64_t head_of(const Source& source, std::string_view key) const {
    if (source.has_prefix && key.size() >= prefix_.size() + sizeof(uint64_t)) [[likely]]
      return __builtin_bswap64(load<uint64_t>(key.data() + prefix_.size()));
    return head_elsewhere(key);
  }
  uint64_t head_elsewhere(std::string_view key) const;
  // From the places where the children are.
  bool has_older(SequenceNumber deletion) const;
  void rebuild();
  // Chooses the prefix for what has been fetched, and computes heads anew.
  void choose_prefix();
  // Finds the front that comes first, and the lowest head of the others.
  void choose_front();
  // Takes more of the sources that have nothing left, or removes their fronts.
  void refill();
  // To the front's next entry; false if nothing was taken of that yet.
  bool advance(Front* front) const {
    Source& source = *front->source;
    if (++source.at == source.end) return false;
    front->head = head_of(source, source.at->key);
    return true;
  }
  // Passes versions of the key in other sources than its own, which nobody sees; false if one of
  // them has nothing left.
  bool pass_hidden(uint64_t head, const EntryView& entry, const Source& source);
  // Backward: where those entries of the front end that come before all other children's.
  const EntryView* end_before_others(const Source& source) const;
  void go_on(bool forward) {
    ASHLAR_CHECK(forward == forward_);
    if (++current_ == stretch_end_) end_stretch();
  }
  // To the first entry behind the stretch.
  void end_stretch();
  void begin_stretch();
  // A stretch of what the children have taken, up to where one of them has to take more.
  void merge_stretch();
  // Adds what is known of the child's batch to what is known of the stretch.
  void note_flags(const Source& source) {
    const EntryBatch* const batch = source.batch;
    stretch_lasting_ &= batch != nullptr && batch->lasting;
    stretch_plain_ &= batch != nullptr && batch->plain;
    if (batch != nullptr) stretch_newest_ = std::max(stretch_newest_, batch->newest);
  }
  void note_source(const Source& source) {
    switches_ += &source != last_source_ ? 1 : 0;
    last_source_ = &source;
  }
  // Every child, not this.
  void seek_children(std::string_view key, SequenceNumber sequence);
  void fail(const Status& status);
  // A table has led a seek to the wrong side of the key.
  void fail_order();

  std::vector<Source, RecyclingArrayAllocator<Source>> sources_;
  std::vector<Front, RecyclingArrayAllocator<Front>> fronts_;  // of sources that have entries
  std::size_t first_ = 0;                                      // of the fronts
  uint64_t second_head_ = UINT64_MAX;                          // the lowest one of the others
  // Two for each source, which take turns, so that a key outlives one move.
  std::vector<EntryBatch, RecyclingArrayAllocator<EntryBatch>> batches_;
  std::string prefix_;
  bool forward_ = true;
  uint64_t expected_ = UINT64_MAX;
  uint64_t expected_left_ = UINT64_MAX;  // behind the stretch
  uint64_t switches_ = 0;
  const Source* last_source_ = nullptr;  // of the last entry that they count
  SequenceNumber reader_ = 0;            // see hide_older()
  const EntryView* current_ = nullptr;   // null at the end
  const EntryView* stretch_end_ = nullptr;
  // Of the stretch, as of an EntryBatch.
  SequenceNumber stretch_newest_ = 0;
  bool stretch_lasting_ = false;
  bool stretch_plain_ = false;
  bool stretch_distinct_ = false;
  std::array<EntryView, kMostMerged> merged_;
  std::array<const Source*, kMostMerged> merged_from_{};
  Status status_;
};

}  // namespace ashlar
