#include "index/unique_entries.h"

#include <string>
#include <utility>
#include <vector>

#include "base/key_prefix.h"
#include "base/try.h"
#include "index/index_keys.h"

namespace ashlar {
namespace {

std::string claim_key(std::string_view key, std::string_view document) {
  return std::string(key).append(document);
}

Status add_claim(std::string_view key, std::string_view document, uint64_t expires_at_ms,
                 TransactionState* transaction) {
  return transaction->set_until(claim_key(key, document),
                                entry_value(key.size() - kEntriesBeginBytes), expires_at_ms);
}

// The stored keys of up to two documents that claim a contested key.
Result<std::vector<std::string>> first_claimants(std::string_view key,
                                                 TransactionState* transaction) {
  std::vector<std::string> documents;
  if (!transaction->was_contested(key)) return documents;
  const auto cursor = transaction->new_cursor(
      {.from = std::string(key) + '\0', .to = end_of_prefix(key), .limit = 2});
  for (; cursor->valid(); cursor->next()) {
    documents.emplace_back(cursor->entry().key.substr(key.size()));
  }
  ASHLAR_TRY(cursor->status());
  return documents;
}

Status change_claim(const EntryChange& change, TransactionState* transaction) {
  ASHLAR_TRY_ASSIGN(const IndexEntry own, split_entry(change.key, change.value));
  if (!change.added) return transaction->del(claim_key(change.key, own.key));
  return add_claim(change.key, own.key, change.expires_at_ms, transaction);
}

// Turns the entry of the key's present owner into a claim.
Status contest(std::string_view key, std::string_view value, uint64_t expires_at_ms,
               TransactionState* transaction) {
  ASHLAR_TRY_ASSIGN(const IndexEntry owner, split_entry(key, value));
  transaction->note_contested(key, owner.key);
  ASHLAR_TRY(transaction->del(key));
  return add_claim(key, owner.key, expires_at_ms, transaction);
}

}  // namespace

Status apply_unique_change(const EntryChange& change, TransactionState* transaction) {
  ASHLAR_TRY_ASSIGN(const auto claimants, first_claimants(change.key, transaction));
  if (!claimants.empty()) return change_claim(change, transaction);

  std::string value;
  uint64_t expires_at_ms = 0;
  Status status = transaction->get(change.key, &value, &expires_at_ms);
  if (!status.ok() && !status.is(StatusCode::kNotFound)) return status;
  const std::string_view found = value;
  const Result<EntryTurn> turn = judge_exclusive(change, status.ok() ? &found : nullptr);
  if (turn.status().is(StatusCode::kDuplicate)) {
    ASHLAR_TRY(contest(change.key, value, expires_at_ms, transaction));
    return change_claim(change, transaction);
  }
  ASHLAR_TRY(turn.status());
  // Snapshot isolation compares only writes, and the builder may enter this document once the
  // other one is gone, so the other document's entry is written again.
  if (*turn == EntryTurn::kPassOver) {
    return status.ok() ? transaction->set_until(change.key, value, expires_at_ms) : Status();
  }
  if (!change.added) return transaction->del(change.key);
  return transaction->set_until(change.key, change.value, change.expires_at_ms);
}

Status settle_unique_entry(const Index& index, std::string_view key, std::string_view first_owner,
                           TransactionState* transaction) {
  ASHLAR_TRY_ASSIGN(auto claimants, first_claimants(key, transaction));
  if (claimants.empty()) return {};
  const std::string_view values = key.substr(kEntriesBeginBytes);
  if (claimants.size() > 1) {
    if (claimants[1] == first_owner) std::swap(claimants[0], claimants[1]);
    return duplicate_error(index, values, claimants[0], claimants[1]);
  }
  const std::string claim = claim_key(key, claimants[0]);
  uint64_t expires_at_ms = 0;
  ASHLAR_TRY(transaction->get(claim, nullptr, &expires_at_ms));
  ASHLAR_TRY(transaction->del(claim));
  return transaction->set_until(key, unique_entry_value(values.size(), claimants[0]),
                                expires_at_ms);
}

}  // namespace ashlar
