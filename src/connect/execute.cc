#include "connect/execute.h"

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/size.h"
#include "base/head_mark.h"
#include "base/key_space.h"
#include "base/release.h"
#include "txn/range_cursor.h"

namespace ashlar::sharing {
namespace {

// A page of commits ends with the one that reaches either limit.
constexpr std::size_t kCommitsPerPage = 1024;
constexpr std::size_t kCommitPageBytes = std::size_t{1} << 20;
constexpr int64_t kLongestFeedWaitMs = 1000;

template <typename Range>
rpc::Scan cursor_of(Range range) {
  ASHLAR_TRY(range.status());
  return {std::make_unique<RangeCursor<Range>>(std::move(range))};
}

// In these templates, `options` stands for the last arguments, which differ between the two
// classes.
template <typename Target, typename... Last>
rpc::Scan start_scan(Target& target, const Call& call, const Last&... options) {
  switch (call.method) {
    case Method::kRange:
      return cursor_of(target.range(call.key, call.value, options...));
    case Method::kKeys:
      return cursor_of(target.keys(call.key, options...));
    case Method::kFind:
      return cursor_of(target.find(call.key, call.value, *call.query));
    case Method::kDistinct:
      return cursor_of(target.distinct(call.key, call.operand, call.value, *call.query));
    case Method::kGroup:
      return cursor_of(target.group(call.key, *call.grouping, call.value, *call.query));
    default:
      return rpc::mismatched_call();
  }
}

template <typename Target, typename... Last>
Result<Answer> execute_read(Target& target, const Call& call, const Last&... options) {
  switch (call.method) {
    case Method::kGet:
      return answer_of(target.get(call.key, options...));
    case Method::kGetMany:
      return answer_of(target.get_many(*call.keys, options...));
    case Method::kExists:
      return answer_of(target.exists(call.key, options...));
    case Method::kGetCollection:
      return answer_of(target.get_collection(call.key, options...));
    case Method::kTtl:
      return answer_of(target.ttl(call.key, options...));
    case Method::kExpiresAt:
      return answer_of(target.expires_at_ms(call.key, options...));
    case Method::kCountRange:
      return answer_of(target.count_range(call.key, call.value, options...));
    case Method::kCountWhere:
      return answer_of(target.count_where(call.key, call.value, *call.query));
    case Method::kExplain:
      return answer_of(target.explain(call.key, call.value, *call.query));
    default:
      return rpc::mismatched_call();
  }
}

template <typename Target>
Result<rpc::Updated> update_matches(Target& target, const Call& call) {
  rpc::Updated updated;
  if (call.method == Method::kUpdateOne) {
    const Result<Document> changed =
        target.update_one(call.key, call.value, call.operand, *call.query);
    if (changed.ok()) return rpc::updated_one(*changed);
    return changed.status().is(StatusCode::kNotFound) ? Result<rpc::Updated>(updated)
                                                      : changed.status();
  }
  QueryOptions options = *call.query;
  options.upserted_key = &updated.upserted_key;
  ASHLAR_TRY_ASSIGN(updated.documents,
                    target.update_where(call.key, call.value, call.operand, options));
  return updated;
}

std::chrono::system_clock::time_point time_point_of(int64_t ms) {
  using TimePoint = std::chrono::system_clock::time_point;
  const int64_t latest_ms = rpc::milliseconds_of(TimePoint::max());
  return TimePoint(std::chrono::milliseconds(std::clamp<int64_t>(ms, 0, latest_ms)));
}

template <typename Target, typename Ttl, typename... Last>
Result<Answer> execute_write(Target& target, const Call& call, const Ttl& ttl,
                             const Last&... options) {
  switch (call.method) {
    case Method::kSet:
      return answer_of(target.set(call.key, call.value, ttl));
    case Method::kDelete:
      return answer_of(target.del(call.key, options...));
    case Method::kWrite:
      return answer_of(target.write(*call.batch, ttl));
    case Method::kIncrement:
      return answer_of(target.increment(call.key, call.number, ttl));
    case Method::kCompareAndSet:
      return answer_of(target.compare_and_set(call.key, call.expected, call.desired, ttl));
    case Method::kUpdate:
      return answer_of(target.update(call.key, *call.update, ttl));
    case Method::kPersist:
      return answer_of(target.persist(call.key, options...));
    case Method::kExpire:
      return answer_of(target.expire(call.key, time_point_of(call.number), options...));
    case Method::kUpdateWhere:
    case Method::kUpdateOne:
      return answer_of(update_matches(target, call));
    case Method::kDeleteWhere:
      return answer_of(target.delete_where(call.key, call.value, *call.query));
    default:
      return rpc::mismatched_call();
  }
}

Status replace_value(Transaction& transaction, const Call& call) {
  TransactionState& state = *DatabaseInternals::state(transaction);
  const StoredKey key(call.key);
  uint64_t expiry = 0;
  ASHLAR_TRY(state.get(key, nullptr, &expiry));
  return state.set_until(key, call.value, deadline_of(expiry));
}

Result<std::string> token_at(const Database& database, const Snapshot* snapshot) {
  ASHLAR_TRY_ASSIGN(const ChangeFeed feed, database.changes({.snapshot = snapshot}));
  return feed.token();
}

Result<rpc::Commits> commits_after(const Database& database, const Call& call) {
  const ChangeOptions options{.prefix = std::string(call.key), .after = std::string(call.value)};
  ASHLAR_TRY_ASSIGN(ChangeFeed feed, database.changes(options));
  rpc::Commits page;
  std::chrono::milliseconds wait(std::min(call.number, kLongestFeedWaitMs));
  for (std::size_t bytes = 0; bytes < kCommitPageBytes && page.commits.size() < kCommitsPerPage;) {
    ASHLAR_TRY_ASSIGN(std::optional<ChangeSet> commit, feed.next(std::exchange(wait, {})));
    if (!commit) break;
    for (const Change& change : commit->changes) {
      bytes += sizeof(Change) + change.key.size() + change.value.size();
    }
    page.commits.push_back(*std::move(commit));
  }
  page.token = feed.token();
  return page;
}

Result<Answer> maintain(Database& database, const Call& call) {
  switch (call.method) {
    case Method::kCreateIndex:
      return answer_of(database.create_index(call.key, *call.index));
    case Method::kDropIndex:
      return answer_of(database.drop_index(call.key));
    case Method::kRebuildIndex:
      return answer_of(database.rebuild_index(call.key));
    case Method::kFlush:
      return answer_of(database.flush());
    case Method::kSync:
      return answer_of(database.sync());
    case Method::kCompact:
      return answer_of(database.compact());
    case Method::kIndexes:
      return answer_of(database.indexes());
    case Method::kWaitForBackground:
      return answer_of(database.wait_for_background());
    case Method::kVerify:
      return answer_of(database.verify(*call.progress));
    case Method::kStatistics:
      return Answer(database.statistics());
    case Method::kApproximateSize:
      return answer_of(approximate_size(database, call.key, call.value));
    case Method::kCheckpoint:
      return answer_of(database.checkpoint(call.key));
    case Method::kBackup:
      return answer_of(database.backup(call.key));
    case Method::kFeedToken:
      return answer_of(token_at(database, call.snapshot));
    case Method::kChanges:
      return answer_of(commits_after(database, call));
    case Method::kPing:
      return Answer(std::string(release_name()));
    default:
      return rpc::mismatched_call();
  }
}

}  // namespace

Result<Answer> execute(Database& database, const Call& call) {
  if (is_write(call.method)) return execute_write(database, call, call.write, call.write);
  if (!joins_transaction(call.method)) return maintain(database, call);
  return execute_read(database, call, ReadOptions{call.snapshot});
}

Result<Answer> execute(Transaction& transaction, const Call& call) {
  if (call.method == Method::kReplace) return answer_of(replace_value(transaction, call));
  if (call.method == Method::kConfirm) return Answer();
  if (is_write(call.method)) return execute_write(transaction, call, call.write.ttl);
  if (call.method == Method::kSavepoint) return answer_of(transaction.savepoint(call.key));
  if (call.method == Method::kRollbackTo) return answer_of(transaction.rollback_to(call.key));
  return execute_read(transaction, call);
}

rpc::Scan open_cursor(const Database& database, const Call& call) {
  return start_scan(database, call, RangeOptions{call.reverse, call.limit, call.snapshot});
}

rpc::Scan open_cursor(Transaction& transaction, const Call& call) {
  return start_scan(transaction, call, call.reverse, call.limit);
}

}  // namespace ashlar::sharing
