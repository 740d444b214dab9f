#include "cluster/span/row_fetcher.h"

#include <algorithm>
#include <ranges>

#include "base/coding.h"
#include "base/head_mark.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "env/read_buffer.h"
#include "types/key.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kKeysPerFetch = 2048;
constexpr std::size_t kKeyBytesPerFetch = std::size_t{256} << 10;
// A wrong guess may send a script into an endless loop.
constexpr std::size_t kMaximumGuessingLookups = 200'000;
// Guessed keys are locked, also the wrong ones.
constexpr std::size_t kGuessesPerExactLookup = 16;
constexpr std::size_t kBytesPerGuess = 256;
constexpr std::size_t kMaximumExamples = 64;

// A member's collection, or a key without the words that have a digit: "job:17:log" gives
// "job::log".
RowFetcher::Address pattern_of(int shard, std::string_view key) {
  if (is_collection_record(key))
    return {shard, std::string(key.substr(0, redis::kMemberPrefix.size() + sizeof(uint64_t)))};
  std::string pattern;
  for (std::size_t end = 0; end != std::string_view::npos; key.remove_prefix(end + 1)) {
    end = key.find_first_of(":._/");
    if (key.find_first_of("0123456789") >= end) pattern += key.substr(0, end);
    pattern += ':';
  }
  return {-1, std::move(pattern)};
}

// A head that has records cannot stand for another key.
bool suits_as_guess(const StoredRow& row) {
  constexpr std::size_t kMaximumGuessBytes = 4096;
  return row.value.size() <= kMaximumGuessBytes &&
         (!marks_head(row.expiry) ||
          with_mapped_id(row.value, [](uint64_t id) { return id + 1; }) == row.value);
}

}  // namespace

const StoredRow* RowFetcher::find(int shard, std::string_view key, bool wants_plain) const {
  const FetchedRows::Row* const row = access_.fetched.find(shard, key);
  return row != nullptr && (row->has_value || !wants_plain) ? row : nullptr;
}

void RowFetcher::announce(Address address, bool wants_plain) {
  if (guessed_.empty() && find(address.first, address.second, wants_plain) == nullptr)
    announced_.push_back({std::move(address), wants_plain});
}

// Pops from a list read the items of consecutive positions (types/list.h). The longer the run that
// has led to this one, the more follow it.
void RowFetcher::announce_next_items(int shard, std::string_view key) {
  constexpr std::size_t kPositionAt = redis::kItemPrefix.size() + sizeof(uint64_t);
  constexpr uint64_t kLongestRun = 16;
  constexpr uint64_t kItemsPerFetchedItem = 32;
  if (!key.starts_with(redis::kItemPrefix) || key.size() < kPositionAt + sizeof(uint64_t)) return;
  const uint64_t position = __builtin_bswap64(load<uint64_t>(key.data() + kPositionAt));
  const auto key_at = [&](uint64_t other) {
    std::string moved(key);
    store(moved.data() + kPositionAt, __builtin_bswap64(other));
    return moved;
  };
  for (const uint64_t step : {uint64_t{1}, ~uint64_t{0}}) {
    uint64_t run = 0;
    while (run < kLongestRun && find(shard, key_at(position - (run + 1) * step), true) != nullptr)
      ++run;
    for (uint64_t ahead = 1; ahead <= run * kItemsPerFetchedItem; ++ahead)
      announced_.push_back({{shard, key_at(position + ahead * step)}, true});
  }
}

