// Runs one transaction across shards to its end: it locks, runs the body, commits, and begins again
// after a lost race for a lock or a change of leader.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/gateway/receipts.h"
#include "cluster/gateway/span_backend.h"

namespace ashlar::cluster {

// What a body has come to.
struct SpanWork {
  std::string reply;
  int database = 0;
  std::shared_ptr<SpanBackend> backend{};  // null: it writes nothing
  // A blocking command has found nothing, and waits for these stored keys.
  std::vector<std::string> awaited{};
  std::unique_ptr<Span> span{};  // then this still has its locks
};

struct SpanJob {
  // Of all shards. The job adds those that it turns out to need.
  LockSet locks;
  int anchor = 0;                   // a slot among them; its shard is the home
  bool is_pipeline = false;         // after an error its commands run one at a time
  std::vector<std::string> keys{};  // that the body is likely to read
  // May add watches or reads to be checked when the first locks are granted.
  std::function<void(const LockedAccess&, ByShard<Request>*)> add_checks{};
  // May run several times. An error ends the job, but leaves no writes.
  std::function<Status(LockedAccess&, SpanWork*)> body{};
};

// `id` is used unless the locks are shared. The error is UNCERTAIN only if the job may have
// committed.
Result<SpanWork> run_span_job(Coordinator& coordinator, SpanJob* job, WriteId* id,
                              const Patience& patience);

}  // namespace ashlar::cluster
