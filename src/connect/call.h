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

#include "db/lent_view.h"
#include "remote/endpoint.h"
#include "txn/transaction_record.h"

namespace ashlar::sharing {

using namespace api;  // NOLINT(google-build-using-namespace): this layer implements that one

// The comments give a method's arguments in Call, and its answer if it has one.
enum class Method : unsigned char {
  // Reads.
  kGet,            // key -> string
  kGetMany,        // keys -> Values
  kExists,         // key -> bool
  kGetCollection,  // key -> CollectionValue
  kTtl,            // key -> TimeLeft
  kExpiresAt,      // key -> Deadline
  kCountRange,     // from `key` to `value` -> uint64_t
  kCountWhere,     // the prefix in `key`, the filter in `value`, query -> uint64_t
  kExplain,        // as kCountWhere -> Explanation
  // Scans -> Rows, or nothing if they are many.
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
  kUpdateOne,      // as kUpdateWhere, with a limit of 1 -> Updated
  kDeleteWhere,    // as kCountWhere -> uint64_t
  kCommit,         // commit
  // These three commit too, but have no receipt.
  kCreateIndex,   // the name in `key`, index
  kDropIndex,     // the name in `key`
  kRebuildIndex,  // the name in `key`
  kFlush,
  kSync,
  kCompact,
  kIndexes,  // -> a vector of IndexInfo
  kWaitForBackground,
  kVerify,           // progress -> VerifyReport
  kStatistics,       // -> Statistics
  kApproximateSize,  // from `key` to `value` -> uint64_t
  kFeedToken,        // the prefix in `key`, and a snapshot's sequence in `limit` if there is one ->
                     // string
  kChanges,      // the prefix in `key`, a token in `value`, the wait in ms in `number` -> Commits
  kFindReceipt,  // receipt -> the answer of that write
  kPing,         // the guest's release in `key` -> the holder's, as a string
  kLease,        // see LeaseTable::grant() -> Grant
  kNoteExpired,  // [TTL-1] a deadline that the guest has treated as passed in `limit`
  kTakeTurn,     // for `number` ms; `limit` names the turn, as a WriteTurn::Holder
  kEndTurn,      // that name in `limit`
};

constexpr bool is_scan(Method method) {
  return method >= Method::kRange && method <= Method::kGroup;
}
// It changes keys, and has a receipt.
constexpr bool is_write(Method method) {
  return method >= Method::kSet && method <= Method::kCommit;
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

// A transaction that a guest has run on a lease.
struct GuestCommit {
  struct Patch {
    Update update{};
    uint64_t expires_at_ms = 0;
  };

  uint64_t lease = 0;
  uint64_t turn = 0;  // that of kTakeTurn, or 0
  TransactionOptions options{};
  TransactionRecord record{};
  std::vector<Patch> patches{};  // one for each of the record's changes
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
  const GuestCommit* commit = nullptr;
  const Progress* progress = nullptr;
  WriteOptions write{};
  Receipt receipt{};
};

struct Updated {
  uint64_t documents = 0;
  // After a kUpdateOne that has matched: the key, after its length, and the document.
  std::string upserted_key{};
};

struct Grant {
  struct Index {
    uint32_t id = 0;
    std::string definition{};
    IndexState state = IndexState::kBuilding;
    SequenceNumber ready_at = 0;

    bool operator==(const Index&) const = default;
  };

  uint64_t tenure = 0;  // random, and the same in all grants of a holder
  uint64_t lease = 0;
  ViewDescription view{};
  uint64_t rules = 0;  // of the indexes
  std::vector<Index> indexes{};
};

struct Rows {
  std::string rows{};  // key, value and resume token, each after its length
  Status end{};        // the cursor's status after them
  std::string end_token{};
};

// Stored receipts hold the first five alternatives by their index (docs/internals/FORMAT.md).
using Answer =
    std::variant<std::monostate, bool, int64_t, uint64_t, Updated, std::string, Values, TimeLeft,
                 Deadline, CollectionValue, Explanation, std::vector<IndexInfo>, VerifyReport,
                 Statistics, BackupInfo, Commits, Grant, Rows>;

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