// A shard answers at least the first of its keys. The others stay announced.
Status RowFetcher::fetch_batch() {
  std::vector<Wanted> batch;
  LockSet locks;
  std::vector<std::string> unclaimed;
  for (std::size_t bytes = 0;
       !announced_.empty() && batch.size() < kKeysPerFetch && bytes < kKeyBytesPerFetch;
       announced_.pop_front()) {
    const std::string& key = batch.emplace_back(std::move(announced_.front())).address.second;
    bytes += key.size();
    if (const auto named = redis::key_of_stored(key); named && !access_.has_claimed(named->name)) {
      locks.add_key(named->name);
      unclaimed.push_back(key);
    }
  }
  if (!locks.empty()) ASHLAR_TRY(access_.claim(locks, unclaimed));
  const auto is_fetched = [this](const Wanted& each) {
    return find(each.address.first, each.address.second, each.wants_plain) != nullptr;
  };
  if (!locks.empty()) std::erase_if(batch, is_fetched);
  if (batch.empty()) return {};
  const bool wants_plain = std::ranges::any_of(batch, &Wanted::wants_plain);
  ByShard<Request> requests;
  for (const Wanted& each : batch) {
    Request& request = requests[each.address.first];
    request.verb = Verb::kGet;
    request.keys_only = !wants_plain;
    request.keys.push_back(each.address.second);
  }
  ASHLAR_TRY_ASSIGN(ByShard<Response> responses, access_.read(std::move(requests)));
  std::size_t rows = 0;
  for (auto& [shard, response] : responses) {
    rows += response.rows.size();
    for (StoredRow& row : response.rows) access_.fetched.add(shard, std::move(row), wants_plain);
  }
  if (!is_fetched(batch.front())) return Status::corruption("a shard's answer is malformed");
  for (Wanted& each : std::views::reverse(batch)) {
    if (rows < batch.size() && !is_fetched(each)) announced_.push_front(std::move(each));
  }
  return {};
}

Result<bool> RowFetcher::fetch_announced() {
  while (!announced_.empty()) {
    if (access_.fetched.recent_bytes() > cache_bytes_) {
      if (announced_.front().wants_plain) return false;
      access_.fetched.trim();
    }
    ASHLAR_TRY(fetch_batch());
  }
  return true;
}

Result<const StoredRow*> RowFetcher::guess(Wanted wanted) {
  static const StoredRow kAbsent{.exists = false};
  if (guessed_.empty()) guessing_begins_();
  if (guessed_.size() > kGuessesPerExactLookup * exact_lookups_ ||
      guessed_.size() * (kBytesPerGuess + wanted.address.second.size()) > cache_bytes_)
    guessing_lookups_ = kMaximumGuessingLookups;
  const auto example = examples_.find(pattern_of(wanted.address.first, wanted.address.second));
  if (guessed_.insert(wanted.address).second && has_leader(wanted.address.first))
    announced_.push_back(std::move(wanted));
  return example != examples_.end() ? &example->second : &kAbsent;
}

Result<const StoredRow*> RowFetcher::get(int shard, std::string_view key, bool wants_plain) {
  if (guessed_.empty()) ++exact_lookups_;
  if (!guessed_.empty() && ++guessing_lookups_ > kMaximumGuessingLookups)
    return Status::aborted("the request has to run again");
  if (const StoredRow* const row = find(shard, key, wants_plain)) return row;
  const bool may_guess = guessing_begins_ && (has_leader(shard) || !guessed_.empty()) &&
                         (redis::key_of_stored(key) || key.starts_with(redis::kMemberPrefix));
  if (may_guess) {
    if (exact_misses_ == 0) return guess({{shard, std::string(key)}, true});
    // A handler that announces its reads needs no guesses.
    announced_.size() < kMaximumExamples ? --exact_misses_ : ++exact_misses_;
  }
  if (access_.fetched.recent_bytes() > cache_bytes_) access_.fetched.trim();
  Wanted wanted{{shard, std::string(key)}, wants_plain};
  // A guess stays the same until the run ends.
  std::deque<Wanted> guesses =
      guessed_.empty() ? std::deque<Wanted>() : std::exchange(announced_, {});
  if (announced_.empty()) announce_next_items(shard, key);
  if (!announced_.empty() && announced_.front().address == wanted.address) announced_.pop_front();
  announced_.push_front(std::move(wanted));
  ReadBuffer::note_remote_miss();
  ASHLAR_TRY(fetch_batch());
  if (!guesses.empty()) announced_ = std::move(guesses);
  const StoredRow* const row = find(shard, key, wants_plain);
  if (may_guess && exact_misses_ < kMaximumExamples && suits_as_guess(*row))
    examples_[pattern_of(shard, key)] = *row;
  return row;
}

}  // namespace ashlar::cluster
