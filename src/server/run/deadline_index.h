// Keys in the order of their expiry times.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace ashlar::redis {

// Threads: one at a time.
class DeadlineIndex {
 public:
  struct Entry {
    uint64_t deadline_ms = 0;
    std::string key;
    unsigned sample_shift = 0;  // the entry stands for 2^sample_shift keys
    uint32_t fields = 0;        // of a hash that ends with its last field
  };

  bool empty() const { return by_key_.empty(); }
  std::size_t size() const { return by_key_.size(); }
  std::size_t memory_bytes() const { return size() * kBytesPerEntry + key_bytes_; }
  uint64_t first_ms() const { return empty() ? UINT64_MAX : ordered_.begin()->first; }
  uint64_t last_ms() const { return empty() ? 0 : ordered_.rbegin()->first; }

  // The key must be absent, and the deadline not 0.
  void add(Entry entry) {
    key_bytes_ += entry.key.size();
    const auto added = ordered_.emplace_hint(ordered_.end(), entry.deadline_ms, std::move(entry));
    by_key_.emplace(added->second.key, added);
  }
  // The result's deadline is 0 if the key is absent.
  Entry take(std::string_view key) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return {};
    const Ordered::iterator at = found->second;
    by_key_.erase(found);
    key_bytes_ -= key.size();
    return std::move(ordered_.extract(at).mapped());
  }
  Entry take_first() { return take(ordered_.begin()->second.key); }
  Entry take_last() { return take(ordered_.rbegin()->second.key); }
  // Removes the entries for which keeps(entry) is false. It may change their `sample_shift`.
  template <typename Keeps>
  void filter(const Keeps& keeps) {
    for (auto next = ordered_.begin(); next != ordered_.end();) {
      if (Entry& entry = (next++)->second; !keeps(entry)) take(entry.key);
    }
  }

 private:
  using Ordered = std::multimap<uint64_t, Entry>;
  // Two nodes and a bucket.
  static constexpr std::size_t kBytesPerEntry = 160;

  Ordered ordered_;
  std::unordered_map<std::string_view, Ordered::iterator> by_key_;
  std::size_t key_bytes_ = 0;
};

}  // namespace ashlar::redis
