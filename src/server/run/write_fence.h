// Holds back writes to the keys of one request, so that its optimistic run does not conflict again.
#pragma once

#include <atomic>
#include <deque>
#include <span>

#include "base/key_space.h"
#include "server/run/client.h"
#include "txn/key_ranges.h"
#include "txn/write_set.h"

namespace ashlar::redis {

// It covers the declared keys and prefixes. Correctness does not depend on it: the run is
// validated.
//
// Threads: any.
class WriteFence {
 public:
  explicit WriteFence(const Client& client);

  bool covers_any(std::span<const WriteSet::Write> writes) const;
  bool overlaps(const WriteFence& other) const;
  bool is_lifted() const { return is_lifted_; }
  void lift() { is_lifted_ = true; }

 private:
  void add_keys(int database, const Command& command, Arguments arguments);
  void add_range(int database, std::string_view from, std::string_view to);

  std::deque<StoredRange> bounds_;
  KeyRanges ranges_;
  std::atomic<bool> is_lifted_{false};
};

void park_behind(Client& client, std::shared_ptr<const WriteFence> fence);

}  // namespace ashlar::redis
