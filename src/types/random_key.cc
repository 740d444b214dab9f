#include "types/random_key.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

// Narrows a set of stored ranges until it has few enough keys to choose from directly.
class KeyChooser {
 public:
  KeyChooser(Store& store, const std::function<uint64_t()>& random)
      : store_(store), random_(random) {}

  // A stored key; empty if the ranges have none.
  Result<std::string> choose(std::vector<StoredRange> ranges) {
    ASHLAR_TRY_ASSIGN(bool is_done, sample(ranges));
    for (int round = 0; !is_done && round < kMaximumRounds; ++round) {
      ASHLAR_TRY_ASSIGN(const Part part, choose_part(ranges));
      if (part.first == part.last) return part.first;
      ranges = halves_of(part);
      if (part.weight <= kFewKeys || round + 1 == kMaximumRounds) {
        ASHLAR_TRY_ASSIGN(is_done, sample(ranges));
      }
    }
    return chosen_;
  }

 private:
  static constexpr uint64_t kSampledKeys = 1024;
  static constexpr uint64_t kFewKeys = 256;
  // Only keys that are nested hundreds deep, such as a, aa, aaa and so on, can use them up.
  static constexpr int kMaximumRounds = 512;
  // For two seeks and an estimate.
  static constexpr uint64_t kStepsPerPart = 64;

  // A range by its first and last key.
  struct Part {
    std::string first;
    std::string last;
    uint64_t weight = 0;
  };

  std::unique_ptr<Cursor> open(const StoredRange& range, bool reverse) {
    return store_.transaction().new_cursor(
        {.from = range.from, .to = range.to, .reverse = reverse, .keys_only = true, .heads = true});
  }

  // Chooses among the first keys of the ranges. False if there are more.
  Result<bool> sample(const std::vector<StoredRange>& ranges) {
    uint64_t seen = 0;
    for (const StoredRange& range : ranges) {
      const auto cursor = open(range, false);
      for (; cursor->valid(); cursor->next()) {
        if (seen == kSampledKeys) return false;
        ASHLAR_TRY(store_.allowance().spend());
        if (random_() % ++seen == 0) chosen_ = cursor->entry().key;
      }
      ASHLAR_TRY(cursor->status());
    }
    return true;
  }

  // The weight is 0 if the range is empty.
  Result<Part> measure(const StoredRange& range) {
    ASHLAR_TRY(store_.allowance().spend(kStepsPerPart));
    Part part;
    for (const bool reverse : {false, true}) {
      const auto cursor = open(range, reverse);
      ASHLAR_TRY(cursor->status());
      if (!cursor->valid()) return part;
      (reverse ? part.last : part.first) = cursor->entry().key;
    }
    part.weight = 1;
    if (part.first == part.last) return part;
    ASHLAR_TRY_ASSIGN(const uint64_t estimate,
                      store_.transaction().engine().estimate_entries(part.first, part.last));
    part.weight += std::max<uint64_t>(estimate, 1);
    return part;
  }

  // One of the ranges, with a probability in proportion to its weight.
  Result<Part> choose_part(const std::vector<StoredRange>& ranges) {
    Part chosen;
    uint64_t total = 0;
    for (const StoredRange& range : ranges) {
      ASHLAR_TRY_ASSIGN(Part part, measure(range));
      total += part.weight;
      if (part.weight != 0 && random_() % total < part.weight) chosen = std::move(part);
    }
    return chosen;
  }

  // Splits at the first byte in which the two keys differ, so that each half has one of them.
  static std::vector<StoredRange> halves_of(const Part& part) {
    const std::size_t at = common_prefix_bytes(part.first, part.last, part.last.size());
    const int low = at < part.first.size() ? static_cast<unsigned char>(part.first[at]) : -1;
    const int high = static_cast<unsigned char>(part.last[at]);
    const std::string middle = part.last.substr(0, at) + static_cast<char>((low + high + 1) / 2);
    return {{part.first, middle}, {middle, part.last + '\0'}};
  }

  Store& store_;
  const std::function<uint64_t()>& random_;
  std::string chosen_;
};

}  // namespace

Result<std::optional<std::string>> random_key(Store& store, int database,
                                              const std::function<uint64_t()>& random) {
  ASHLAR_TRY_ASSIGN(const std::string stored,
                    KeyChooser(store, random).choose(shown_ranges_of(database, "", "")));
  const std::optional<Key> key = stored.empty() ? std::nullopt : key_of_stored(stored);
  return key ? std::optional<std::string>(key->name) : std::nullopt;
}

}  // namespace ashlar::redis
