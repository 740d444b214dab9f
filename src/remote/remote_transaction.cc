#include "remote/remote_transaction.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "base/best_effort.h"
#include "base/immediate.h"
#include "remote/link_backend.h"
#include "remote/open_query.h"
#include "remote/process_owned.h"
#include "remote/write_queue.h"

namespace ashlar::remote {
namespace {

// The part of a transaction's range that its reader has not reached.
struct UnreadRange {
  bool contains(Bytes key) const { return key >= from && (to.empty() || key < to); }

  std::string from;
  std::string to;
  bool is_stale = false;  // the transaction may have written there since the rows were fetched
};

// Threads: one at a time, together with its cursors.
class RemoteTransaction final : public Forwarder<TransactionBackend, Counterpart> {
 public:
  RemoteTransaction(std::shared_ptr<Counterpart> counterpart, const TransactionOptions& options,
                    bool may_queue)
      : counterpart_(std::move(counterpart)),
        queue_(may_queue),
        is_read_only_(options.read_only),
        age_limit_(options.age_limit) {}

  Counterpart* counterpart() const { return (*counterpart_).get(); }
  Scan fetch(const RangeCall& call) { return Forwarder::range(call); }

  Status get(Bytes key, std::string* value) override {
    std::string found;  // the key may be a part of *value
    ASHLAR_TRY(Forwarder::get(key, &found));
    queue_.learn(key, found, false);
    *value = std::move(found);
    return {};
  }
  Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) override {
    ASHLAR_TRY(Forwarder::get_many(keys, is_loose, values));
    for (const auto& [key, value] : std::views::zip(keys, *values)) queue_.learn(key, value, false);
    return {};
  }
  Scan range(const RangeCall& call) override;
  Scan query(const QueryCall& call) override;

  Status set(Bytes key, Bytes value, const WriteOptions& options) override {
    return write_key(key, value, check_ttl(options.ttl).ok(), &Backend::set, value, options);
  }
  Status del(Bytes key, const WriteOptions& options) override {
    return write_key(key, {}, true, &Backend::del, options);
  }
  Status write(const Batch& batch, const WriteOptions& options) override;
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) override {
    return write_key(key, {}, false, &Backend::increment, delta, options);
  }
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) override {
    return write_key(key, {}, false, &Backend::compare_and_set, expected, desired, options);
  }
  Status update(Bytes key, const Update& update, const WriteOptions& options) override {
    const auto patched = check_ttl(options.ttl).ok() ? queue_.patched(key, update) : std::nullopt;
    return patched ? write_key(key, *patched, true, &Counterpart::replace, *patched)
                   : write_key(key, {}, false, &Backend::update, update, options);
  }
  Status persist(Bytes key, const WriteOptions& options) override {
    return write_key(key, {}, queue_.find(key) != nullptr, &Backend::persist, options);
  }
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) override {
    return write_key(key, {}, queue_.find(key) != nullptr, &Backend::expire, at_ms, options);
  }
  Result<Changed> change_where(const QueryCall& call) override;

  Status savepoint(Bytes name) override;
  Status rollback_to(Bytes name) override;
  Status commit(bool needs_disk) override;
  void rollback() override;
  bool is_open() const override { return is_open_; }
  bool has_lost_write() const override { return has_lost_write_; }

 private:
  Status check(bool writes) const;
  Status via(const WriteOptions* write, const Use& use) override {
    ASHLAR_TRY(check(write != nullptr));
    return use(send(0, false));
  }
  // For a call of about that size.
  Counterpart& send(std::size_t bytes, bool needs_no_answer) {
    counterpart_->may_queue_call = queue_.admit(bytes, needs_no_answer);
    return **counterpart_;
  }
  // Tells the cursors of a write to that key, or to unknown keys with that prefix.
  void before_write(Bytes key, bool is_prefix);
  // `value` is what the key has afterwards, if that is known.
  template <typename Call, typename... Arguments>
  auto write_key(Bytes key, std::optional<Bytes> value, bool needs_no_answer, Call call,
                 const Arguments&... arguments)
      -> std::invoke_result_t<Call, Counterpart&, Bytes, const Arguments&...> {
    ASHLAR_TRY(check(true));
    before_write(key, false);
    Counterpart& to = send(key.size() + value.value_or("").size(), needs_no_answer);
    auto outcome = (to.*call)(key, arguments...);
    queue_.learn(key, status_of(outcome).ok() ? value : std::nullopt, true);
    return outcome;
  }
  std::shared_ptr<RemoteTransaction> self() {
    return std::static_pointer_cast<RemoteTransaction>(shared_from_this());
  }
  Scan watched(std::unique_ptr<Cursor> rows, bool has_documents) {
    return has_documents ? WriteQueue::watch({self(), &queue_}, std::move(rows)) : std::move(rows);
  }

  ProcessOwned<std::shared_ptr<Counterpart>> counterpart_;
  WriteQueue queue_;
  const bool is_read_only_;
  const std::chrono::milliseconds age_limit_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  bool is_open_ = true;
  bool has_lost_write_ = false;
  bool has_bulk_change_ = false;  // an update_where or delete_where
  std::vector<std::string> savepoints_;
  std::vector<std::weak_ptr<UnreadRange>> ranges_;
  std::vector<std::weak_ptr<OpenQuery>> queries_;
};

