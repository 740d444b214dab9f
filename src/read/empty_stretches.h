// Stretches of keys in which nothing is live.
//
// Whoever takes entries away where ranges begin, as the readers of a queue do, leaves deletions
// there that every further range has to pass, more of them each time, until merges have dropped
// them. What two ranges in a row found to be empty is remembered, and those that follow begin
// behind it; reverse ones, as those of a stack, before it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/entry.h"
#include "base/fair_mutex.h"
#include "base/spin_mutex.h"

namespace ashlar {

// Keys are stored keys.
//
// Threads:   any.
// Invariant: [EMPTY-1] no key of a known stretch is live for a reader at its sequence and time or
//            later ones.
//            [EMPTY-2] Between a range's moment and now others may have set a key in what it found
//            to be empty: it is watched from then on, and known when a range at a later moment
//            finds the same. Whoever sets a key ends the stretch there before the key can be seen.
class EmptyStretches {
 public:
  // The moment of a range.
  struct Moment {
    SequenceNumber visible;
    uint64_t now_ms;
  };

  // `last_sequence` is what the last commit got, and changes under `commit_mutex`; both must
  // outlive this. `newest` tells the moment of a range that begins now.
  EmptyStretches(FairMutex* commit_mutex, const SequenceNumber* last_sequence,
                 std::function<Moment()> newest)
      : commit_mutex_(*commit_mutex), last_sequence_(*last_sequence), newest_(std::move(newest)) {}

  // Where the first key behind `from` can be that is live at that moment: *begin is set, and true
  // returned, if it is known to be further on than `from`.
  bool pass(std::string_view from, const Moment& moment, std::string* begin);
  // The same for a range that goes backward from `to`: nothing is live from *end on up to there.
  bool pass_back(std::string_view to, const Moment& moment, std::string* end);

  // A range at that moment found nothing live in [from, to), and it took a while.
  void found_empty(std::string_view from, std::string_view to, const Moment& moment);

  // Whether note_set() has to be called.
  bool has_any() const { return has_any_.load(std::memory_order_acquire); }
  // `key` is being set. Under the commit mutex, before the commit is visible. Never fails.
  void note_set(std::string_view key);

 private:
  static constexpr std::size_t kStretches = 8;
  // Room for a key that is taken ahead, as note_set() may ask for none.
  static constexpr std::size_t kKeyRoom = 127;

  // Which part of a stretch is left, once a key was set in it.
  enum class Part : uint8_t { kWhole, kBefore, kBehind };

  struct Stretch {
    Stretch() {
      from.reserve(kKeyRoom);
      to.reserve(kKeyRoom);
    }
    bool contains(std::string_view key) const { return from <= key && key < to; }
    bool contains_before(std::string_view end) const { return from < end && end <= to; }
    bool covers(const Stretch& other) const { return from <= other.from && other.to <= to; }
    bool in_use() const { return !to.empty(); }
    void clear();
    // Keep only what lies before or behind the key, and nothing if there is no room for it.
    void end_before(std::string_view key);
    void begin_behind(std::string_view key);

    std::string from;
    std::string to;
    Moment moment{0, 0};
    bool known = false;  // if not, it is watched since moment.visible
    Part part = Part::kWhole;
  };

  // Whether a known stretch, for readers of that moment, is one that `passes` makes use of.
  template <typename Passes>
  bool use_known(const Moment& moment, const Passes& passes);
  // Makes known what was watched, and takes what is known off both ends of *found: all of it, if
  // `to` is not behind `from` then.
  void confirm(Stretch* found, const Moment& moment);
  void join_known();
  void watch(Stretch watched);
  // Takes the key out of the stretch, which contains it.
  void cut(Stretch* stretch, std::string_view key);
  template <typename IsWanted>
  Stretch* find(const IsWanted& is_wanted);
  Stretch* find_free();
  void count_use_of_nobody();  // under mutex_

  FairMutex& commit_mutex_;
  const SequenceNumber& last_sequence_;
  const std::function<Moment()> newest_;
  // Becomes true under commit_mutex_, so that a commit need look at it once.
  std::atomic<bool> has_any_{false};
  SpinMutex mutex_;  // taken behind commit_mutex_; guards what follows
  std::array<Stretch, kStretches> stretches_;
  std::size_t next_ = 0;            // to be given up, if all are in use
  uint64_t looks_without_use_ = 0;  // of sets and ranges, since a range was spared something
};

}  // namespace ashlar
