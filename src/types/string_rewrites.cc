#include "types/string_rewrites.h"

#include <string>
#include <utility>

#include "base/key_prefix.h"
#include "base/limits.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/string_chunks.h"
#include "types/string_value.h"

namespace ashlar::redis {
namespace {

// Writing a shorter string again costs less than reading its chunks.
constexpr std::size_t kMinimumRenewedBytes = 1536;
// An edit also writes undo records, so it must be a small share of the string.
constexpr std::size_t kStringBytesPerEditedByte = 8;
constexpr std::size_t kComparedBlockBytes = 64;

bool chunks_pay(Store& store, Key key, std::size_t bytes) {
  if (!store.prefers_chunks() || bytes >= kHugeValueBytes || !store.has_spare_room(bytes))
    return false;
  const TransactionState& transaction = store.transaction();
  std::string buffer;
  const std::string_view stored = stored_key(key, &buffer);
  const WriteSet::Write* const own = transaction.writes().find(stored);
  if (own != nullptr && !marks_head(own->expires_at_ms)) return false;  // the commit has it anyway
  return transaction.source() == nullptr || !transaction.source()->current()->covers(stored);
}

// The part of `value`, which is not shorter than `old`, outside of which the two are equal.
std::string_view changed_part(std::string_view old, std::string_view value) {
  const std::size_t equal = common_prefix_bytes(old, value, old.size());
  old.remove_prefix(equal);
  value.remove_prefix(equal);
  while (old.size() == value.size() && old.size() > kComparedBlockBytes &&
         value.ends_with(old.substr(old.size() - kComparedBlockBytes))) {
    old.remove_suffix(kComparedBlockBytes);
    value.remove_suffix(kComparedBlockBytes);
  }
  return value;
}

}  // namespace

Status put_with_expiry(Store& store, Key key, Object* entry, uint64_t expires_at_ms) {
  if (entry->type == KeyType::kString && expires_at_ms > kLatestHeadDeadline) {
    if (!entry->is_chunked) return store.put_string(key, entry->value, expires_at_ms);
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(entry->value));
    if (head.length < kHugeValueBytes) {  // a larger one expires at kLatestHeadDeadline
      ASHLAR_TRY(expand_chunked_head(store, &entry->value));
      return store.put_string(key, entry->value, expires_at_ms);
    }
  }
  const uint64_t old_ms = std::exchange(entry->expires_at_ms, expires_at_ms);
  const bool splits = entry->type == KeyType::kString && !entry->is_chunked && old_ms != 0 &&
                      expires_at_ms > old_ms && entry->value.size() >= kMinimumRenewedBytes &&
                      chunks_pay(store, key, entry->value.size());
  if (!splits) return store.put(key, *entry);
  ASHLAR_TRY_ASSIGN(const bool has_format, store.try_format(kChunkedStringFormat));
  if (!has_format) return store.put(key, *entry);
  ASHLAR_TRY_ASSIGN(const ChunkedHead head, write_chunks(store, key, entry->value));
  return store.put_head(key, head.encode(), expires_at_ms);
}

Status put_edited_string(Store& store, Key key, const Object& old, std::string_view value) {
  const bool may_edit =
      old.value.size() > StringValue::kMaximumPlainBytes && value.size() >= old.value.size() &&
      old.expires_at_ms <= kLatestHeadDeadline && chunks_pay(store, key, value.size());
  const std::string_view changed = may_edit ? changed_part(old.value, value) : value;
  if (!may_edit || changed.size() > value.size() / kStringBytesPerEditedByte) {
    return store.put_string(key, value, old.expires_at_ms);
  }
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(store, key));
  ASHLAR_TRY(string.write(static_cast<uint64_t>(changed.data() - value.data()), changed));
  return string.save();
}

}  // namespace ashlar::redis
