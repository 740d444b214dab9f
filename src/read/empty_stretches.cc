#include "read/empty_stretches.h"

#include <algorithm>
#include <mutex>
#include <new>

#include "base/mutants.h"

namespace ashlar {
namespace {

// Each set and each range looks at the stretches: they are forgotten if that was for nothing so
// many times.
constexpr uint64_t kMostLooksWithoutUse = 64 << 10;

}  // namespace

void EmptyStretches::Stretch::clear() {
  from.clear();
  to.clear();
  known = false;
  part = Part::kWhole;
}

void EmptyStretches::Stretch::end_before(std::string_view key) {
  if (from == key || key.size() > to.capacity()) return clear();
  to.assign(key);
}

void EmptyStretches::Stretch::begin_behind(std::string_view key) {
  if (key.size() >= from.capacity()) return clear();
  from.assign(key).push_back('\0');
  if (from >= to) clear();
}

bool EmptyStretches::pass(std::string_view from, const Moment& moment, std::string* begin) {
  return use_known(moment, [&](const Stretch& stretch) {
    if (!stretch.contains(from)) return false;
    begin->assign(stretch.to);
    return true;
  });
}

bool EmptyStretches::pass_back(std::string_view to, const Moment& moment, std::string* end) {
  return use_known(moment, [&](const Stretch& stretch) {
    if (!stretch.contains_before(to)) return false;
    end->assign(stretch.from);
    return true;
  });
}

template <typename Passes>
bool EmptyStretches::use_known(const Moment& moment, const Passes& passes) {
  if (!has_any()) return false;
  const std::lock_guard lock(mutex_);
  for (const Stretch& stretch : stretches_) {
    const bool is_for_reader = stretch.known && moment.visible >= stretch.moment.visible &&
                               moment.now_ms >= stretch.moment.now_ms;
    if (!is_for_reader || !passes(stretch)) continue;
    looks_without_use_ = 0;
    return true;
  }
  count_use_of_nobody();
  return false;
}

void EmptyStretches::count_use_of_nobody() {
  if (++looks_without_use_ <= kMostLooksWithoutUse) return;
  for (Stretch& stretch : stretches_) stretch.clear();
  has_any_.store(false, std::memory_order_release);
}

void EmptyStretches::found_empty(std::string_view from, std::string_view to, const Moment& moment) {
  try {
    Stretch found;
    found.from = from;
    found.to = to;
    confirm(&found, moment);
    if (found.from >= found.to) return;
    // Who commits may take a while, and another range will find the same.
    const std::unique_lock commits(commit_mutex_, std::try_to_lock);
    if (commits) watch(std::move(found));
  } catch (const std::bad_alloc&) {  // of a key: nothing has to be remembered
  }
}

void EmptyStretches::confirm(Stretch* found, const Moment& moment) {
  if (!has_any()) return;
  // Not the range's own moment: a transaction that has lasted too long may have read what merges
  // left for later ones, which they did for all that begin now.
  const Moment newest = newest_();
  const std::lock_guard lock(mutex_);
  for (Stretch& stretch : stretches_) {
    const bool is_watched = stretch.in_use() && !stretch.known;
    if (!is_watched || !found->covers(stretch) || moment.visible < stretch.moment.visible) continue;
    stretch.known = true;
    stretch.moment = {std::max(moment.visible, newest.visible),
                      std::max(moment.now_ms, newest.now_ms)};
  }
  join_known();
  for (const Stretch& stretch : stretches_) {
    if (!stretch.known) continue;
    if (stretch.contains(found->from)) found->from = stretch.to;
    if (stretch.contains_before(found->to)) found->to = stretch.from;
  }
}

// Those that touch become one.
void EmptyStretches::join_known() {
  for (Stretch& first : stretches_) {
    for (Stretch& second : stretches_) {
      const bool touch = &first != &second && first.known && second.known &&
                         first.from <= second.from && second.from <= first.to;
      if (!touch) continue;
      if (first.to < second.to) first.to.swap(second.to);
      first.moment.visible = std::max(first.moment.visible, second.moment.visible);
      first.moment.now_ms = std::max(first.moment.now_ms, second.moment.now_ms);
      first.part = Part::kWhole;
      second.clear();
    }
  }
}

// Under the commit mutex: every later commit tells of what it sets.
void EmptyStretches::watch(Stretch watched) {
  watched.moment.visible = last_sequence_;
  const std::lock_guard lock(mutex_);
  Stretch* place = find([&](const Stretch& stretch) {
    const bool has_same_end = stretch.from == watched.from || stretch.to == watched.to;
    return stretch.in_use() && !stretch.known && has_same_end;
  });
  // One that was watched earlier is known earlier, where commits become visible late.
  if (place != nullptr && watched.covers(*place)) return;
  if (place == nullptr) place = find_free();
  if (place == nullptr) {
    place = find([](const Stretch& stretch) { return stretch.part == Part::kBehind; });
  }
  if (place == nullptr) place = &stretches_[next_++ % kStretches];
  std::swap(*place, watched);
  if (!has_any()) looks_without_use_ = 0;
  has_any_.store(true, std::memory_order_release);
}

void EmptyStretches::note_set(std::string_view key) {
  const std::lock_guard lock(mutex_);
  count_use_of_nobody();
  if (ASHLAR_MUTANT("set-in-empty-stretch-ignored")) return;
  for (Stretch& stretch : stretches_) {
    if (stretch.contains(key)) cut(&stretch, key);
  }
}

// Both sides of the key are empty still. The one behind it is what ranges pass where keys are set
// in front of those that were taken, or among them, as in a queue with priorities: it gets a place
// of its own, if one is free. Otherwise only the outermost sides stay. No memory may be asked for
// here.
void EmptyStretches::cut(Stretch* stretch, std::string_view key) {
  if (stretch->from == key) return stretch->begin_behind(key);
  Stretch* const behind = find_free();
  if (behind == nullptr && stretch->part == Part::kBehind) return stretch->begin_behind(key);
  if (behind != nullptr && stretch->to.size() <= behind->to.capacity()) {
    behind->to.assign(stretch->to);
    behind->moment = stretch->moment;
    behind->known = stretch->known;
    behind->part = Part::kBehind;
    behind->begin_behind(key);
    if (stretch->part == Part::kWhole) stretch->part = Part::kBefore;
  }
  stretch->end_before(key);
}

template <typename IsWanted>
EmptyStretches::Stretch* EmptyStretches::find(const IsWanted& is_wanted) {
  const auto found = std::find_if(stretches_.begin(), stretches_.end(), is_wanted);
  return found != stretches_.end() ? &*found : nullptr;
}

EmptyStretches::Stretch* EmptyStretches::find_free() {
  return find([](const Stretch& stretch) { return !stretch.in_use(); });
}

}  // namespace ashlar
