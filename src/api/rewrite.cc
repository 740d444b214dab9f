#include "ashlar/rewrite.h"

#include "api/database_internals.h"
#include "base/immediate.h"
#include "document/json_changes.h"

namespace ashlar {

Result<std::string> rewritten_document(std::string_view stored, std::string_view before,
                                       std::string_view after, const AsRead& as_read) {
  ASHLAR_TRY(immediate::check_parse(stored.size() + before.size() + after.size()));
  return merge_changes(stored, before, after, as_read);
}

namespace document_internal {
namespace {

std::shared_ptr<PartialReads> partial_reads_in(api::TransactionBackend* transaction) {
  if (transaction == nullptr || !transaction->is_open()) return nullptr;
  api::TransactionBackend::Usage& usage = transaction->usage;
  if (usage.is_read_only && usage.depth == 0) return nullptr;
  if (usage.partial_reads == nullptr) usage.partial_reads = std::make_shared<PartialReads>();
  return std::static_pointer_cast<PartialReads>(usage.partial_reads);
}

}  // namespace

std::shared_ptr<PartialReads> partial_reads(const Database& database) {
  return partial_reads_in(DatabaseInternals::bound(database));
}

std::shared_ptr<PartialReads> partial_reads(const Transaction& transaction) {
  return partial_reads_in(&DatabaseInternals::backend(transaction));
}

}  // namespace document_internal
}  // namespace ashlar
