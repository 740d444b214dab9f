#include "api/nesting.h"

#include <chrono>
#include <utility>

#include "api/database_internals.h"
#include "base/best_effort.h"

namespace ashlar::api {
namespace {

// A later savepoint hides an earlier one of its name, and each depth has names of its own.
constexpr Bytes kBeginning("\0", 1);

}  // namespace

std::string savepoint_name(Bytes name, const TransactionBackend& outer, uint32_t depth) {
  if (depth == 0) depth = outer.usage.depth;
  return depth == 0 ? std::string(name) : std::string(name) + '\0' + std::to_string(depth);
}

Status run_nested(TransactionBackend& outer, const TransactionOptions& options,
                  const std::function<Status(Transaction&)>& body) {
  const std::shared_ptr<TransactionBackend> kept = outer.shared_from_this();
  TransactionBackend::Usage& usage = outer.usage;
  if (options.immediate_uniqueness && !usage.has_immediate_uniqueness) {
    return Status::invalid_argument(
        "a nested transaction needs immediate_uniqueness where the outer one begins, or outside()");
  }
  struct Level {
    ~Level() {
      --usage.depth;
      usage.is_read_only = was_read_only;
    }
    TransactionBackend::Usage& usage;
    const bool was_read_only;
  } const level{usage, usage.is_read_only};
  ++usage.depth;
  usage.is_read_only = usage.is_read_only || options.read_only;
  if (!usage.is_read_only) ASHLAR_TRY(outer.savepoint(savepoint_name(kBeginning, outer)));
  Transaction nested(kept);
  DatabaseInternals::depth(nested) = usage.depth;
  nested.require_durability(options.durability);
  const auto begun = std::chrono::steady_clock::now();
  ASHLAR_TRY(body(nested));
  if (!nested.is_open()) return {};
  if (options.age_limit.count() > 0 &&
      std::chrono::steady_clock::now() - begun >= options.age_limit)
    return Status::aborted("the nested transaction is older than its age limit");
  return nested.commit();
}

void undo_nested(TransactionBackend& outer, uint32_t depth) {
  if (outer.usage.is_read_only) return;
  Status undone(StatusCode::kOutOfMemory, {});
  best_effort([&] { undone = outer.rollback_to(savepoint_name(kBeginning, outer, depth)); });
  if (outer.usage.failure.ok()) outer.usage.failure = std::move(undone);
}

}  // namespace ashlar::api
