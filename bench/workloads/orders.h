// In which order records are written.
#pragma once

#include <cstdint>
#include <vector>

#include "harness/keys.h"

namespace kvb {

enum class Order {
  kRandom,
  kAscending,
  // 64 streams, each of which ascends in a range of its own; the k-th brings a k-th of what the
  // first does, as long as that lasts.
  kStreams,
  // Ascending, but for one in a hundred, which comes at any time behind its turn.
  kSomeLate,
};

// The first `count` records, in this order of their keys.
std::vector<Record> records_in(Order order, const Keys& keys, uint64_t count);
// `count` of the first `among` records, or all; each once, in an order that `seed` chooses.
std::vector<Record> shuffled_records(uint64_t count, uint64_t among, uint64_t seed);

}  // namespace kvb
