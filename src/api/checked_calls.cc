#include "api/checked_calls.h"

#include "api/database_internals.h"
#include "base/key_prefix.h"
#include "query/result_window.h"

namespace ashlar::api {
namespace {

Status check_prefix(Backend& backend, Bytes prefix) {
  return has_wildcard(prefix) ? check_pattern(prefix, key_probe_of(backend)) : Status();
}

}  // namespace

Backend& ChosenReader::at(DatabaseParts& parts, const Snapshot& snapshot) {
  if (parts.engine != nullptr && !parts.engine->is_foreign(&snapshot))
    return own_.emplace<EngineBackend>(*parts.engine, *parts.indexes, &snapshot);
  const auto& connected = DatabaseInternals::connected(snapshot);
  if (connected != nullptr && connected->database == parts.usage) return *connected->reader;
  return own_.emplace<FailedBackend>(
      Status::invalid_argument("the snapshot is not one of " + parts.path));
}

Status get_many(Backend& backend, const std::vector<Bytes>& keys, bool is_loose, Values* values) {
  for (const Bytes key : keys) ASHLAR_TRY(check_key(key));
  return backend.get_many(keys, is_loose, values);
}

Status update(Backend& backend, Bytes key, const Update& update, const WriteOptions& options) {
  if (options.ttl.count() > 0 && !update.is_upsert()) {
    return Status::invalid_argument(
        "an update's ttl applies only to a key that an upsert creates; use expire for any other");
  }
  return on_key<&Backend::update>(backend, key, update, options);
}

Status del_range(Backend& backend, Bytes from, Bytes to, const WriteOptions& options) {
  Batch batch;
  batch.del_range(from, to);
  return backend.write(batch, options);
}

Status del(Backend& backend, Bytes key, const WriteOptions& options) {
  if (ends_with_wildcard(key)) [[unlikely]]
    ASHLAR_TRY(check_deleted_pattern(key, key_probe_of(backend)));
  return on_key<&Backend::del>(backend, key, options);
}

Scan range(Backend& backend, const RangeCall& call) {
  if (call.reverse && is_high_to_low(call.from, call.to)) [[unlikely]]
    ASHLAR_TRY(check_reverse_bounds(call.from, call.to, key_probe_of(backend)));
  return backend.range(call);
}

Scan prefix(Backend& backend, RangeCall call) {
  ASHLAR_TRY(check_prefix(backend, call.from));
  const std::string end = end_of_prefix(call.from);
  call.to = end;
  return backend.range(call);
}

Result<uint64_t> count(Backend& backend, Bytes prefix) {
  ASHLAR_TRY(check_prefix(backend, prefix));
  return backend.count_range(prefix, end_of_prefix(prefix));
}

KeyProbe key_probe_of(Backend& backend) {
  return [&backend](Bytes from, Bytes to) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const auto first, backend.range({.from = from, .to = to, .limit = 1}));
    ASHLAR_TRY(first->status());
    return first->valid();
  };
}

MatchProbe probe_of(Backend& backend, const QueryOptions* query) {
  return [&backend, query](Bytes prefix, Bytes filter, uint64_t limit) {
    QueryOptions options{.limit = limit};
    if (query != nullptr && query->progress)
      options.progress = [query](uint64_t /*looked_at*/) { return query->progress(0); };
    return backend.count_where({QueryCall::Kind::kCount, prefix, filter, &options});
  };
}

Scan results_of(Backend& backend, const QueryCall& call) {
  return range_internal::Access::release(window_of_results(
      call.grouping, call.operand, *call.options,
      [&](const Grouping* grouping, const QueryOptions& options) {
        return hand_out<JsonRange>(
            backend.query({call.kind, call.prefix, call.filter, &options, call.operand, grouping}),
            nullptr);
      }));
}

}  // namespace ashlar::api
