#include "connect/execute.h"

#include <algorithm>
#include <utility>

#include "api/checked_calls.h"
#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/release.h"

namespace ashlar::sharing {
namespace {

QueryCall query_of(const Call& call) {
  const auto kind = std::ranges::find(kQueryMethods, call.method) - kQueryMethods.begin();
  const Grouping* const grouping = call.method == Method::kGroup ? call.grouping : nullptr;
  return {
      static_cast<QueryCall::Kind>(kind), call.key, call.value, call.query, call.operand, grouping};
}

Scan open_cursor(Backend& backend, const Call& call) {
  if (call.method >= Method::kFind) return backend.query(query_of(call));
  if (call.method == Method::kRange)
    return backend.range({call.key, call.value, call.reverse, call.limit});
  return backend.range({call.key, end_of_prefix(call.key), call.reverse, call.limit, true});
}

// The guest reads a longer result on a lease.
Result<Answer> read_few_rows(Backend& from, const Call& call) {
  constexpr std::size_t kMaximumRows = 2000;
  constexpr std::size_t kMaximumBytes = std::size_t{256} << 10;
  ASHLAR_TRY_ASSIGN(const std::unique_ptr<Cursor> cursor, open_cursor(from, call));
  Rows few;
  for (std::size_t count = 0; cursor->valid(); cursor->next()) {
    const Bytes value = call.method != Method::kKeys ? cursor->entry().value : "";
    if (++count > kMaximumRows || few.rows.size() + value.size() > kMaximumBytes) return Answer();
    for (const Bytes part : {cursor->entry().key, value}) append_prefixed(&few.rows, part);
    append_prefixed(&few.rows, cursor->resume_token());
  }
  if (few.rows.empty()) ASHLAR_TRY(cursor->status());
  few.end = cursor->status();
  few.end_token = cursor->resume_token();
  return Answer(std::move(few));
}

Result<Answer> execute_read(Backend& from, const Call& call) {
  switch (call.method) {
    case Method::kGet: {
      std::string value;
      ASHLAR_TRY(on_key<&Backend::get>(from, call.key, &value));
      return Answer(std::move(value));
    }
    case Method::kGetMany: {
      Values values;
      ASHLAR_TRY(get_many(from, *call.keys, false, &values));
      return Answer(std::move(values));
    }
    case Method::kExists:
      return answer_of(on_key<&Backend::exists>(from, call.key));
    case Method::kGetCollection:
      return answer_of(on_key<&Backend::get_collection>(from, call.key));
    case Method::kTtl:
      return answer_of(on_key<&Backend::ttl>(from, call.key));
    case Method::kExpiresAt:
      return answer_of(on_key<&Backend::expires_at_ms>(from, call.key));
    case Method::kCountRange:
      return answer_of(from.count_range(call.key, call.value));
    case Method::kCountWhere:
      return answer_of(from.count_where(query_of(call)));
    case Method::kExplain:
      return answer_of(from.explain(query_of(call)));
    default:
      return is_scan(call.method) ? read_few_rows(from, call) : mismatched_call();
  }
}

Result<Answer> change_matches(Backend& to, const Call& call) {
  ASHLAR_TRY_ASSIGN(Changed changed, to.change_where(query_of(call)));
  if (call.method == Method::kDeleteWhere) return Answer(changed.documents);
  Updated updated{changed.documents};
  if (call.method == Method::kUpdateOne && changed.documents > 0) {
    append_prefixed(&updated.upserted_key, changed.written.key);
    updated.upserted_key += changed.written.value;
  } else {
    updated.upserted_key = std::move(changed.written.key);
  }
  return Answer(std::move(updated));
}

void take_turn(Engine& engine, const Call& call) {
  engine.go_first(std::min(std::chrono::milliseconds(call.number), WriteTurn::kLongest));
  engine.write_turn().hand_over(WriteTurn::this_thread(), call.limit);
}

}  // namespace

Result<Answer> execute(HolderBackend& database, const Call& call) {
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
      return answer_of(database.statistics());
    case Method::kApproximateSize:
      return answer_of(database.approximate_size(call.key, call.value));
    case Method::kFeedToken:
      return answer_of(call.limit == UINT64_MAX ? database.feed_token(call.key)
                                                : database.feed_token_at(call.limit));
    case Method::kChanges:
      return answer_of(
          database.commits_after(call.key, call.value, std::chrono::milliseconds(call.number)));
    case Method::kFindReceipt:
      return database.receipts().find(call.receipt);
    case Method::kPing:
      return Answer(std::string(release_name()));
    case Method::kNoteExpired:
      database.engine().clock().note_expired(std::min(call.limit, database.engine().now_ms()));
      return Answer();
    case Method::kTakeTurn:
      take_turn(database.engine(), call);
      return Answer();
    case Method::kEndTurn:
      database.engine().write_turn().end(call.limit);
      return Answer();
    default:
      return execute_read(database, call);
  }
}

Result<Answer> execute(EngineTransaction& transaction, const Call& call) {
  const WriteOptions& options = call.write;
  switch (call.method) {
    case Method::kSet:
      return answer_of(on_key<&Backend::set>(transaction, call.key, call.value, options));
    case Method::kDelete:
      return answer_of(on_key<&Backend::del>(transaction, call.key, options));
    case Method::kWrite:
      return answer_of(transaction.write(*call.batch, options));
    case Method::kIncrement:
      return answer_of(on_key<&Backend::increment>(transaction, call.key, call.number, options));
    case Method::kCompareAndSet:
      return answer_of(on_key<&Backend::compare_and_set>(transaction, call.key, call.expected,
                                                         call.desired, options));
    case Method::kUpdate:
      return answer_of(on_key<&Backend::update>(transaction, call.key, *call.update, options));
    case Method::kPersist:
      return answer_of(on_key<&Backend::persist>(transaction, call.key, options));
    case Method::kExpire:
      return answer_of(on_key<&Backend::expire>(transaction, call.key, call.number, options));
    case Method::kUpdateWhere:
    case Method::kUpdateOne:
    case Method::kDeleteWhere:
      return change_matches(transaction, call);
    default:
      return mismatched_call();
  }
}

}  // namespace ashlar::sharing
