#include "server/access/denial_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ashlar::redis {

void DenialLog::add(Entry entry, std::size_t maximum_length) {
  constexpr uint64_t kRepetitionNs = 60'000'000'000;
  const Locked lock(mutex_);
  ++counts_[entry.reason];
  const auto earlier = std::ranges::find_if(entries_, [&](const Entry& other) {
    return other.reason == entry.reason && other.context == entry.context &&
           other.object == entry.object && other.user == entry.user &&
           entry.time_ns <= other.time_ns + kRepetitionNs;
  });
  entry.updated_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  entry.created_ms = earlier != entries_.end() ? earlier->created_ms : entry.updated_ms;
  entry.id = earlier != entries_.end() ? earlier->id : next_id_++;
  if (earlier != entries_.end()) {
    entry.count += earlier->count;
    entries_.erase(earlier);
  }
  entries_.push_front(std::move(entry));
  while (entries_.size() > maximum_length) entries_.pop_back();
}

uint64_t DenialLog::count(std::string_view reason) const {
  const Locked lock(mutex_);
  return counts_.contains(reason) ? counts_.at(reason) : 0;
}

std::deque<DenialLog::Entry> DenialLog::entries() const {
  const Locked lock(mutex_);
  return entries_;
}

void DenialLog::clear() {
  const Locked lock(mutex_);
  entries_.clear();
}

}  // namespace ashlar::redis