// Rows arrive in pages. To show the transaction's writes ahead of it, the cursor fetches the rest
// of its range again after such a write. It starts small then, since another may follow.
class RefreshingCursor final : public OwnedCursor {
 public:
  RefreshingCursor(std::unique_ptr<Cursor> rows, const RangeCall& call,
                   std::shared_ptr<RemoteTransaction> transaction)
      : OwnedCursor(std::move(rows)),
        transaction_(std::move(transaction)),
        unread_(std::make_shared<UnreadRange>(std::string(call.from), std::string(call.to))),
        reverse_(call.reverse),
        rows_left_(call.limit) {
    pass_row();
  }

  const std::shared_ptr<UnreadRange>& unread() const { return unread_; }

  void next() override {
    if (std::exchange(unread_->is_stale, false)) {
      continue_with(
          transaction_->fetch({unread_->from, unread_->to, reverse_, rows_left_, false, 1}));
    } else {
      OwnedCursor::next();
    }
    pass_row();
  }

 private:
  void pass_row() {
    if (!valid_) return;
    --rows_left_;
    if (reverse_) {
      unread_->to = entry_.key;
    } else {
      unread_->from.assign(entry_.key).push_back('\0');
    }
  }

  const std::shared_ptr<RemoteTransaction> transaction_;
  const std::shared_ptr<UnreadRange> unread_;
  const bool reverse_;
  uint64_t rows_left_;
};

Status RemoteTransaction::check(bool writes) const {
  ASHLAR_TRY(counterpart_.check_process());
  if (!is_open_) return Status::invalid_argument("the transaction has ended");
  ASHLAR_TRY(immediate::check_wait());
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - begun_);
  if (age_limit_.count() > 0 && age >= age_limit_) {
    return Status::aborted("the transaction is " + std::to_string(age.count()) +
                           " ms old; its limit is " + std::to_string(age_limit_.count()));
  }
  if (writes && is_read_only_) return Status::invalid_argument("the transaction is read-only");
  return {};
}

Scan RemoteTransaction::range(const RangeCall& call) {
  ASHLAR_TRY_ASSIGN(auto rows, fetch(call));
  if (is_read_only_) return owned(std::move(rows));
  auto cursor = std::make_unique<RefreshingCursor>(std::move(rows), call, self());
  ranges_.push_back(cursor->unread());
  return watched(std::move(cursor), !call.keys_only);
}

Scan RemoteTransaction::query(const QueryCall& call) {
  const auto fetch = [own = self()](const QueryCall& page) { return own->Forwarder::query(page); };
  ASHLAR_TRY_ASSIGN(auto rows, fetch(call));
  if (is_read_only_) return owned(std::move(rows));
  const auto query = std::make_shared<OpenQuery>(std::move(rows), call, fetch);
  std::erase_if(queries_, [](const auto& each) { return each.expired(); });
  queries_.push_back(query);
  const QueryOptions& options = *call.options;
  return watched(std::make_unique<BasicOwnedCursor<std::shared_ptr<Cursor>>>(query),
                 !call.has_groups() && !options.keys_only && options.fields.is_all() &&
                     options.without.empty());
}

void RemoteTransaction::before_write(Bytes key, bool is_prefix) {
  std::erase_if(ranges_, [](const auto& range) { return range.expired(); });
  for (const auto& each : ranges_) {
    const std::shared_ptr<UnreadRange> range = each.lock();
    if (range != nullptr && (is_prefix || range->contains(key))) range->is_stale = true;
  }
  for (const auto& each : queries_) {
    if (const std::shared_ptr<OpenQuery> query = each.lock()) query->before_write(key, is_prefix);
  }
  if (is_prefix) queue_.forget_prefix(key);
}

