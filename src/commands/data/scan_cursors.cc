#include "commands/data/scan_cursors.h"

#include <utility>

#include "commands/core/arguments.h"

namespace ashlar::redis {

std::string ScanCursors::position_of(uint64_t cursor) {
  const Locked lock(mutex_);
  const Entry* const entry = requeue(cursor, false);
  if (entry == nullptr) return {};
  requeue(entry->previous, true);
  return entry->position;
}

uint64_t ScanCursors::add(uint64_t previous, std::string position) {
  const std::size_t bytes = kEntryBytes + position.size();
  // The node is allocated first, so that a failed allocation leaves the table consistent.
  Queue added{{0, previous, std::move(position)}};
  uint64_t& cursor = added.front().cursor;
  const Locked lock(mutex_);
  while (!entries_.empty() && bytes_ + bytes > kMaximumBytes) drop_one();
  do {
    cursor = random_number() >> (64 - 53);
  } while (cursor == 0 || !entries_.emplace(cursor, added.begin()).second);
  waiting_.splice(waiting_.end(), added);
  bytes_ += bytes;
  return cursor;
}

void ScanCursors::finish(uint64_t cursor) {
  const Locked lock(mutex_);
  requeue(cursor, true);
}

const ScanCursors::Entry* ScanCursors::requeue(uint64_t cursor, bool is_spent) {
  const auto found = entries_.find(cursor);
  if (found == entries_.end()) return nullptr;
  Entry& entry = *found->second;
  Queue& target = is_spent ? spent_ : waiting_;
  target.splice(target.end(), entry.is_spent ? spent_ : waiting_, found->second);
  entry.is_spent = is_spent;
  return &entry;
}

void ScanCursors::drop_one() {
  Queue& queue = spent_.empty() ? waiting_ : spent_;
  bytes_ -= kEntryBytes + queue.front().position.size();
  entries_.erase(queue.front().cursor);
  queue.pop_front();
}

}  // namespace ashlar::redis
