#include "cluster/commit/branch_reads.h"

#include <algorithm>
#include <utility>

#include "base/chunked_string.h"
#include "base/hash.h"
#include "base/mutants.h"
#include "base/try.h"
#include "cluster/commit/operations.h"
#include "db/begun_commit.h"
#include "env/read_ahead.h"
#include "index/index_set.h"
#include "txn/read_probes.h"
#include "txn/transaction_state.h"
#include "txn/written_string.h"
#include "types/key.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumScannedBytes = std::size_t{256} << 10;
constexpr std::size_t kBytesPerRow = 64;

bool is_foreign(const Request& request, std::string_view key) {
  const std::optional<redis::Key> named = redis::key_of_stored(key);
  return named && !request.slots.contains(slot_of(named->name));
}

class ReadCheck final : public CommitGate {
 public:
  ReadCheck(const Request& request, SequenceNumber since) : request_(request), since_(since) {}

  Status pass(const LatestState& latest, Commit* /*commit*/) override {
    for (const std::string& key : request_.keys)
      ASHLAR_TRY(check_unchanged(latest, key, hash_key(key), since_));
    const auto is_purged = [this](std::string_view key) { return is_foreign(request_, key); };
    for (const auto& [from, to] : request_.ranges)
      ASHLAR_TRY(check_range_unchanged(latest, from, to, since_, is_purged));
    return {};
  }

 private:
  const Request& request_;
  const SequenceNumber since_;
};

bool is_enforced(const ListedIndex& listed) {
  return listed.kept_up() && listed.index->options().unique;
}

// Calls add(cursor) for each entry, until the response is full.
Status scan_range(const Request& request, CursorBounds bounds, TransactionState& transaction,
                  Response* response, const std::function<Status(const Cursor&)>& add) {
  std::size_t bytes = 0;
  const auto cursor = transaction.new_cursor(std::move(bounds));
  for (; cursor->valid(); cursor->next()) {
    const std::size_t rows = response->rows.size();
    ASHLAR_TRY(add(*cursor));
    if (response->rows.size() == rows) continue;
    bytes += kBytesPerRow + cursor->entry().key.size() + cursor->entry().value.size();
    response->has_more = rows + 1 >= request.limit || bytes >= kMaximumScannedBytes;
    if (response->has_more) break;
  }
  return cursor->status();
}

Status scan_keys(const Request& request, TransactionState& transaction, Response* response) {
  CursorBounds bounds{.from = request.ranges[0].from,
                      .to = request.ranges[0].to,
                      .reverse = request.reverse,
                      .keys_only = request.keys_only,
                      .heads = request.heads};
  return scan_range(request, std::move(bounds), transaction, response, [&](const Cursor& cursor) {
    const auto& [key, value] = cursor.entry();
    if (!is_foreign(request, key)) {
      response->rows.push_back(
          {std::string(key), std::string(value), TransactionState::expiry_at(cursor)});
    }
    return Status();
  });
}

// A row's key is the values of a unique entry, and its value the document's key.
Status scan_index(const Request& request, const ListedIndex* listed, TransactionState& transaction,
                  Response* response) {
  if (listed == nullptr || listed->state != IndexState::kReady)
    return Status::not_found("a shard lacks the index");
  const Index& index = *listed->index;
  CursorBounds bounds{.from = index.entries_begin() + request.ranges[0].from,
                      .to = index.entries_end()};
  return scan_range(
      request, std::move(bounds), transaction, response, [&](const Cursor& cursor) -> Status {
        const auto& [key, value] = cursor.entry();
        ASHLAR_TRY_ASSIGN(const IndexEntry entry, split_entry(key, value));
        if (kEntriesBeginBytes + entry.values.size() == key.size() &&
            !is_foreign(request, entry.key)) {
          response->rows.push_back({std::string(entry.values), std::string(entry.key)});
        }
        return {};
      });
}

// The string with that head, once the operations have changed its chunks.
Status read_edited_string(std::string_view operations, std::string_view head, Engine& engine,
                          std::string* value) {
  TransactionState trial(engine, {.isolation = Isolation::kSnapshot});
  ASHLAR_TRY_ASSIGN(const ChunkedHead decoded, ChunkedHead::decode(head));
  ASHLAR_TRY(for_each_write(operations, [&](const WriteSet::Write& write) -> Status {
    if (!is_collection_record(write.key) || redis::collection_id_of(write.key) != decoded.id)
      return {};
    if (write.kind == EntryKind::kDeleteRange) return trial.del_range(write.key, write.value);
    return write.kind == EntryKind::kSet
               ? trial.set_until(write.key, write.value, write.expires_at_ms)
               : trial.del(write.key);
  }));
  return read_written_string(trial, head, value);
}

