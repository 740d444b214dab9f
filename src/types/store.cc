#include "types/store.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/head_mark.h"
#include "base/limits.h"
#include "base/recycled.h"
#include "base/try.h"
#include "env/read_ahead.h"
#include "txn/read_probes.h"
#include "txn/transaction_state.h"
#include "types/format_record.h"
#include "types/hash.h"
#include "types/string_chunks.h"

namespace ashlar::redis {
namespace {

// Copying this many bytes counts as one step.
constexpr std::size_t kBytesPerStep = 1024;
// A point read costs about as much as this many entries of a scan.
constexpr uint64_t kStepsPerLookup = 4;

// Spends from an allowance for each entry, and strips a prefix from the keys.
class MeteredCursor final : public Cursor, public Recycled<MeteredCursor> {
 public:
  MeteredCursor(std::unique_ptr<Cursor> inner, std::size_t strip, Allowance* allowance)
      : inner_(std::move(inner)), strip_(strip), allowance_(*allowance) {
    show();
  }
  void next() override {
    inner_->next();
    show();
  }
  const Status& status() const override { return refusal_.ok() ? inner_->status() : refusal_; }

 private:
  void show() {
    valid_ = inner_->valid();
    if (!valid_) return;
    entry_ = whole_entry(inner_->entry());
    entry_.key.remove_prefix(strip_);
    Status spent = allowance_.spend(1 + entry_.value.size() / kBytesPerStep);
    valid_ = spent.ok();
    if (!valid_) refusal_ = std::move(spent);
  }

