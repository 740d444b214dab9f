#include "cluster/commit/operations.h"

#include <map>

#include "base/key_prefix.h"
#include "base/try.h"
#include "cluster/commit/records.h"
#include "txn/transaction_state.h"
#include "types/key.h"
#include "types/string_chunks.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kRecordTagBytes = redis::kMemberPrefix.size();
constexpr std::size_t kRecordPrefixBytes = kRecordTagBytes + sizeof(uint64_t);

}  // namespace

bool is_collection_record(std::string_view key) {
  return key.size() >= kRecordPrefixBytes && key >= redis::kMemberPrefix &&
         key.substr(0, kRecordTagBytes) <= redis::kOwnerPrefix;
}

std::string with_collection_id(std::string_view record_key, uint64_t id) {
  return redis::collection_prefix(record_key.substr(0, kRecordTagBytes), id)
      .append(record_key.substr(kRecordPrefixBytes));
}

KeyRange with_collection_id(const KeyRange& records, uint64_t id) {
  const std::string_view prefix = std::string_view(records.from).substr(0, kRecordPrefixBytes);
  return {with_collection_id(records.from, id),
          records.to.starts_with(prefix) ? with_collection_id(records.to, id)
                                         : end_of_prefix(with_collection_id(prefix, id))};
}

std::string with_mapped_id(std::string_view head, const std::function<uint64_t(uint64_t)>& map) {
  ByteReader in(head);
  in.fixed<uint8_t>();
  in.varint();
  std::string mapped(head.substr(0, head.size() - in.left()));
  const uint64_t id = in.varint();
  if (id == 0) return std::string(head);
  append_varint(&mapped, map(id));
  return mapped.append(in.bytes(in.left()));
}

void append_operation(std::string* operations, const WriteSet::Write& write) {
  operations->push_back(static_cast<char>(write.kind));
  append_prefixed(operations, write.key);
  append_prefixed(operations, write.value);
  append_varint(operations, write.expires_at_ms);
}

// No lane has that receipt.
std::string placeholder_operations() {
  std::string operations;
  append_operation(&operations, {EntryKind::kDelete, record_key(kReceiptPrefix, 0), {}});
  return operations;
}

Status for_each_write(std::string_view operations,
                      const std::function<Status(const WriteSet::Write&)>& visit) {
  for (ByteReader in(operations); in.left() > 0;) {
    const WriteSet::Write write{static_cast<EntryKind>(in.fixed<uint8_t>()), in.prefixed(),
                                in.prefixed(), in.varint()};
    const bool has_kind = write.kind == EntryKind::kSet || write.kind == EntryKind::kDelete ||
                          write.kind == EntryKind::kDeleteRange;
    if (!in.ok() || !has_kind) return Status::corruption("a transaction's writes are malformed");
    ASHLAR_TRY(visit(write));
  }
  return {};
}

Status apply_operations(std::string_view operations, TransactionState* transaction,
                        redis::CollectionIds* ids) {
  std::map<uint64_t, uint64_t> given;
  const auto real_id = [&](uint64_t id) {
    if ((id & kProvisionalId) == 0) return id;
    const auto [found, is_new] = given.try_emplace(id);
    if (is_new) found->second = ids->take();
    return found->second;
  };
  return for_each_write(operations, [&](const WriteSet::Write& write) -> Status {
    const uint64_t id =
        is_collection_record(write.key) ? real_id(redis::collection_id_of(write.key)) : 0;
    if (write.kind == EntryKind::kDeleteRange) {
      KeyRange range{std::string(write.key), std::string(write.value)};
      if (id != 0) range = with_collection_id(range, id);
      return transaction->del_range(range.from, range.to);
    }
    const std::string key = id != 0 ? with_collection_id(write.key, id) : std::string(write.key);
    if (write.kind == EntryKind::kDelete) return transaction->del(key);
    if (!marks_head(write.expires_at_ms))
      return transaction->set_until(key, write.value, write.expires_at_ms);
    if (is_chunked_head(write.value, write.expires_at_ms))
      ASHLAR_TRY(transaction->set_until(redis::kChunkedStringsKey, "", 0));
    return transaction->set_until(key, with_mapped_id(write.value, real_id), write.expires_at_ms);
  });
}

}  // namespace ashlar::cluster