Status find_claims(const Request& request, const IndexSet& indexes, TransactionState& transaction,
                   Response* response) {
  std::vector<StoredRow> entries;  // one for each row of the response
  ASHLAR_TRY(for_each_write(request.operations, [&](const WriteSet::Write& write) -> Status {
    if (write.kind != EntryKind::kSet || !indexes.covers(write.key)) return {};
    StoredValue document{write.value, write.expires_at_ms};
    std::string whole;
    if (is_chunked_head(write.value, write.expires_at_ms)) {
      ASHLAR_TRY(read_edited_string(request.operations, write.value, transaction.engine(), &whole));
      document = {whole, deadline_of(write.expires_at_ms)};
    }
    EntryChanges changes;
    ASHLAR_TRY(indexes.upkeep().collect(write.key, nullptr, &document, &changes));
    for (const EntryChange& change : changes.changes()) {
      if (!change.exclusive) continue;
      entries.push_back({std::string(change.key), std::string(change.value), change.expires_at_ms});
      response->rows.push_back(
          {.key = std::string(write.key),
           .value = std::string(change.key.substr(kEntriesBeginBytes)),
           .index = change.index->name(),
           .label = change.index->describe_values(change.key.substr(kEntriesBeginBytes))});
    }
    return {};
  }));
  ReadAhead ahead(entries.size(), [&](std::size_t i) {
    probe_key(transaction.engine(), transaction.sequence(), entries[i].key, true);
  });
  for (std::size_t i = 0; i < entries.size(); ++i) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const StoredRow old, read_row(transaction, entries[i].key, true));
    response->rows[i].exists = is_new_claim(old, entries[i].value, entries[i].expiry);
  }
  return {};
}

Status find_owners(const Request& request, const IndexSet& indexes, TransactionState& transaction,
                   Response* response) {
  ReadAhead ahead(request.keys.size() / 2, [&](std::size_t pair) {
    if (const ListedIndex* const listed = indexes.find(request.keys[2 * pair])) {
      probe_key(transaction.engine(), transaction.sequence(),
                listed->index->entries_begin() + request.keys[2 * pair + 1], true);
    }
  });
  for (std::size_t at = 0; at + 1 < request.keys.size(); at += 2) {
    ahead.next();
    const ListedIndex* const listed = indexes.find(request.keys[at]);
    if (listed == nullptr || !is_enforced(*listed)) continue;
    const std::string key = listed->index->entries_begin() + request.keys[at + 1];
    ASHLAR_TRY_ASSIGN(const StoredRow row, read_row(transaction, key, true));
    if (!row.exists) continue;
    ASHLAR_TRY_ASSIGN(const IndexEntry entry, split_entry(key, row.value));
    response->rows.push_back({.key = std::string(entry.key),
                              .value = request.keys[at + 1],
                              .exists = !is_foreign(request, entry.key),
                              .index = request.keys[at]});
  }
  return {};
}

}  // namespace

std::string_view name_of_stored(std::string_view key) {
  return redis::key_of_stored(key).value_or(redis::Key()).name;
}

LockId slot_of_stored(std::string_view key) {
  return static_cast<LockId>(slot_of(name_of_stored(key)));
}

Result<StoredRow> read_row(TransactionState& transaction, std::string_view key, bool wants_plain) {
  StoredRow row{std::string(key)};
  const Status found = key.size() > kMaximumStoredKeyBytes
                           ? Status::no_such_key()
                           : transaction.get_entry(key, wants_plain, &row.value, &row.expiry);
  if (!found.is(StatusCode::kNotFound)) ASHLAR_TRY(found);
  row.exists = found.ok();
  return row;
}

bool is_new_claim(const StoredRow& old, std::string_view value, uint64_t expiry) {
  return !old.exists || old.value != value ||
         (old.expiry != 0 && (expiry == 0 || expiry > old.expiry));
}

bool has_unique_index(const IndexSet& indexes) {
  return std::ranges::any_of(indexes.indexes(), is_enforced);
}

Result<Response> serve_read(const Request& request, TransactionState& transaction,
                            const IndexSet& indexes) {
  Response response;
  if (request.verb == Verb::kGet) {
    std::size_t bytes = 0;
    ReadAhead ahead(request.keys.size(), [&](std::size_t i) {
      probe_key(transaction.engine(), transaction.sequence(), request.keys[i], !request.keys_only);
    });
    for (const std::string& key : request.keys) {
      ahead.next();
      if (bytes > kMaximumScannedBytes) break;
      ASHLAR_TRY_ASSIGN(response.rows.emplace_back(),
                        read_row(transaction, key, !request.keys_only));
      bytes += response.rows.back().value.size();
    }
  } else if (request.verb == Verb::kClaims) {
    ASHLAR_TRY(find_claims(request, indexes, transaction, &response));
  } else if (request.verb == Verb::kProbe) {
    ASHLAR_TRY(find_owners(request, indexes, transaction, &response));
  } else if (request.verb != Verb::kScan || request.ranges.empty()) {
    return Status::invalid_argument("a malformed read");
  } else if (request.keys.empty()) {
    ASHLAR_TRY(scan_keys(request, transaction, &response));
  } else {
    ASHLAR_TRY(scan_index(request, indexes.find(request.keys[0]), transaction, &response));
  }
  return response;
}