  const std::unique_ptr<Cursor> inner_;
  const std::size_t strip_;
  Allowance& allowance_;
  Status refusal_;
};

Result<KeyType> type_of_head(std::string_view head) {
  const auto type = static_cast<KeyType>(head.empty() ? 0 : static_cast<unsigned char>(head[0]));
  if (type >= KeyType::kHash && type <= KeyType::kStream) return type;
  if (head.starts_with(kChunkedStringType)) return KeyType::kString;
  return Status::corruption("the head of a collection has an unknown type");
}

}  // namespace

Status wrong_type() {
  return {StatusCode::kWrongType, "Operation against a key holding the wrong kind of value"};
}

void Store::note_expiry(uint64_t at_ms) {
  has_met_recent_expiry_ |= at_ms > doubted_after_ms_;
  if (is_local()) transaction_.engine().clock().note_expired(at_ms);
}

uint64_t Store::now_ms() const {
  return is_local() ? transaction_.now_ms() : backend_->now_ms();
}

Result<bool> Store::try_format(uint64_t version) {
  if (is_local()) return try_format_version(transaction_, version);
  return backend_->format_version() >= version;
}

bool Store::has_writes() const {
  return is_local() ? !transaction_.writes().empty() : backend_->write_count() > 0;
}

// Not the transaction's, which may be lower: replies depend on it.
std::size_t Store::commit_limit() const {
  return ashlar::commit_limit(transaction_.engine().memory_budget().total());
}

bool Store::has_spare_room(std::size_t bytes) const {
  return transaction_.held_bytes() + bytes <= transaction_.commit_limit() / 4 &&
         !transaction_.engine().is_out_of_space();
}

ExpiringReads& Store::expiring_reads() {
  return is_local() ? transaction_.expiring_reads() : backend_->expiring_reads();
}

Status Store::all_or_nothing(const std::function<Status()>& change) {
  if (is_local()) return transaction_.all_or_nothing(change);
  const std::size_t before = backend_->write_count();
  Status status = change();
  if (!status.ok()) backend_->truncate_writes(before);
  return status;
}

Status Store::find(Key key, bool wants_string, Object* object) {
  object->type = KeyType::kNone;
  object->expires_at_ms = 0;
  object->is_chunked = false;
  object->value.clear();
  if (key.name.size() > kMaximumKeyBytes) return {};
  uint64_t expiry = 0;
  const std::string_view stored = stored_key(key, &key_buffer_);
  Status found = is_local() ? transaction_.get_entry(stored, wants_string, &object->value, &expiry)
                            : backend_->get_entry(stored, wants_string, &object->value, &expiry);
  if (!found.ok() && !found.is(StatusCode::kNotFound)) return found;
  ASHLAR_TRY(check_reads());
  if (!found.ok() && doubted_after_ms_ < now_ms()) check_recent_expiry(stored);
  if (!found.ok()) {
    ++lookups_.misses;
    if (absent_ != nullptr && !absent_->of_writes) [[unlikely]]
      absent_->keys.push_back({key.database, std::string(key.name)});
  } else {
    ++lookups_.hits;
    object->type = KeyType::kString;
    object->expires_at_ms = deadline_of(expiry);
    if (marks_head(expiry)) {
      ASHLAR_TRY_ASSIGN(object->type, type_of_head(object->value));
      if (expiry != kHeadMark) {
        object->expires_at_ms = own_expiry_of(object->value, object->expires_at_ms);
      }
      object->is_chunked = object->type == KeyType::kString;
    }
    note_deadline(deadline_of(expiry));
  }
  return allowance_.spend(kStepsPerLookup + object->value.size() / kBytesPerStep);
}

Status Store::load(Key key, Object* object) {
  ASHLAR_TRY(find(key, true, object));
  if (!object->is_chunked) [[likely]]
    return {};
  object->is_chunked = false;
  return expand_chunked_head(*this, &object->value);
}

Status Store::load_entry(Key key, Object* object) {
  return find(key, true, object);
}

Status Store::describe(Key key, Object* object) {
  return find(key, false, object);
}

Result<bool> Store::exists(Key key) {
  Object object;
  ASHLAR_TRY(describe(key, &object));
  return object.exists();
}

bool Store::may_be_newer(Key key, uint64_t sequence) {
  if (!is_local()) return true;
  const std::string_view stored = stored_key(key, &key_buffer_);
  if (transaction_.writes().find(stored) != nullptr) return true;
  if (transaction_.sequence() == sequence) return false;
  const EpochGuard guard;
  FoundEntry entry;
  entry.wants_value = false;
  return !transaction_.engine().find(stored, nullptr, &entry).ok() || entry.sequence > sequence;
}

Status Store::record_if_absent(Key key) {
  ASHLAR_TRY_ASSIGN(const bool is_present, exists(key));
  if (!is_present) absent_->keys.push_back({key.database, std::string(key.name)});
  return {};
}

Status Store::put_entry(Key key, std::string_view value, uint64_t expiry) {
  if (key.name.size() > kMaximumKeyBytes) return refuse_key(key.name.size());
  if (absent_ != nullptr) [[unlikely]]
    ASHLAR_TRY(record_if_absent(key));
  ASHLAR_TRY(allowance_.spend(1 + value.size() / kBytesPerStep));
  const std::string_view stored = stored_key(key, &key_buffer_);
  if (!is_local()) return backend_->set(stored, value, expiry);
  ASHLAR_TRY(transaction_.set_until(stored, value, expiry));
  return check_size();
}

Status Store::put_string(Key key, std::string_view value, uint64_t expires_at_ms) {
  return put_entry(key, value, std::min(expires_at_ms, kHeadMark - 1));
}

Status Store::put_head(Key key, std::string_view head, uint64_t expires_at_ms) {
  const std::optional<std::string> folded = fold_field_deadlines(head, &expires_at_ms);
  return put_entry(key, folded ? *folded : head, head_expiry(expires_at_ms));
}

Status Store::put(Key key, const Object& object) {
  const bool is_plain = object.type == KeyType::kString && !object.is_chunked;
  return is_plain ? put_string(key, object.value, object.expires_at_ms)
                  : put_head(key, object.value, object.expires_at_ms);
}

Status Store::erase(Key key) {
  if (key.name.size() > kMaximumKeyBytes) return {};
  return remove(stored_key(key, &key_buffer_));
}

Status Store::for_each_key(int database, std::string_view from, std::string_view to,
                           const VisitKey& visit, bool visits_jobs) {
  const ExpiringReads::Indirect indirect(expiring_reads());
  for (StoredRange& part : (visits_jobs ? stored_ranges_of : shown_ranges_of)(database, from, to)) {
    MeteredCursor cursor(new_cursor({.from = std::move(part.from),
                                     .to = std::move(part.to),
                                     .keys_only = true,
                                     .heads = true}),
                         0, &allowance_);
    for (; cursor.valid(); cursor.next()) {
      const std::optional<Key> key = key_of_stored(cursor.entry().key);
      if (!key) continue;
      ASHLAR_TRY_ASSIGN(const bool goes_on, visit(key->name));
      if (!goes_on) return {};
    }
    ASHLAR_TRY(cursor.status());
  }
  return {};
}

Result<bool> Store::read(std::string_view stored, std::string* value) {
  uint64_t expiry = 0;
  Status found = is_local() ? transaction_.get(stored, value, nullptr)
                            : backend_->get_entry(stored, value != nullptr, value, &expiry);
  if (!found.ok() && !found.is(StatusCode::kNotFound)) return found;
  ASHLAR_TRY(check_reads());
  const std::size_t bytes = found.ok() && value != nullptr ? value->size() : 0;
  ASHLAR_TRY(allowance_.spend(kStepsPerLookup + bytes / kBytesPerStep));
  return found.ok();
}

Status Store::read_many(std::span<const std::string_view> keys, const VisitRecord& visit) {
  if (is_local() && keys.size() > 1) transaction_.engine().prefetch(keys);
  ReadAhead ahead(keys.size(), [&](std::size_t i) { probe_record(keys[i]); });
  std::string value;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, read(keys[i], &value));
    ASHLAR_TRY_ASSIGN(const bool goes_on, visit(i, found ? &value : nullptr));
    if (!goes_on) break;
  }
  return {};
}

