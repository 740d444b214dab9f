#include "types/format_record.h"

#include <algorithm>
#include <string>

#include "base/format_version.h"
#include "base/try.h"
#include "db/engine.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

Result<uint64_t> read_format_version(TransactionState& transaction) {
  std::string record;
  uint64_t expiry = 0;
  const Status read = transaction.get(kFormatKey, &record, &expiry);
  if (read.is(StatusCode::kNotFound)) return kBaselineFormat;
  ASHLAR_TRY(read);
  return decode_format_record(record);
}

Status raise_format_version(TransactionState& transaction, uint64_t version) {
  ASHLAR_TRY_ASSIGN(const uint64_t current, read_format_version(transaction));
  // The repair of an older release copies the record without the manifest's version.
  if (std::min(current, transaction.engine().format_version()) >= version) return {};
  return transaction.set_until(kFormatKey, encode_format_record(std::max(current, version)), 0);
}

Result<bool> try_format_version(TransactionState& transaction, uint64_t version) {
  ASHLAR_TRY_ASSIGN(const uint64_t current, read_format_version(transaction));
  if (current < version && !transaction.engine().may_raise_format(version)) return false;
  ASHLAR_TRY(raise_format_version(transaction, version));
  return true;
}

std::string format_refusal(std::string_view subject, uint64_t version) {
  return std::string(subject) + " needs format version " + std::to_string(version) +
         ", to which a cluster is raised once all nodes are up or removed; see ASH.UPGRADE STATUS";
}

}  // namespace ashlar::redis