std::optional<Footprint> find_footprint(const Request& request, const TransactionState& batch) {
  if (request.operations.empty() || request.branch != 0) return std::nullopt;
  const auto current_rules = [&] {
    const auto indexes = batch.source()->current();
    return indexes != nullptr ? indexes->rules() : 0;
  };
  const uint64_t rules = current_rules();
  std::vector<KeyRange> reads = request.ranges;
  for (const std::string& key : request.keys) reads.push_back(KeyRange::of_key(key));
  if (request.operations == placeholder_operations())
    return Footprint{join_ranges(reads), {}, rules};
  TransactionState trial(batch.engine(), {.isolation = Isolation::kSnapshot}, batch.source());
  redis::CollectionIds unused_ids(uint64_t{1} << 62);
  if (!apply_operations(request.operations, &trial, &unused_ids).ok() ||
      !trial.settle_contested().ok() || current_rules() != rules)
    return std::nullopt;
  std::vector<KeyRange> writes;
  for (const WriteSet::Write& write : trial.writes().journal()) {
    if (write.kind == EntryKind::kDeleteRange) return std::nullopt;
    if (!is_system_key(write.key) || !ASHLAR_MUTANT("phantom-not-locked"))
      writes.push_back(KeyRange::of_key(write.key));
  }
  return Footprint{join_ranges(reads), join_ranges(writes), rules};
}

SequenceNumber check_flushed_reads(const Request& request, const Engine& engine,
                                   SequenceNumber since) {
  const std::shared_ptr<const ReadView> view = engine.current_view();
  const LatestState flushed(*view);
  const bool has_passed =
      flushed.has_commits_since(since) && ReadCheck(request, since).pass(flushed, nullptr).ok();
  return has_passed ? flushed.last_sequence() : 0;
}

void probe_keys_and_writes(const Request& request, const TransactionState& transaction) {
  std::vector<WriteSet::Write> writes;
  const auto add = [&](const WriteSet::Write& write) {
    if (write.kind != EntryKind::kDeleteRange && !is_system_key(write.key)) writes.push_back(write);
    return Status();
  };
  const bool has_indexes = transaction.engine().write_rules() % 2 != 0;  // [ENG-4]
  if (has_indexes && !for_each_write(request.operations, add).ok()) return;
  const ReadProbe probe = [&](std::size_t i) {
    if (i < writes.size()) return probe_set(transaction, writes[i].key, writes[i].value);
    probe_key(transaction.engine(), transaction.sequence(), request.keys[i - writes.size()],
              request.verb != Verb::kWatch);
  };
  // Further pages would only push the first ones out of the buffer.
  const std::size_t count = writes.size() + (request.snapshot == 0 ? request.keys.size() : 0);
  for (std::size_t next = 0; next < count;) {
    next = prefetch_items(next, count, probe);
    if (next < count && !ReadBuffer::current()->has_room_for_fetch()) return;
  }
}

// An empty commit passes its gate and writes nothing.
Status check_unexpired(const Request& request, TransactionState& earlier, uint64_t now_ms) {
  for (const std::string& key : request.keys) {
    if (is_collection_record(key)) continue;
    ASHLAR_TRY_ASSIGN(const StoredRow row, read_row(earlier, key, false));
    if (row.exists && has_expired(row.expiry, now_ms)) return expiry_conflict(key);
  }
  int keys_left = 10'000;  // the writer waits meanwhile
  for (const auto& [from, to] : request.ranges) {
    if (is_collection_record(from)) continue;
    const auto cursor =
        earlier.new_cursor({.from = from, .to = to, .keys_only = true, .heads = true});
    for (; cursor->valid(); cursor->next()) {
      if (has_expired(TransactionState::expiry_at(*cursor), now_ms))
        return expiry_conflict(cursor->entry().key);
      if (--keys_left == 0)
        return Status::conflict("a range is too large; run the transaction without DEFERRED");
    }
    ASHLAR_TRY(cursor->status());
  }
  return {};
}

Status check_reads(const Request& request, Engine& engine, SequenceNumber since) {
  ReadCheck check(request, since);
  BegunCommit empty(engine, engine.write_rules());
  return engine.write_directly(&check, &*empty);
}

}  // namespace ashlar::cluster
