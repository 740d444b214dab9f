// Exported functions that begin, end and retry transactions.
#include <algorithm>
#include <chrono>
#include <climits>
#include <utility>

#include "addon.h"

namespace ashlar::node {
namespace {

// The arguments (source, serializable, readOnly, onDisk, ageLimit).
TransactionOptions transaction_options(const Call& call) {
  return {.isolation = call[1].boolean() ? Isolation::kSerializable : Isolation::kSnapshot,
          .read_only = call[2].boolean(),
          .durability = durability_of(call[3]),
          .age_limit = std::chrono::milliseconds(call[4].integer())};
}

// (database, serializable, readOnly, onDisk, ageLimit, retries) -> the handle of its attempts
napi_value create_attempts(const Call& call) {
  Source source = call.source();
  const auto retries = static_cast<int>(std::min<int64_t>(call[5].integer(), INT_MAX));
  source.attempts =
      std::make_shared<Attempts>(Retry(source.database(), transaction_options(call), retries));
  return call.js.count(call.addon.add(std::move(source)));
}

// (attempts) or (database, serializable, readOnly, onDisk, ageLimit) -> handle
napi_value begin_transaction(const Call& call) {
  const Source& from = call.source();
  const Handle handle = call.addon.add(Source{.store = from.store, .attempts = from.attempts});
  Source& source = call.addon.sources[handle];
  Attempts* const attempts = source.attempts.get();
  const bool is_retry = attempts != nullptr && std::exchange(attempts->has_begun, true);
  source.transaction = std::make_shared<Transaction>(nullptr);
  source.transaction_queue = is_retry ? kRetryQueues + handle : handle;
  const auto begin = [handle, options = attempts != nullptr
                                            ? TransactionOptions()
                                            : transaction_options(call)](const Source& in) {
    *in.transaction = in.attempts ? in.attempts->retry.begin() : in.database().begin(options);
    return count_reply(handle);
  };
  const Answer answer = is_retry ? Answer() : call.try_now(source, Effect::kNone, begin);
  return answer ? *answer : source.submit(kSlowQueue, std::bind_front(begin, source));
}

// (transaction, commit)
napi_value end_transaction(const Call& call) {
  const Source source = call.take(call.addon.sources);
  const bool commits = call[1].boolean();
  const auto end = [commits](const Source& in) {
    if (!commits) {
      in.transaction->rollback();
      return status_reply(in.transaction->is_open() ? Status::busy("not rolled back") : Status());
    }
    if (in.needs_disk) in.transaction->require_durability(Durability::kDisk);
    require(in.transaction->commit());
    return Reply();
  };
  const bool writes = commits && source.has_written;
  if (const Answer answer = writes ? Answer() : call.try_now(source, Effect::kSome, end))
    return *answer;
  auto reads = writes ? source.store->scheduler->pending_reads() : std::vector<PendingRead>();
  return source.submit(kSlowQueue, [source, end, reads = std::move(reads)] {
    for (const PendingRead& read : reads) read.wait();
    return end(source);
  });
}

// (attempts, isConflict) -> the microseconds until the next attempt. Undefined if the outcome is
// final, which closes the handle. The last attempt has ended.
napi_value judge_attempt(const Call& call) {
  auto& sources = call.addon.sources;
  const bool is_conflict = call[1].boolean();
  // The next attempt reports that the database has closed.
  if (!sources.contains(call.handle())) return is_conflict ? call.js.count(0) : nullptr;
  const auto pause =
      call.source().attempts->retry.after(is_conflict ? StatusCode::kConflict : StatusCode::kOk);
  if (!pause) sources.erase(call.handle());
  return pause ? call.js.count(pause->count()) : nullptr;
}

// (transaction, name, onDisk)
template <Status (Transaction::*Function)(std::string_view)>
napi_value call_with_savepoint(const Call& call) {
  call.source().take_durability(call[2]);
  return call.write([name = call[1].bytes()](const Source& source) {
    return status_reply((*source.transaction.*Function)(name));
  });
}

}  // namespace

std::span<const Export> transaction_exports() {
  static constexpr Export kExports[] = {
      {"createAttempts", create_attempts},
      {"begin", begin_transaction},
      {"end", end_transaction},
      {"judgeAttempt", judge_attempt},
      {"savepoint", call_with_savepoint<&Transaction::savepoint>},
      {"rollbackTo", call_with_savepoint<&Transaction::rollback_to>},
  };
  return kExports;
}

}  // namespace ashlar::node
