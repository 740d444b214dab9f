#include "cluster/span/unique_values.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/chunked_string.h"
#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/commit/operations.h"
#include "cluster/span/span_backend.h"
#include "commands/core/errors.h"
#include "index/index_set.h"
#include "txn/transaction_state.h"

namespace ashlar::cluster {
namespace {

// By index and values.
using Claims = std::map<std::pair<std::string, std::string>, StoredRow>;

Status duplicate_of(const StoredRow& claim, std::string_view owner) {
  return Status::duplicate("unique index '" + claim.index + "': the values " +
                           (claim.label.empty() ? "" : redis::excerpt(claim.label) + " ") +
                           "of key '" + redis::excerpt(user_key(claim.key)) +
                           "' are those of key '" + redis::excerpt(user_key(owner)) + "' already");
}

// Only the new values remain.
Result<Claims> collect_claims(ShardAccess& access, const ByShard<std::string>& operations) {
  ByShard<Request> requests;
  for (const auto& [shard, own] : operations)
    requests[shard] = {.verb = Verb::kClaims, .operations = own};
  ASHLAR_TRY_ASSIGN(const ByShard<Response> responses, access.read(std::move(requests)));
  Claims claims;
  for (const auto& [shard, response] : responses) {
    for (const StoredRow& row : response.rows) {
      const auto [other, is_first] = claims.try_emplace({row.index, row.value}, row);
      if (is_first) continue;
      return row.exists ? duplicate_of(row, other->second.key)
                        : duplicate_of(other->second, row.key);
    }
  }
  std::erase_if(claims, [](const auto& claim) { return !claim.second.exists; });
  return claims;
}

// Whether a later write has replaced a document, whose values are thus never checked.
bool hides_document(const WriteSet& writes) {
  return std::ranges::any_of(writes.journal(), [&](const WriteSet::Write& write) {
    if (is_collection_record(write.key) || writes.find(write.key) == &write) return false;
    return marks_head(write.expires_at_ms)
               ? is_chunked_head(write.value, write.expires_at_ms)
               : write.value.find_first_of("{[") != std::string_view::npos;
  });
}

}  // namespace

Result<bool> takes_unique_value(TransactionState& batch, std::size_t first,
                                const IndexSet& indexes) {
  TransactionState committed(batch.engine(), {.read_only = true});
  for (const WriteSet::Write& write : batch.writes().journal().subspan(first)) {
    const auto has_entry = [&](const ListedIndex& listed) {
      return listed.index->options().unique && write.key.starts_with(listed.index->entries_begin());
    };
    if (write.kind != EntryKind::kSet || std::ranges::none_of(indexes.indexes(), has_entry))
      continue;
    ASHLAR_TRY_ASSIGN(const IndexEntry entry, split_entry(write.key, write.value));
    if (kEntriesBeginBytes + entry.values.size() != write.key.size()) continue;
    ASHLAR_TRY_ASSIGN(const StoredRow old, read_row(committed, write.key, true));
    if (is_new_claim(old, write.value, write.expires_at_ms)) return true;
  }
  return false;
}

bool takes_unique_value(ShardAccess& access, SpanBackend& backend) {
  if (!access.has_unique_indexes() || !backend.claim_written().ok()) return false;
  const ByShard<std::string> operations = backend.operations();
  if (operations.empty()) return false;
  const Result<Claims> claims = collect_claims(access, operations);
  return claims.ok() ? !claims->empty() : claims.status().is(StatusCode::kDuplicate);
}

Status check_unique_values(ShardAccess& access, const WriteSet& writes, bool is_pipeline,
                           ByShard<std::string>* operations) {
  if (!access.has_unique_indexes()) return {};
  if (is_pipeline && hides_document(writes))
    return Status::duplicate("a replaced document may have had another's values");
  ASHLAR_TRY_ASSIGN(const Claims claims, collect_claims(access, *operations));
  LockSet locks;
  Request probe{.verb = Verb::kProbe};
  for (const auto& [name, claim] : claims) {
    locks.add(
        lock_of_unique_value(ASHLAR_MUTANT("unique-value-not-locked") ? claim.key : claim.value));
    probe.keys.insert(probe.keys.end(), {claim.index, claim.value});
  }
  // An owner counts only once its slot is locked, since its deletion may be prepared.
  while (!locks.ids.empty()) {
    ASHLAR_TRY(access.claim(std::exchange(locks, {})));
    ByShard<Request> probes;
    for (const int shard : access.all_shards()) probes[shard] = probe;
    ASHLAR_TRY_ASSIGN(const ByShard<Response> responses, access.read(std::move(probes)));
    for (const auto& [shard, response] : responses) {
      for (const StoredRow& owner : response.rows) {
        const StoredRow& claim = claims.at({owner.index, owner.value});
        if (!owner.exists) {
          if (access.shard_of(slot_of_stored(claim.key)) == shard)
            append_operation(&(*operations)[shard], {EntryKind::kDelete, owner.key, {}});
        } else if (is_pipeline && owner.key != claim.key) {
          return duplicate_of(claim, owner.key);
        } else if (writes.find(owner.key) == nullptr && !writes.deletes(owner.key)) {
          if (access.has_claimed(name_of_stored(owner.key))) return duplicate_of(claim, owner.key);
          locks.add_key(name_of_stored(owner.key));
        }
      }
    }
  }
  return {};
}

Result<std::vector<Status>> find_duplicates(const Coordinator& coordinator,
                                            std::shared_ptr<const Cut> cut,
                                            const std::string& index, std::size_t limit) {
  CutAccess access(std::move(cut), &coordinator, false);
  ByShard<Request> scans;
  for (const int shard : access.all_shards())
    scans[shard] = {.verb = Verb::kScan, .limit = UINT64_MAX, .keys = {index}, .ranges = {{}}};
  RowMerger<ScanBatch> rows = scan_shards(&access, std::move(scans));
  std::vector<Status> found;
  for (StoredRow last; found.size() < limit; rows.pop()) {
    ASHLAR_TRY_ASSIGN(ScanBatch* const batch, rows.peek());
    if (batch == nullptr) break;
    StoredRow& row = batch->row();
    if (row.key == last.key)
      found.push_back(duplicate_of({.key = row.value, .index = index}, last.value));
    last = std::move(row);
  }
  return found;
}

}  // namespace ashlar::cluster
