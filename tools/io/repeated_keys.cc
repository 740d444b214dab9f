#include "tools/io/repeated_keys.h"

#include <algorithm>
#include <functional>
#include <queue>
#include <utility>

#include "base/hash.h"
#include "base/try.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kFewestKeySlots = 1024;
constexpr std::size_t kMostKeySlots = std::size_t{1} << 19;  // 4 MiB
constexpr std::size_t kHashesPerRead = 512;

// Reads one sorted run of hashes.
class HashRun {
 public:
  HashRun(const Spool& spool, uint64_t begin, uint64_t end)
      : spool_(&spool), offset_(begin), end_(end) {}

  // 0 at the end.
  Result<uint64_t> next() {
    if (at_ == block_.size()) {
      block_.resize(std::min<uint64_t>(kHashesPerRead, (end_ - offset_) / sizeof(uint64_t)));
      at_ = 0;
      if (block_.empty()) return uint64_t{0};
      const std::size_t bytes = block_.size() * sizeof(uint64_t);
      ASHLAR_TRY(spool_->read(offset_, reinterpret_cast<char*>(block_.data()), bytes));
      offset_ += bytes;
    }
    return block_[at_++];
  }

 private:
  const Spool* spool_;
  uint64_t offset_;
  uint64_t end_;
  std::vector<uint64_t> block_;
  std::size_t at_ = 0;
};

}  // namespace

bool RepeatedKeys::add(std::string_view key, int database) {
  if (used_ >= slots_.size() / 4 * 3) slots_.size() < kMostKeySlots ? grow() : spool_table();
  return !insert(std::max<uint64_t>(1, hash_key(key) + static_cast<uint64_t>(database)));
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
  if (failure_.ok()) {
    std::sort(slots_.begin(), std::remove(slots_.begin(), slots_.end(), uint64_t{0}));
    failure_ =
        runs_.append({reinterpret_cast<const char*>(slots_.data()), used_ * sizeof(uint64_t)});
    run_ends_.push_back(runs_.size());
  }
  std::ranges::fill(slots_, 0);
  used_ = 0;
}

Result<uint64_t> RepeatedKeys::count_distant_repeats() {
  if (run_ends_.empty()) return uint64_t{0};
  spool_table();
  ASHLAR_TRY(failure_);
  using Head = std::pair<uint64_t, std::size_t>;  // a run's smallest hash, and the run
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  std::vector<HashRun> runs;
  const auto advance = [&](std::size_t run) -> Status {
    ASHLAR_TRY_ASSIGN(const uint64_t hash, runs[run].next());
    if (hash != 0) heads.emplace(hash, run);
    return {};
  };
  for (std::size_t run = 0; run < run_ends_.size(); ++run) {
    runs.emplace_back(runs_, run == 0 ? 0 : run_ends_[run - 1], run_ends_[run]);
    ASHLAR_TRY(advance(run));
  }
  uint64_t repeats = 0;
  for (uint64_t previous = 0; !heads.empty();) {
    const auto [hash, run] = heads.top();
    heads.pop();
    if (std::exchange(previous, hash) == hash) ++repeats;
    ASHLAR_TRY(advance(run));
  }
  return repeats;
}

}  // namespace ashlar::tools