Status Store::write(std::string_view stored, std::string_view value, uint64_t expires_at_ms) {
  ASHLAR_TRY(allowance_.spend(1 + value.size() / kBytesPerStep));
  if (!is_local()) return backend_->set(stored, value, expires_at_ms);
  ASHLAR_TRY(transaction_.set_until(stored, value, expires_at_ms));
  return check_size();
}

Status Store::remove(std::string_view stored) {
  ASHLAR_TRY(allowance_.spend());
  if (!is_local()) return backend_->del(stored);
  ASHLAR_TRY(transaction_.del(stored));
  return check_size();
}

Status Store::remove_range(std::string_view from, std::string_view to) {
  ASHLAR_TRY(allowance_.spend());
  if (!is_local()) return backend_->del_range(from, to);
  ASHLAR_TRY(transaction_.del_range(from, to));
  return check_size();
}

EntryRange Store::range(std::string from, std::string to, bool reverse, std::size_t strip,
                        uint64_t expected) {
  if (Status refusal = check_reads(); !refusal.ok()) return EntryRange(std::move(refusal));
  auto cursor = new_cursor(
      {.from = std::move(from), .to = std::move(to), .reverse = reverse, .expected = expected});
  return EntryRange(std::make_unique<MeteredCursor>(std::move(cursor), strip, &allowance_));
}

std::unique_ptr<Cursor> Store::new_cursor(CursorBounds bounds) {
  if (!is_local()) return backend_->new_cursor(std::move(bounds));
  const bool has_records = !bounds.user_keys && bounds.from >= kMemberPrefix &&
                           bounds.from.compare(0, kOwnerPrefix.size(), kOwnerPrefix) <= 0;
  if (is_whole() || has_records) return transaction_.new_cursor(std::move(bounds));
  const uint64_t limit = std::exchange(bounds.limit, UINT64_MAX);
  const auto shows = [slots = own_slots_, are_names = bounds.user_keys](const Entry& entry) {
    return are_names ? slots.has_name(entry.key) : slots.has_stored(entry.key);
  };
  return std::make_unique<FilteredCursor>(transaction_.new_cursor(std::move(bounds)), limit, shows);
}

void Store::probe(Key key, bool wants_string) {
  if (key.name.size() > kMaximumKeyBytes) return;
  const std::string_view stored = stored_key(key, &key_buffer_);
  if (!is_local()) return backend_->announce(stored, wants_string);
  probe_key(transaction_.engine(), transaction_.sequence(), stored, wants_string);
}

void Store::probe_put(Key key, std::string_view value) {
  if (!is_local() || key.name.size() > kMaximumKeyBytes) return;
  probe_set(transaction_, stored_key(key, &key_buffer_), value);
}

void Store::probe_record(std::string_view stored) {
  if (!is_local()) return backend_->announce(stored, true);
  probe_key(transaction_.engine(), transaction_.sequence(), stored, true);
}

void Store::check_recent_expiry(std::string_view stored) {
  const Snapshot snapshot(transaction_.sequence(), nullptr);
  const EpochGuard guard;
  FoundEntry entry;
  entry.wants_value = false;
  if (transaction_.engine().find(stored, &snapshot, &entry, doubted_after_ms_).ok()) {
    has_met_recent_expiry_ = true;
  }
}

Status Store::check_reads() const {
  if (transaction_.read_bytes() <= allowance_.memory_limit()) return {};
  return Status::too_large("the transaction has read too many keys for half of client-memory");
}

Status Store::check_size() {
  const std::size_t held = transaction_.held_bytes();
  const std::size_t limit = transaction_.commit_limit();
  if (held <= limit) return {};
  if (transaction_.commit_bytes() > limit) {
    return Status::too_large("the writes take more than " + std::to_string(limit) +
                             " bytes in one commit, an eighth of the memory setting but at most " +
                             "96 MiB; write in smaller parts");
  }
  // Overwritten values, and those of 1 MiB or more, take memory but no space in the commit.
  if (held - limit <= allowance_.memory_limit()) return {};
  return Status::too_large("the uncommitted writes take " + std::to_string(held) +
                           " bytes of memory; write in smaller parts, or raise client-memory");
}

}  // namespace ashlar::redis