Status RemoteTransaction::write(const Batch& batch, const WriteOptions& options) {
  ASHLAR_TRY(check(true));
  bool is_sound = check_ttl(options.ttl).ok();
  std::size_t bytes = 0;
  batch.for_each_write([&](const Batch::Write& write) {
    const bool is_range = write.operation == Batch::Operation::kDeleteRange;
    before_write(is_range ? Bytes() : write.key, is_range);
    if (!is_range) queue_.learn(write.key, std::nullopt, true);
    is_sound = is_sound && (is_range ? check_range(write.key, write.value).ok()
                                     : check_key(write.key).ok() && check_ttl(write.ttl).ok());
    bytes += WriteQueue::kBytesPerEntry + write.key.size() + write.value.size();
  });
  return send(bytes, is_sound).write(batch, options);
}

Result<Changed> RemoteTransaction::change_where(const QueryCall& call) {
  ASHLAR_TRY(check(true));
  has_bulk_change_ = has_bulk_change_ || call.kind != QueryCall::Kind::kUpdateOne;
  before_write(call.prefix, true);
  return send(0, false).change_where(call);
}

Status RemoteTransaction::savepoint(Bytes name) {
  ASHLAR_TRY(check(true));
  ASHLAR_TRY(send(name.size(), true).savepoint(name));
  savepoints_.emplace_back(name);
  return {};
}

Status RemoteTransaction::rollback_to(Bytes name) {
  ASHLAR_TRY(check(true));
  before_write({}, true);
  const auto found = std::ranges::find_last(savepoints_, name);
  ASHLAR_TRY(send(name.size(), !found.empty()).rollback_to(name));
  if (!found.empty()) savepoints_.erase(found.begin() + 1, found.end());
  return {};
}

Status RemoteTransaction::commit(bool needs_disk) {
  if (Status refusal = check(false); !refusal.ok()) {
    rollback();
    return refusal;
  }
  is_open_ = false;
  Status done = send(0, false).commit(needs_disk);
  if (!done.is(StatusCode::kConflict) || !has_bulk_change_) return done;
  // A gateway has no filtered ranges [TXN-8], so repeating may never help.
  return done.with_message(std::string(done.message()) +
                           ". If its update_where or delete_where keeps conflicting, add an "
                           "index, or use in_batches outside a transaction");
}

// A destructor calls this, so it must not throw.
void RemoteTransaction::rollback() {
  if (!is_open_ || !immediate::check_wait().ok()) return;
  is_open_ = false;
  if (!counterpart_.is_own()) return;
  best_effort([this] {
    Counterpart& to = send(0, false);
    has_lost_write_ = queue_.is_enabled() && to.send_queue().is(StatusCode::kConflict);
    to.rollback();
  });
}

class RemoteSnapshot final : public Forwarder<Backend> {
 public:
  explicit RemoteSnapshot(std::shared_ptr<Backend> reader) : reader_(std::move(reader)) {}

 private:
  Status via(const WriteOptions* /*write*/, const Use& use) override {
    ASHLAR_TRY(reader_.check_process());
    ASHLAR_TRY(immediate::check_wait());
    return use(**reader_);
  }
  Scan via_scan(const Open& open) override { return owned(Forwarder::via_scan(open)); }

  ProcessOwned<std::shared_ptr<Backend>> reader_;
};

}  // namespace

std::shared_ptr<TransactionBackend> make_transaction(std::shared_ptr<Counterpart> counterpart,
                                                     const TransactionOptions& options,
                                                     bool may_queue) {
  return std::make_shared<RemoteTransaction>(std::move(counterpart), options, may_queue);
}

Counterpart* counterpart_of(TransactionBackend& transaction) {
  const auto* const remote = dynamic_cast<RemoteTransaction*>(&transaction);
  return remote != nullptr ? remote->counterpart() : nullptr;
}

Snapshot make_snapshot(std::shared_ptr<Backend> reader, uint64_t sequence) {
  return DatabaseInternals::snapshot_on(std::make_shared<RemoteSnapshot>(std::move(reader)),
                                        sequence);
}

}  // namespace ashlar::remote
