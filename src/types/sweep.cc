#include "types/sweep.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/key_prefix.h"
#include "base/try.h"
#include "env/read_ahead.h"
#include "txn/transaction_state.h"
#include "types/hash.h"
#include "types/head.h"
#include "types/rank_index.h"
#include "types/string_chunks.h"

namespace ashlar::redis {
namespace {

// More records than this are removed by a range tombstone.
constexpr std::size_t kMaximumPointDeletions = 1024;
constexpr std::size_t kSweptFieldBytes = std::size_t{256} << 10;
// The members of a set that is worth a rank index before any command has asked for one.
constexpr uint64_t kLargeSortedSet = 2048;

Result<Key> owner_key(std::string_view record) {
  if (record.empty() || static_cast<unsigned char>(record[0]) >= kDatabaseCount) {
    return Status::corruption("the owner record of a collection is malformed");
  }
  return Key{record[0], record.substr(1)};
}

// *object gets what the key holds.
Result<bool> owns(Store& store, Key key, uint64_t id, Object* object) {
  ASHLAR_TRY(store.describe(key, object));
  if (!object->exists() || (object->type == KeyType::kString && !object->is_chunked)) return false;
  Head head;
  ASHLAR_TRY(decode_head(object->value, &head));
  return head.id == id;
}

// [SWEEP-1] For a key that reads as absent.
Status erase_if_expired(Store& store, Key key) {
  constexpr uint64_t kEarliestTimeMs = 1;
  const TransactionState& transaction = store.transaction();
  const Snapshot snapshot(transaction.sequence(), nullptr);
  std::string buffer;
  Status found;
  {
    const EpochGuard guard;
    FoundEntry entry;
    entry.wants_value = false;
    found = transaction.engine().find(stored_key(key, &buffer), &snapshot, &entry, kEarliestTimeMs);
  }
  if (found.is(StatusCode::kNotFound)) return {};
  return found.ok() ? store.erase(key) : found;
}

bool lacks_rank_index(const Object& object) {
  Head head;
  if (object.type != KeyType::kSortedSet || !decode_head(object.value, &head).ok()) return false;
  std::string_view metadata = head.metadata;
  const Result<RankIndex> index = RankIndex::decode(&metadata);
  return head.size >= kLargeSortedSet && index.ok() && !index->is_complete();
}

Status remove_prefix(Store& store, const std::string& prefix) {
  const std::string end = end_of_prefix(prefix);
  std::vector<std::string> keys;
  const EntryRange range = store.range(prefix, end);
  for (const Entry& entry : range) {
    if (keys.size() == kMaximumPointDeletions) return store.remove_range(prefix, end);
    keys.emplace_back(entry.key);
  }
  ASHLAR_TRY(range.status());
  for (const std::string& key : keys) ASHLAR_TRY(store.remove(key));
  return {};
}

}  // namespace

Result<OwnerSurvey> survey_owners(Store& store, uint64_t first_id, std::size_t count) {
  OwnerSurvey survey;
  std::vector<std::pair<uint64_t, std::string>> owners;
  const EntryRange range =
      store.range(collection_prefix(kOwnerPrefix, first_id), end_of_prefix(kOwnerPrefix));
  for (const auto& [stored, record] : range) {
    const uint64_t id = collection_id_of(stored);
    if (count-- == 0) {
      survey.next_id = id;
      break;
    }
    owners.emplace_back(id, record);
  }
  ASHLAR_TRY(range.status());
  ReadAhead ahead(owners.size(), [&](std::size_t i) {
    if (const Result<Key> key = owner_key(owners[i].second); key.ok()) store.probe(*key, false);
  });
  Object object;
  for (const auto& [id, record] : owners) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const Key key, owner_key(record));
    ASHLAR_TRY_ASSIGN(const bool is_owned, owns(store, key, id, &object));
    if (is_owned && lacks_rank_index(object)) survey.unranked.emplace_back(key.database, key.name);
    if (!is_owned) {
      survey.orphans.push_back(id);
      continue;
    }
    const uint64_t field_ms = first_field_deadline(object.value);
    if (field_ms <= store.now_ms()) survey.due_hashes.push_back(id);
    survey.first_expiry_ms = std::min(survey.first_expiry_ms, field_ms);
    if (object.expires_at_ms != 0) {
      survey.first_expiry_ms = std::min(survey.first_expiry_ms, object.expires_at_ms);
    }
  }
  return survey;
}

Result<bool> remove_orphan(Store& store, uint64_t id) {
  const std::string stored = collection_prefix(kOwnerPrefix, id);
  std::string record;
  ASHLAR_TRY_ASSIGN(const bool found, store.read(stored, &record));
  if (!found) return false;
  ASHLAR_TRY_ASSIGN(const Key key, owner_key(record));
  Object object;
  ASHLAR_TRY_ASSIGN(const bool is_owned, owns(store, key, id, &object));
  if (is_owned) return false;
  if (!object.exists()) ASHLAR_TRY(erase_if_expired(store, key));
  ASHLAR_TRY_ASSIGN(const bool has_more_chunks, retire_chunks(store, id));
  if (has_more_chunks) return false;
  ASHLAR_TRY(remove_prefix(store, collection_prefix(kMemberPrefix, id)));
  ASHLAR_TRY(remove_prefix(store, collection_prefix(kItemPrefix, id)));
  ASHLAR_TRY(store.remove(stored));
  return true;
}

Result<SweptFields> remove_expired_fields(Store& store, uint64_t id) {
  std::string record;
  ASHLAR_TRY_ASSIGN(const bool found, store.read(collection_prefix(kOwnerPrefix, id), &record));
  if (!found) return SweptFields();
  ASHLAR_TRY_ASSIGN(const Key key, owner_key(record));
  Object object;
  ASHLAR_TRY_ASSIGN(const bool is_owned, owns(store, key, id, &object));
  if (!is_owned) return SweptFields();
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(store, key));
  if (!hash.may_have_expired()) return SweptFields();
  ASHLAR_TRY_ASSIGN(const uint64_t count, hash.reclaim(kSweptFieldBytes));
  ASHLAR_TRY(hash.save());
  return SweptFields{key.database, std::string(key.name), count,
                     hash.size() > 0 && hash.may_have_expired()};
}

}  // namespace ashlar::redis
