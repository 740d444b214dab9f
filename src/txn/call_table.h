// The calls of the library: the number of each on the wire, and what it does.
#pragma once

#include <array>
#include <cstddef>

namespace ashlar::rpc {

// The comments give a method's arguments in Call, and its answer if it has one.
enum class Method : unsigned char {
  // Reads.
  kGet,            // key -> string
  kGetMany,        // keys, and 1 in `number` if each may be read at another moment -> Values
  kExists,         // key -> bool
  kGetCollection,  // key -> CollectionValue
  kTtl,            // key -> TimeLeft
  kExpiresAt,      // key -> Deadline
  kCountRange,     // from `key` to `value` -> uint64_t
  kCountWhere,     // the prefix in `key`, the filter in `value`, query -> uint64_t
  kExplain,        // as kCountWhere -> Explanation
  // Scans. If `number` is not 0, the first page has at most so many rows.
  kRange,     // from `key` to `value`, reverse, limit
  kKeys,      // the prefix in `key`, reverse, limit
  kFind,      // as kCountWhere
  kDistinct,  // as kCountWhere, and the field in `operand`
  kGroup,     // as kCountWhere, and grouping
  // Writes, which also take `write`.
  kSet,            // key, value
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
  kSavepoint,   // the name in `key`
  kRollbackTo,  // the name in `key`
  kCommit,
  kRollback,
  // Only on a database.
  kCreateIndex,   // the name in `key`, index
  kDropIndex,     // the name in `key`
  kRebuildIndex,  // the name in `key`
  kFlush,
  kSync,
  kCompact,
  kIndexes,  // -> a vector of IndexInfo
  kWaitForBackground,
  kVerify,       // progress -> VerifyReport
  kStatistics,   // -> Statistics
  kCheckpoint,   // the folder in `key`
  kBackup,       // the folder in `key` -> BackupInfo
  kFeedToken,    // the prefix in `key` -> the token of the snapshot or of now, as a string
  kChanges,      // the prefix in `key`, a token in `value`, the wait in ms in `number` -> Commits
  kUnused,       // no call has this number
  kFindReceipt,  // receipt -> the answer of that write
  // Only between a guest and its holder.
  kPing,   // the guest's release in `key` -> the holder's, as a string; 0.6.0 names none
  kBegin,  // transaction, Attempt::conflicts in `number`, Attempt::rebases in `reverse` -> Opened
  kSnapshot,  // -> Opened
  kNextPage,  // the number of rows in `number` -> Page
  kRelease,
  // Only on a database.
  kApproximateSize,  // from `key` to `value` -> uint64_t
  // A write.
  kUpdateOne,  // as kUpdateWhere, with a limit of 1 -> Updated, as updated_one() makes it
  // Only on a transaction.
  kReplace,  // key, value: a write that keeps the expiry time of a key that exists
  kConfirm,  // it does nothing, so only queued calls can fail
  kUsed,     // between a guest and its holder: the steps of a scan that were taken in `number`
  kCount,
};

struct CallProperties {
  bool joins_transaction = false;   // it runs in the thread's transaction, if there is one
  bool is_scan = false;             // it answers with a cursor
  bool is_write = false;            // it changes keys, and a guest's has a receipt
  bool changes_indexes = false;     // it commits, but has no receipt
  bool needs_write_access = false;  // a read-only handle refuses it
  bool is_query = false;            // it needs Call::query
};

constexpr CallProperties with_query(CallProperties properties) {
  properties.is_query = true;
  return properties;
}

inline constexpr CallProperties kReadCall{.joins_transaction = true};
inline constexpr CallProperties kScanCall{.joins_transaction = true, .is_scan = true};
inline constexpr CallProperties kWriteCall{
    .joins_transaction = true, .is_write = true, .needs_write_access = true};
inline constexpr CallProperties kIndexCall{.changes_indexes = true, .needs_write_access = true};
inline constexpr CallProperties kUpkeepCall{.needs_write_access = true};
inline constexpr CallProperties kOtherCall{};

struct CallRow {
  std::size_t wire_number;
  Method method;
  CallProperties properties;
};

// Guests send a method's value, so a new call takes the next number, here and in Method.
inline constexpr auto kCallTable = std::to_array<CallRow>({
    {0, Method::kGet, kReadCall},
    {1, Method::kGetMany, kReadCall},
    {2, Method::kExists, kReadCall},
    {3, Method::kGetCollection, kReadCall},
    {4, Method::kTtl, kReadCall},
    {5, Method::kExpiresAt, kReadCall},
    {6, Method::kCountRange, kReadCall},
    {7, Method::kCountWhere, with_query(kReadCall)},
    {8, Method::kExplain, with_query(kReadCall)},
    {9, Method::kRange, kScanCall},
    {10, Method::kKeys, kScanCall},
    {11, Method::kFind, with_query(kScanCall)},
    {12, Method::kDistinct, with_query(kScanCall)},
    {13, Method::kGroup, with_query(kScanCall)},
    {14, Method::kSet, kWriteCall},
    {15, Method::kDelete, kWriteCall},
    {16, Method::kWrite, kWriteCall},
    {17, Method::kIncrement, kWriteCall},
    {18, Method::kCompareAndSet, kWriteCall},
    {19, Method::kUpdate, kWriteCall},
    {20, Method::kPersist, kWriteCall},
    {21, Method::kExpire, kWriteCall},
    {22, Method::kUpdateWhere, with_query(kWriteCall)},
    {23, Method::kDeleteWhere, with_query(kWriteCall)},
    {24, Method::kSavepoint, kOtherCall},
    {25, Method::kRollbackTo, kOtherCall},
    {26, Method::kCommit, kOtherCall},
    {27, Method::kRollback, kOtherCall},
    {28, Method::kCreateIndex, kIndexCall},
    {29, Method::kDropIndex, kIndexCall},
    {30, Method::kRebuildIndex, kIndexCall},
    {31, Method::kFlush, kUpkeepCall},
    {32, Method::kSync, kUpkeepCall},
    {33, Method::kCompact, kUpkeepCall},
    {34, Method::kIndexes, kOtherCall},
    {35, Method::kWaitForBackground, kOtherCall},
    {36, Method::kVerify, kOtherCall},
    {37, Method::kStatistics, kOtherCall},
    {38, Method::kCheckpoint, kOtherCall},
    {39, Method::kBackup, kOtherCall},
    {40, Method::kFeedToken, kOtherCall},
    {41, Method::kChanges, kOtherCall},
    {42, Method::kUnused, kOtherCall},
    {43, Method::kFindReceipt, kOtherCall},
    {44, Method::kPing, kOtherCall},
    {45, Method::kBegin, kOtherCall},
    {46, Method::kSnapshot, kOtherCall},
    {47, Method::kNextPage, kOtherCall},
    {48, Method::kRelease, kOtherCall},
    {49, Method::kApproximateSize, kOtherCall},
    {50, Method::kUpdateOne, with_query(kWriteCall)},
    {51, Method::kReplace, kWriteCall},
    {52, Method::kConfirm, kOtherCall},
    {53, Method::kUsed, kOtherCall},
});

static_assert(kCallTable.size() == static_cast<std::size_t>(Method::kCount),
              "each method needs a row");
static_assert(
    [] {
      std::size_t number = 0;
      for (const CallRow& row : kCallTable) {
        if (row.wire_number != number || row.method != static_cast<Method>(number)) return false;
        ++number;
      }
      return true;
    }(),
    "a released method keeps its number");

constexpr const CallProperties& properties_of(Method method) {
  return kCallTable[static_cast<std::size_t>(method)].properties;
}
constexpr bool is_scan(Method method) {
  return properties_of(method).is_scan;
}
constexpr bool is_write(Method method) {
  return properties_of(method).is_write;
}
constexpr bool joins_transaction(Method method) {
  return properties_of(method).joins_transaction;
}
constexpr bool changes_indexes(Method method) {
  return properties_of(method).changes_indexes;
}
constexpr bool needs_write_access(Method method) {
  return properties_of(method).needs_write_access;
}

}  // namespace ashlar::rpc
