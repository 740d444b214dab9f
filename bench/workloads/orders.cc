#include "workloads/orders.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace kvb {
namespace {

// When the record comes that has this place in key order.
uint64_t turn_of(Order order, uint64_t place, uint64_t count) {
  const uint64_t stream_length = count / 64 + 1;
  if (order == Order::kStreams) return place % stream_length * (place / stream_length + 1);
  const bool is_late = scramble(place) % 100 == 0;
  return is_late ? place + scramble(~place) % (count - place) : place;
}

}  // namespace

std::vector<Record> records_in(Order order, const Keys& keys, uint64_t count) {
  std::vector<Record> records(count);
  std::iota(records.begin(), records.end(), 0);
  if (order == Order::kRandom) return records;

  using Turn = std::pair<uint64_t, Record>;
  std::vector<Turn> turns(count);
  for (const Record record : records) turns[record] = {keys.number_of(record), record};
  std::ranges::sort(turns);
  if (order != Order::kAscending) {
    for (uint64_t place = 0; place < count; ++place)
      turns[place].first = turn_of(order, place, count);
    std::ranges::stable_sort(turns, {}, &Turn::first);
  }
  std::ranges::transform(turns, records.begin(), &Turn::second);
  return records;
}

std::vector<Record> shuffled_records(uint64_t count, uint64_t among, uint64_t seed) {
  const Permutation shuffle(among, seed);
  std::vector<Record> records;
  for (uint64_t i = 0; i < shuffle.size() && records.size() < count; ++i) {
    if (const uint64_t record = shuffle(i); record < among) records.push_back(record);
  }
  return records;
}

}  // namespace kvb
