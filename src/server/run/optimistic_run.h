// A write that a worker has run in a transaction of its own, and that the writer only validates.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "env/completion.h"
#include "server/run/executor.h"

namespace ashlar::redis {

// [SRV-5] The request takes effect in a batch, after all the usual checks, and only if nothing that
//         it has read has changed. Until then its client is as it was before the run.
//
// Ownership: the worker's, which has a lease of the shard and lends it to the client.
// Threads:   the one that holds the client.
class OptimisticRun {
 public:
  enum class Outcome : unsigned char {
    kFinished,
    kNeedsMemory,  // a share was too small
    kNeedsWriter,  // it waits for a key, or exceeds one transaction
    kNeedsRouting,
  };

  OptimisticRun(const Client& client, bool has_fence);

  // With `is_shared`, the writes must fit into `memory_bytes` too.
  Outcome execute(Client& client, std::size_t memory_bytes, bool is_shared);
  void wait_for_release() { released_.wait(); }

  // --- The writer ---
  bool has_fence() const { return has_fence_; }
  // Whether it may not fit into a commit with other writes.
  bool is_large() const { return transaction_.held_bytes() > transaction_.commit_limit() / 2; }
  // Whether the request would have the same result in this batch.
  bool is_valid(const Client& client, Venue& venue);
  // Takes the place of the command's handler.
  const Handler& handler() const { return handler_; }

 private:
  friend ReleaseRun;

  // What the result depends on, apart from the data.
  struct Conditions {
    explicit Conditions(const Client& client);
    bool operator==(const Conditions&) const = default;

    const Shard* shard;
    bool is_standby;
    uint64_t promoted_ms;  // another leader may have given away the same collection ids
    uint64_t users_version;
    const Status* write_refusal;
    std::pair<int, int> slots;
  };

  void call_handler(Client& client, Store& store, bool is_shared);
  Status apply(Call& call);

  const Conditions conditions_;
  const bool has_fence_;
  const Handler handler_;
  TransactionState transaction_;
  uint64_t first_deadline_ms_ = UINT64_MAX;
  bool has_conflict_ = false;

  Status status_;
  std::string reply_;
  Effects effects_;
  Wait wait_;
  int database_;
  Lookups lookups_;
  std::vector<std::string> nested_errors_;
  std::string monitor_lines_;
  Completion released_;
};

}  // namespace ashlar::redis
