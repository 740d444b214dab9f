#include "txn/written_string.h"

#include "read/whole_string.h"
#include "txn/transaction_state.h"

namespace ashlar {

Status read_written_string(TransactionState& transaction, std::string_view head,
                           std::string* value) {
  ASHLAR_TRY_ASSIGN(const ChunkedHead decoded, ChunkedHead::decode(head));
  std::string chunk;
  const auto read_chunk = [&](std::string_view key) -> Result<std::string_view> {
    ASHLAR_TRY(transaction.get(key, &chunk, nullptr));
    return std::string_view(chunk);
  };
  return assemble_string(decoded, read_chunk, value);
}

}  // namespace ashlar
