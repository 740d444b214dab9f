// The public calls as data, for a database whose engine may be in another process.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "ashlar/database.h"
#include "base/try.h"
#include "txn/call_table.h"
#include "txn/usage.h"

namespace ashlar::rpc {

// Identifies one write to a shared folder; see connect/receipts.h. Slot 0 means none.
struct Receipt {
  uint64_t slot = 0;
  uint64_t number = 0;
};

// Ownership: refers to the caller's arguments. A scan copies what it needs later.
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
  const Snapshot* snapshot = nullptr;  // equals that of `query`
  WriteOptions write{};
  Receipt receipt{};
  bool is_queued = false;  // see remote/write_queue.h
};

// What a transaction is to the loop that retries it. The default stands for one begun by hand.
struct Attempt {
  int conflicts = -1;      // as for Database::begin_after()
  bool rebases = false;    // [TXN-9]
  bool may_queue = false;  // another attempt can follow; see remote/write_queue.h
};

using Values = std::vector<std::optional<std::string>>;
using TimeLeft = std::optional<std::chrono::milliseconds>;
using Deadline = std::optional<uint64_t>;

struct Updated {
  uint64_t documents = 0;
  std::string upserted_key{};
};
// The answer of kUpdateOne. Its `upserted_key` holds the key, after its length, and the document,
// which is the form that stored receipts have.
Updated updated_one(const Document& document);

struct Commits {
  std::vector<ChangeSet> commits{};
  std::string token{};  // resumes after them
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
using Scan = Result<std::unique_ptr<DocumentCursor>>;

Result<Answer> answer_of(Status status);
template <typename Value>
Result<Answer> answer_of(Result<Value> result) {
  if (!result.ok()) return std::move(result).status();
  return Answer(std::in_place_type<Value>, *std::move(result));
}

// For a method that its receiver does not have, or an answer of the wrong type.
Status mismatched_call();

template <typename Value>
Result<Value> value_in(Result<Answer> answer) {
  if (!answer.ok()) return std::move(answer).status();
  Value* const value = std::get_if<Value>(&*answer);
  if (value == nullptr) return mismatched_call();
  return std::move(*value);
}

// Runs the calls of a database, a transaction or a snapshot.
class Delegate {
 public:
  virtual ~Delegate() = default;

  virtual Result<Answer> run(const Call& call) = 0;
  virtual Scan scan(const Call& call) = 0;

  Status perform(const Call& call);
  template <typename Value>
  [[gnu::noinline]] Result<Value> ask(const Call& call) {
    return value_in<Value>(run(call));
  }
  template <typename Value>
  [[gnu::noinline]] Status ask(const Call& call, Value* value) {
    ASHLAR_TRY_ASSIGN(*value, ask<Value>(call));
    return {};
  }
  template <typename Range>
  [[gnu::noinline]] Range open(const Call& call) {
    Scan cursor = scan(call);
    return cursor.ok() ? Range(*std::move(cursor)) : Range(std::move(cursor).status());
  }
};

class TransactionDelegate : public Delegate {
 public:
  virtual bool is_open() const = 0;

  TransactionUsage usage;
};

struct TransactionAccess {
  static auto& state(auto& transaction) { return transaction.state_; }
  static auto& delegate(auto& transaction) { return transaction.delegate_; }
  static uint32_t& depth(Transaction& transaction) { return transaction.depth_; }
};

Transaction delegating_transaction(std::shared_ptr<TransactionDelegate> delegate);
// For a transaction without a state. The delegate of one that was moved from refuses all calls.
[[gnu::cold]] TransactionDelegate& delegate_of(const Transaction& transaction);
TransactionUsage& usage_of(const Transaction& transaction);

// As TransactionState::change_key(), for calls of a Transaction. `change` must outlive the commit.
Status change_key(TransactionState& state, std::string_view user_key,
                  const std::function<Status(Transaction&)>& change);

int64_t milliseconds_of(std::chrono::system_clock::time_point time);

}  // namespace ashlar::rpc
