// Merges the sorted rows of several shards, which come in batches.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "base/try.h"

namespace ashlar::cluster {

// A Batch has size(), position(row), is_descending(), and the number of its `next` row. Rows of
// different shards may have one position.
//
// Threads: one at a time.
template <typename Batch>
class RowMerger {
 public:
  // Is given the batches that are used up, and returns those that follow them.
  using Fetch = std::function<Result<std::vector<Batch>>(std::vector<Batch> used)>;

  explicit RowMerger(Fetch fetch) : fetch_(std::move(fetch)) {}

  // The batch whose `next` row comes first, until the next call; null at the end.
  Result<Batch*> peek() {
    ASHLAR_TRY(refill());
    first_ = nullptr;
    for (Batch& batch : batches) {
      if (first_ == nullptr || precedes(batch, *first_)) first_ = &batch;
    }
    return first_;
  }
  // Passes that row.
  void pop() { ++first_->next; }

  std::vector<Batch> batches;

 private:
  static bool precedes(const Batch& one, const Batch& other) {
    const auto order = one.position(one.next) <=> other.position(other.next);
    return one.is_descending() ? order > 0 : order < 0;
  }

  // Afterwards every batch has a row.
  Status refill() {
    const auto is_used = [](const Batch& batch) { return batch.next == batch.size(); };
    while (std::ranges::any_of(batches, is_used)) {
      std::vector<Batch> used;
      for (Batch& batch : std::exchange(batches, {}))
        (is_used(batch) ? used : batches).push_back(std::move(batch));
      ASHLAR_TRY_ASSIGN(std::vector<Batch> further, fetch_(std::move(used)));
      for (Batch& batch : further) batches.push_back(std::move(batch));
    }
    return {};
  }

  const Fetch fetch_;
  Batch* first_ = nullptr;
};

}  // namespace ashlar::cluster
