#include "tools/import/repeated_keys.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kFewestKeySlots = 1024;
constexpr std::size_t kMostKeySlots = std::size_t{1} << 19;  // 4 MiB
constexpr uint64_t kRunSizeRatio = 4;

uint64_t nonzero_hash(std::string_view key, int database) {
  return std::max<uint64_t>(1, hash_key(key) + static_cast<uint64_t>(database));
}

}  // namespace

bool RepeatedKeys::add(std::string_view key, int database) {
  if (used_ >= slots_.size() / 4 * 3) slots_.size() < kMostKeySlots ? grow() : spool_table();
  return !insert(nonzero_hash(key, database));
}

Result<bool> RepeatedKeys::add_exactly(std::string_view key) {
  if (add(key)) return true;
  // Most files have ascending ids, which need no search on disk.
  if (key.size() < highest_.size() || (key.size() == highest_.size() && key <= highest_))
    return is_spooled(key);
  highest_ = key;
  return false;
}

bool RepeatedKeys::insert(uint64_t hash) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t slot = hash & mask;
  for (; slots_[slot] != 0; slot = (slot + 1) & mask) {
    if (slots_[slot] == hash) return false;
  }
  slots_[slot] = hash;
  ++used_;
  return true;
}

void RepeatedKeys::grow() {
  std::vector<uint64_t> old(std::max(kFewestKeySlots, slots_.size() * 2));
  old.swap(slots_);
  used_ = 0;
  for (const uint64_t hash : old) {
    if (hash != 0) insert(hash);
  }
}

void RepeatedKeys::spool_table() {
  if (failure_.ok()) failure_ = write_run();
  std::ranges::fill(slots_, 0);
  spooled_ += std::exchange(used_, 0);
}

Status RepeatedKeys::write_run() {
  std::sort(slots_.begin(), std::remove(slots_.begin(), slots_.end(), uint64_t{0}));
  runs_.push_back(std::make_unique<HashRun>());
  for (std::size_t at = 0; at < used_; ++at) ASHLAR_TRY(runs_.back()->append(slots_[at]));
  while (runs_.size() > 1 &&
         runs_[runs_.size() - 2]->size() < runs_.back()->size() * kRunSizeRatio) {
    ASHLAR_TRY(merge_last_runs());
  }
  return {};
}

Status RepeatedKeys::merge_last_runs() {
  ASHLAR_TRY_ASSIGN(auto merged, HashRun::merge(*runs_[runs_.size() - 2], *runs_.back()));
  runs_.pop_back();
  runs_.back() = std::move(merged);
  return {};
}

Result<bool> RepeatedKeys::is_spooled(std::string_view key) const {
  ASHLAR_TRY(failure_);
  for (const auto& run : runs_) {
    ASHLAR_TRY_ASSIGN(const bool found, run->contains(nonzero_hash(key, 0)));
    if (found) return true;
  }
  return false;
}

Result<uint64_t> RepeatedKeys::count_distant_repeats() {
  if (runs_.empty()) return uint64_t{0};
  spool_table();
  ASHLAR_TRY(failure_);
  while (runs_.size() > 1) ASHLAR_TRY(merge_last_runs());
  return spooled_ - runs_.front()->size();
}

}  // namespace ashlar::tools
