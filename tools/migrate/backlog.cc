#include "tools/migrate/backlog.h"

#include <algorithm>

namespace ashlar::tools::migrate {
namespace {

constexpr std::size_t kBacklogBatchKeys = 1000;
constexpr uint64_t kLargeKeyWeight = uint64_t{256} << 10;
// A large key is copied once it has rested for so long, and for so many times its copying.
constexpr std::chrono::seconds kMinimumRest{2};
constexpr int kRestPerCopy = 10;

}  // namespace

bool Backlog::add_change(redis::Key key) {
  if (changed_bytes_ > kMaximumChangedBytes) return false;
  if (changed_.emplace(key.database, key.name).second)
    changed_bytes_ += key.name.size() + kBytesPerChangedName;
  return true;
}

void Backlog::clear_changes() {
  changed_.clear();
  changed_bytes_ = 0;
}

bool Backlog::has_many_changes() const {
  return changed_bytes_ > kMaximumChangedBytes / 8;
}

bool Backlog::start_round(Clock::time_point now, bool is_draining) {
  bool holds_change = false;
  for (const Name& name : changed_) {
    const auto large = large_.find(name);
    if (large == large_.end() || (is_draining && large->second.is_hash)) {
      round_.insert(name);
      continue;
    }
    const Clock::duration rest = kRestPerCopy * time_of(large->second.weight);
    held_[name] = {large->second.weight, now + std::max<Clock::duration>(kMinimumRest, rest)};
    holds_change = true;
  }
  clear_changes();
  for (const auto& [name, held] : held_) {
    if (held.until <= now) round_.insert(name);
  }
  return holds_change;
}

void Backlog::start_last_round() {
  for (const auto& [name, held] : held_) round_.insert(name);
  for (const auto& [name, cost] : at_end_) round_.insert(name);
  round_.insert(uncertain_.begin(), uncertain_.end());
}

void Backlog::add_to_round(const Batch& batch) {
  for (const std::string& name : batch.names) round_.emplace(batch.database, name);
}

Backlog::Batch Backlog::take_batch() {
  Batch batch{round_.begin()->first};
  while (!round_.empty() && round_.begin()->first == batch.database &&
         batch.names.size() < kBacklogBatchKeys) {
    Name name = std::move(round_.extract(round_.begin()).value());
    large_.erase(name);
    held_.erase(name);
    if (at_end_.erase(name) > 0) batch.due_at_end.insert(name.second);
    batch.names.push_back(std::move(name.second));
  }
  return batch;
}

void Backlog::note_weight(redis::Key key, redis::KeyType type, uint64_t weight) {
  if (weight >= kLargeKeyWeight)
    large_[Name(key.database, key.name)] = {weight, type == redis::KeyType::kHash};
}

void Backlog::repeat_at_end(redis::Key key, uint64_t weight, Clock::duration delay) {
  at_end_[Name(key.database, key.name)] = {weight, delay};
}

void Backlog::note_uncertain(const Batch& batch) {
  for (const std::string& name : batch.names) uncertain_.emplace(batch.database, name);
}

void Backlog::note_speed(uint64_t weight, Clock::duration time) {
  copied_weight_ += weight;
  copying_time_ += time;
}

Backlog::Clock::duration Backlog::time_of(uint64_t weight) const {
  const double share = static_cast<double>(weight) / static_cast<double>(copied_weight_);
  return std::chrono::duration_cast<Clock::duration>(copying_time_ * share);
}

Backlog::Clock::duration Backlog::time_of_last_round() const {
  uint64_t total = uncertain_.size() * kBytesPerChangedName;
  Clock::duration delays{};
  for (const auto& [name, cost] : at_end_) {
    total += cost.first;
    delays += cost.second;
  }
  for (const auto& [name, held] : held_) total += at_end_.contains(name) ? 0 : held.weight;
  return time_of(total) + delays;
}

}  // namespace ashlar::tools::migrate
