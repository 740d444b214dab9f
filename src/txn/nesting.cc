#include "txn/nesting.h"

#include <chrono>
#include <string_view>
#include <utility>

#include "base/best_effort.h"
#include "txn/delegate.h"

namespace ashlar {
namespace {

using Access = rpc::TransactionAccess;

// A later savepoint hides an earlier one of its name, and each depth has names of its own.
constexpr std::string_view kBeginning("\0", 1);

void share(const Transaction& from, Transaction* to) {
  Access::state(*to) = Access::state(from);
  Access::delegate(*to) = Access::delegate(from);
}

void forget(Transaction* transaction) {
  Access::state(*transaction) = nullptr;
  Access::delegate(*transaction) = nullptr;
}

}  // namespace

TransactionAlias::TransactionAlias(const Transaction& original) {
  share(original, &alias_);
}

TransactionAlias::~TransactionAlias() {
  forget(&alias_);
}

Status run_nested(Transaction& outer, const TransactionOptions& options,
                  const std::function<Status(Transaction&)>& body) {
  TransactionUsage& usage = rpc::usage_of(outer);
  if (options.immediate_uniqueness && !usage.has_immediate_uniqueness) {
    return Status::invalid_argument(
        "a nested transaction needs immediate_uniqueness where the outer one begins, or outside()");
  }
  struct Level {
    ~Level() {
      --usage.depth;
      usage.is_read_only = was_read_only;
    }
    TransactionUsage& usage;
    const bool was_read_only;
  } const level{usage, usage.is_read_only};
  ++usage.depth;
  usage.is_read_only = usage.is_read_only || options.read_only;
  if (!usage.is_read_only) ASHLAR_TRY(outer.savepoint(kBeginning));
  outer.require_durability(options.durability);
  Transaction nested(nullptr);
  share(outer, &nested);
  Access::depth(nested) = usage.depth;
  const auto begun = std::chrono::steady_clock::now();
  ASHLAR_TRY(body(nested));
  if (!nested.is_open()) return {};
  if (options.age_limit.count() > 0 &&
      std::chrono::steady_clock::now() - begun >= options.age_limit)
    return Status::aborted("the nested transaction is older than its age limit");
  return nested.commit();
}

void end_nested(Transaction& nested, bool keeps_writes) {
  TransactionUsage& usage = rpc::usage_of(nested);
  if (!keeps_writes && !usage.is_read_only && nested.is_open()) {
    Status undone(StatusCode::kOutOfMemory, {});
    best_effort([&] { undone = nested.rollback_to(kBeginning); });
    if (usage.failure.ok()) usage.failure = std::move(undone);
  }
  Access::depth(nested) = 0;
  forget(&nested);
}

}  // namespace ashlar
