// A guest's calls and their answers, as they travel to the holder.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "remote/endpoint.h"

namespace ashlar::sharing {

using namespace api;  // NOLINT(google-build-using-namespace): this layer implements that one

// The comments give a method's arguments in Call, and its answer if it has one. A released method
// keeps its number.
enum class Method : unsigned char {
  // Reads.
  kGet = 0,        // key -> string
  kGetMany,        // keys, and 1 in `number` if each may be read at another moment -> Values
  kExists,         // key -> bool
  kGetCollection,  // key -> CollectionValue
  kTtl,            // key -> TimeLeft
  kExpiresAt,      // key -> Deadline
  kCountRange,     // from `key` to `value` -> uint64_t
  kCountWhere,     // the prefix in `key`, the filter in `value`, query -> uint64_t
  kExplain,        // as kCountWhere -> Explanation
  // Scans. If `number` is not 0, the first page has at most so many rows.
  kRange = 9,  // from `key` to `value`, reverse, limit
  kKeys,       // the prefix in `key`, reverse, limit
  kFind,       // as kCountWhere
  kDistinct,   // as kCountWhere, and the field in `operand`
  kGroup,      // as kCountWhere, and grouping
  // Writes, which also take `write`.
  kSet = 14,       // key, value
  kDelete,         // key
  kWrite,          // batch
  kIncrement,      // key, number -> int64_t
  kCompareAndSet,  // key, expected, desired -> bool
  kUpdate,         // key, update
  kPersist,        // key
  kExpire,         // key, milliseconds since 1970 in `number`
  kUpdateWhere,    // as kCountWhere, and the update in `operand` -> Updated
  kDeleteWhere,    // as kCountWhere -> uint64_t
  // Only on a transaction.
  kSavepoint = 24,  // the name in `key`
  kRollbackTo,      // the name in `key`
  kCommit,
  // Only on a database.
  kCreateIndex = 28,  // the name in `key`, index
  kDropIndex,         // the name in `key`
  kRebuildIndex,      // the name in `key`
  kFlush,
  kSync,
  kCompact,
  kIndexes,  // -> a vector of IndexInfo
  kWaitForBackground,
  kVerify,          // progress -> VerifyReport
  kStatistics,      // -> Statistics
  kFeedToken = 40,  // the prefix in `key` -> the token of the snapshot or of now, as a string
  kChanges,  // the prefix in `key`, a token in `value`, the wait in ms in `number` -> Commits
  kFindReceipt = 43,  // receipt -> the answer of that write
  kPing,              // the guest's release in `key` -> the holder's, as a string; 0.6.0 names none
  kBegin,  // transaction, Attempt::conflicts in `number`, Attempt::rebases in `reverse` -> Opened
  kSnapshot,  // -> Opened
  kNextPage,  // the number of rows in `number` -> Page
  kRelease,
  kApproximateSize,  // from `key` to `value` -> uint64_t
  // A write.
  kUpdateOne = 50,  // as kUpdateWhere, with a limit of 1 -> Updated
  // Only on a transaction.
  kReplace,  // key, value: a write that keeps the expiry time of a key that exists
  kConfirm,  // it does nothing, so only queued calls can fail
  kUsed,     // the steps of a scan that were taken in `number`
};

constexpr bool is_scan(Method method) {
  return method >= Method::kRange && method <= Method::kGroup;
}
// It changes keys, and has a receipt.
constexpr bool is_write(Method method) {
  return (method >= Method::kSet && method <= Method::kDeleteWhere) ||
         method == Method::kUpdateOne || method == Method::kReplace;
}
// It commits, but has no receipt.
constexpr bool changes_indexes(Method method) {
  return method >= Method::kCreateIndex && method <= Method::kRebuildIndex;
}

// In the order of QueryCall::Kind.
inline constexpr std::array kQueryMethods = {
    Method::kFind,  Method::kCountWhere,  Method::kExplain,   Method::kDistinct,
    Method::kGroup, Method::kUpdateWhere, Method::kUpdateOne, Method::kDeleteWhere};

// Identifies one write; see connect/receipts.h. Slot 0 means none.
struct Receipt {
  uint64_t slot = 0;
  uint64_t number = 0;
};

// Ownership: refers to the caller's arguments.
struct Call {
  Method method = Method::kPing;
  std::string_view key{};
  std::string_view value{};
  std::string_view operand{};
  std::optional<std::string_view> expected{};
  std::optional<std::string_view> desired{};
  int64_t number = 0;
  bool reverse = false;
  uint64_t limit = UINT64_MAX;
  const std::vector<std::string_view>* keys = nullptr;
  const Batch* batch = nullptr;
  const Update* update = nullptr;
  const Grouping* grouping = nullptr;
  const QueryOptions* query = nullptr;
  const IndexOptions* index = nullptr;
  const TransactionOptions* transaction = nullptr;
  const Progress* progress = nullptr;
  WriteOptions write{};
  Receipt receipt{};
};

struct Updated {
  uint64_t documents = 0;
  // After a kUpdateOne that has matched: the key, after its length, and the document.
  std::string upserted_key{};
};

// A transaction or snapshot in the holder.
struct Opened {
  uint64_t object = 0;
  uint64_t sequence = 0;
};

struct Page {
  uint64_t cursor = 0;  // 0 in the last page
  std::string rows{};   // key, value and resume token, each after its length
  Status end{};         // the cursor's status after the last page
  std::string end_token{};
};

// Stored receipts hold the first five alternatives by their index (docs/internals/FORMAT.md).
using Answer =
    std::variant<std::monostate, bool, int64_t, uint64_t, Updated, std::string, Values, TimeLeft,
                 Deadline, CollectionValue, Explanation, std::vector<IndexInfo>, VerifyReport,
                 Statistics, BackupInfo, Commits, Opened, Page>;

inline Result<Answer> answer_of(Status status) {
  return status.ok() ? Result<Answer>(Answer()) : std::move(status);
}
template <typename Value>
Result<Answer> answer_of(Result<Value> result) {
  if (!result.ok()) return std::move(result).status();
  return Answer(std::in_place_type<Value>, *std::move(result));
}

template <typename Value>
Result<Value> value_in(Result<Answer> answer) {
  if (!answer.ok()) return std::move(answer).status();
  Value* const value = std::get_if<Value>(&*answer);
  if (value == nullptr) return mismatched_call();
  return std::move(*value);
}

}  // namespace ashlar::sharing
