#include "ashlar/transaction.h"

#include <utility>

#include "api/checked_calls.h"
#include "api/database_internals.h"
#include "api/engine_transaction.h"
#include "api/nesting.h"

namespace ashlar {
namespace {

using api::Backend;
using std::chrono::milliseconds;

api::TransactionBackend& backend_of(const Transaction& transaction) {
  return DatabaseInternals::backend(transaction);
}

Backend& writer_of(const Transaction& transaction) {
  return api::writer_in(backend_of(transaction));
}

}  // namespace

// Static destructors may need these two.
api::TransactionBackend& api::ended_transaction() {
  static auto* const kEnded =
      new FailedBackend(Status::invalid_argument("the transaction has ended, or was moved from"));
  return *kEnded;
}

Backend& api::read_only_transaction() {
  static auto* const kReadOnly =
      new FailedBackend(Status::invalid_argument("the transaction is read-only"));
  return *kReadOnly;
}

void api::release_if_ended(TransactionBackend& transaction) {
  std::shared_ptr<UsageSink>& sink = transaction.usage.sink;
  if (sink != nullptr && !transaction.is_open()) sink = sink->shared_from_this();
}

TransactionState* DatabaseInternals::state(api::TransactionBackend* transaction) {
  const auto* const local = dynamic_cast<api::EngineTransaction*>(transaction);
  return local != nullptr ? &local->state() : nullptr;
}

Transaction::Transaction(std::shared_ptr<api::TransactionBackend> backend)
    : backend_(std::move(backend)) {}
Transaction::Transaction(Transaction&&) noexcept = default;

Transaction& Transaction::operator=(Transaction&& other) noexcept {
  Transaction replaced(std::move(other));
  backend_.swap(replaced.backend_);
  std::swap(depth_, replaced.depth_);
  return *this;
}

// Ranges may keep the backend for longer.
Transaction::~Transaction() {
  if (backend_ != nullptr) rollback();
}

// --- Reads -----------------------------------------------------------------------------------

Status Transaction::get(Text key, std::string* value) {
  return api::on_key<&Backend::get>(backend_of(*this), key, value);
}

Result<std::string> Transaction::get(Text key) {
  std::string value;
  ASHLAR_TRY(get(key, &value));
  return value;
}

Status Transaction::get_many(const Keys& keys, api::Values* values) {
  return api::get_many(backend_of(*this), keys.views(), false, values);
}

Result<api::Values> Transaction::get_many(const Keys& keys) {
  api::Values values;
  ASHLAR_TRY(get_many(keys, &values));
  return values;
}

Result<bool> Transaction::exists(Text key) {
  return api::on_key<&Backend::exists>(backend_of(*this), key);
}

Result<CollectionValue> Transaction::get_collection(Text key) {
  return api::on_key<&Backend::get_collection>(backend_of(*this), key);
}

Result<api::TimeLeft> Transaction::ttl(Text key) {
  return api::on_key<&Backend::ttl>(backend_of(*this), key);
}

Result<api::Deadline> Transaction::expires_at_ms(Text key) {
  return api::on_key<&Backend::expires_at_ms>(backend_of(*this), key);
}

EntryRange Transaction::range(Text from, Text to, Flag reverse, uint64_t limit) {
  return api::hand_out<EntryRange>(api::range(backend_of(*this), {from, to, reverse, limit}),
                                   backend_of(*this).usage.sink);
}

EntryRange Transaction::prefix(Text prefix, Flag reverse, uint64_t limit) {
  return api::hand_out<EntryRange>(api::prefix(backend_of(*this), {prefix, {}, reverse, limit}),
                                   backend_of(*this).usage.sink);
}

KeyRange Transaction::keys(Text prefix, Flag reverse, uint64_t limit) {
  return api::hand_out<KeyRange>(api::prefix(backend_of(*this), {prefix, {}, reverse, limit, true}),
                                 backend_of(*this).usage.sink);
}

Result<uint64_t> Transaction::count(Text prefix) {
  return api::count(backend_of(*this), prefix);
}

Result<uint64_t> Transaction::count_range(Text from, Text to) {
  return backend_of(*this).count_range(from, to);
}

// --- Writes ----------------------------------------------------------------------------------

Status Transaction::set(Text key, Text value, milliseconds ttl) {
  return api::on_key<&Backend::set>(writer_of(*this), key, value, WriteOptions{.ttl = ttl});
}

Status Transaction::del(Text key) {
  return api::del(writer_of(*this), key, {});
}

Status Transaction::write(const Batch& batch, milliseconds ttl) {
  return writer_of(*this).write(batch, {.ttl = ttl});
}

Status Transaction::del_range(Text from, Text to) {
  return api::del_range(writer_of(*this), from, to, {});
}

Result<int64_t> Transaction::increment(Text key, Integer delta, milliseconds ttl) {
  return api::on_key<&Backend::increment>(writer_of(*this), key, delta, WriteOptions{.ttl = ttl});
}

Result<bool> Transaction::compare_and_set(Text key, OptionalText expected, OptionalText desired,
                                          milliseconds ttl) {
  return api::on_key<&Backend::compare_and_set>(writer_of(*this), key, expected, desired,
                                                WriteOptions{.ttl = ttl});
}

Status Transaction::update(Text key, const Update& update, milliseconds ttl) {
  return api::update(writer_of(*this), key, update, {.ttl = ttl});
}

Status Transaction::persist(Text key) {
  return api::on_key<&Backend::persist>(writer_of(*this), key, WriteOptions());
}

Status Transaction::expire(Text key, std::chrono::system_clock::time_point at) {
  return api::on_key<&Backend::expire>(writer_of(*this), key, api::milliseconds_of(at),
                                       WriteOptions());
}

// --- Its course ------------------------------------------------------------------------------

Status Transaction::savepoint(std::string_view name) {
  return backend_of(*this).savepoint(api::savepoint_name(name, backend_of(*this), depth_));
}

Status Transaction::rollback_to(std::string_view name) {
  return backend_of(*this).rollback_to(api::savepoint_name(name, backend_of(*this), depth_));
}

void Transaction::require_durability(std::optional<Durability> durability) {
  if (durability == Durability::kDisk && is_open()) backend_->usage.needs_disk = true;
}

Status Transaction::commit() {
  if (depth_ > 0 && is_open()) {
    backend_ = nullptr;  // the outer one keeps the writes
    return {};
  }
  api::TransactionBackend& backend = backend_of(*this);
  if (!backend.usage.failure.ok()) [[unlikely]] {
    rollback();
    return backend.usage.failure;
  }
  Status done = backend.commit(backend.usage.needs_disk);
  api::release_if_ended(backend);
  return done;
}

void Transaction::rollback() {
  if (depth_ > 0 && is_open()) return api::undo_nested(*std::exchange(backend_, nullptr), depth_);
  backend_of(*this).rollback();
  api::release_if_ended(backend_of(*this));
}

bool Transaction::is_open() const {
  return backend_ != nullptr && backend_->is_open();
}

}  // namespace ashlar
