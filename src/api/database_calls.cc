// The calls of Database on keys, and its snapshots and maintenance.
#include <utility>

#include "api/checked_calls.h"
#include "api/database_internals.h"
#include "ashlar/call_scope.h"
#include "ashlar/size.h"

namespace ashlar {
namespace {

using api::Backend;
using api::ChosenReader;

Status refuse_ttl(const WriteOptions& options) {
  return options.ttl.count() == 0 ? Status() : Status::invalid_argument("this call takes no ttl");
}

[[gnu::noinline]] Status chosen_get(api::DatabaseParts& parts, api::Bytes key, std::string* value,
                                    const Snapshot* snapshot) {
  return api::on_key<&Backend::get>(*ChosenReader(parts, snapshot), key, value);
}

}  // namespace

// --- Reads -----------------------------------------------------------------------------------

// A get waits for memory. The fewer instructions lie between two gets, the more their waits
// overlap.
Status Database::get(Text key, std::string* value, const ReadOptions& options) const {
  Backend* const backend = parts_->plain_reader();
  if (backend == nullptr || options.snapshot != nullptr || !is_storable_key(key)) [[unlikely]]
    return chosen_get(*parts_, key, value, options.snapshot);
  return backend->get(key, value);
}

Result<std::string> Database::get(Text key, const ReadOptions& options) const {
  std::string value;
  ASHLAR_TRY(get(key, &value, options));
  return value;
}

Result<PinnedValue> Database::get_pinned(Text key, const ReadOptions& options) const {
  return api::on_key<&Backend::get_pinned>(*ChosenReader(*parts_, options.snapshot), key,
                                           leases_.data());
}

Status Database::get_many(const Keys& keys, api::Values* values, const ReadOptions& options) const {
  return api::get_many(*ChosenReader(*parts_, options.snapshot), keys.views(), false, values);
}

Result<api::Values> Database::get_many(const Keys& keys, const ReadOptions& options) const {
  api::Values values;
  ASHLAR_TRY(get_many(keys, &values, options));
  return values;
}

Result<api::Values> get_each(const Database& database, const argument_internal::Keys& keys) {
  api::Values values;
  Backend& backend = DatabaseInternals::parts(database).reader();
  ASHLAR_TRY(api::get_many(backend, keys.views(), !DatabaseInternals::bound(database), &values));
  return values;
}

Result<bool> Database::exists(Text key, const ReadOptions& options) const {
  return api::on_key<&Backend::exists>(*ChosenReader(*parts_, options.snapshot), key);
}

Result<CollectionValue> Database::get_collection(Text key, const ReadOptions& options) const {
  return api::on_key<&Backend::get_collection>(*ChosenReader(*parts_, options.snapshot), key);
}

Result<api::TimeLeft> Database::ttl(Text key, const ReadOptions& options) const {
  return api::on_key<&Backend::ttl>(*ChosenReader(*parts_, options.snapshot), key);
}

Result<api::Deadline> Database::expires_at_ms(Text key, const ReadOptions& options) const {
  return api::on_key<&Backend::expires_at_ms>(*ChosenReader(*parts_, options.snapshot), key);
}

EntryRange Database::range(Text from, Text to, const RangeOptions& options) const {
  const api::RangeCall call{from, to, options.reverse, options.limit};
  return api::hand_out<EntryRange>(api::range(*ChosenReader(*parts_, options.snapshot), call),
                                   DatabaseInternals::lease(*this));
}

EntryRange Database::prefix(Text prefix, const RangeOptions& options) const {
  const api::RangeCall call{prefix, {}, options.reverse, options.limit};
  return api::hand_out<EntryRange>(api::prefix(*ChosenReader(*parts_, options.snapshot), call),
                                   DatabaseInternals::lease(*this));
}

KeyRange Database::keys(Text prefix, const RangeOptions& options) const {
  const api::RangeCall call{prefix, {}, options.reverse, options.limit, true};
  return api::hand_out<KeyRange>(api::prefix(*ChosenReader(*parts_, options.snapshot), call),
                                 DatabaseInternals::lease(*this));
}

Result<uint64_t> Database::count(Text prefix, const ReadOptions& options) const {
  return api::count(*ChosenReader(*parts_, options.snapshot), prefix);
}

Result<uint64_t> Database::count_range(Text from, Text to, const ReadOptions& options) const {
  return (*ChosenReader(*parts_, options.snapshot)).count_range(from, to);
}

// --- Writes ----------------------------------------------------------------------------------

Status Database::set(Text key, Text value, const WriteOptions& options) {
  return api::on_key<&Backend::set>(parts_->writer(options), key, value, options);
}

Status Database::del(Text key, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  return api::del(parts_->writer(options), key, options);
}

Status Database::write(const Batch& batch, const WriteOptions& options) {
  return parts_->writer(options).write(batch, options);
}

Status Database::del_range(Text from, Text to, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  return api::del_range(parts_->writer(options), from, to, options);
}

Result<int64_t> Database::increment(Text key, Integer delta, const WriteOptions& options) {
  return api::on_key<&Backend::increment>(parts_->writer(options), key, delta, options);
}

Result<bool> Database::compare_and_set(Text key, OptionalText expected, OptionalText desired,
                                       const WriteOptions& options) {
  return api::on_key<&Backend::compare_and_set>(parts_->writer(options), key, expected, desired,
                                                options);
}

Status Database::update(Text key, const Update& update, const WriteOptions& options) {
  return api::update(parts_->writer(options), key, update, options);
}

Status Database::persist(Text key, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  return api::on_key<&Backend::persist>(parts_->writer(options), key, options);
}

Status Database::expire(Text key, std::chrono::system_clock::time_point at,
                        const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  return api::on_key<&Backend::expire>(parts_->writer(options), key, api::milliseconds_of(at),
                                       options);
}

// --- Moments and care ------------------------------------------------------------------------

Snapshot Database::snapshot() const {
  Result<Snapshot> taken = parts_->backend().snapshot();
  if (!taken.ok()) {
    taken = DatabaseInternals::snapshot_on(std::make_shared<api::FailedBackend>(taken.status()),
                                           UINT64_MAX);
  }
  if (const auto& connected = DatabaseInternals::connected(*taken))
    connected->database = parts_->usage;
  return *std::move(taken);
}

Status Database::flush() {
  ASHLAR_TRY(parts_->check_writable());
  return parts_->backend().flush();
}

Status Database::sync() {
  ASHLAR_TRY(parts_->check_writable());
  return parts_->backend().sync();
}

Status Database::compact() {
  ASHLAR_TRY(parts_->check_writable());
  return parts_->backend().compact();
}

Status Database::wait_for_background() {
  return parts_->backend().wait_for_background();
}

Result<VerifyReport> Database::verify(const Progress& progress) const {
  return parts_->backend().verify(progress);
}

Status Database::checkpoint(Text destination) const {
  return parts_->backend().checkpoint(destination);
}

Result<BackupInfo> Database::backup(Text folder) const {
  return parts_->backend().backup(folder);
}

Statistics Database::statistics() const {
  Result<Statistics> read = parts_->backend().statistics();
  if (read.ok()) return *std::move(read);
  Statistics none;
  none.writable = false;
  none.state = read.status().to_string();
  return none;
}

Result<uint64_t> approximate_size(const Database& database, argument_internal::Text from,
                                  argument_internal::Text to) {
  return DatabaseInternals::backend(database).approximate_size(from, to);
}

}  // namespace ashlar
