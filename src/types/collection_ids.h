// Ids of the collections whose members are stored outside their heads.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar {
class Engine;
}

namespace ashlar::redis {

// `prefix` and the id, big-endian: what all keys of one collection under that prefix begin with.
std::string collection_prefix(std::string_view prefix, uint64_t id);
// The id in a stored key under kMemberPrefix, kItemPrefix or kOwnerPrefix.
uint64_t collection_id_of(std::string_view stored);

// The smallest id above those of all stored members, items and owner records. It is also at least
// the time in microseconds, so that a head whose other records a repair has lost keeps its id.
Result<uint64_t> first_free_collection_id(Engine& engine);

// No counter is stored, so transactions that create collections do not conflict.
//
// Threads: any.
class CollectionIds {
 public:
  explicit CollectionIds(uint64_t first) : next_(first) {}
  // While no transaction that takes ids can commit.
  void restart_at(uint64_t first) { next_ = first; }
  uint64_t peek() const { return next_.load(std::memory_order_relaxed); }
  uint64_t take() { return next_.fetch_add(1, std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> next_;
};

}  // namespace ashlar::redis
