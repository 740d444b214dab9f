// What Database and Transaction do alike before and after they call their backend.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "api/backend.h"
#include "api/database_parts.h"
#include "api/engine_backend.h"
#include "db/write/commit.h"
#include "query/call_check.h"
#include "txn/range_check.h"
#include "txn/range_handle.h"

namespace ashlar::api {

// Where a read of a Database goes. A snapshot that was asked for comes before a transaction.
class ChosenReader {
 public:
  ChosenReader(DatabaseParts& parts, const Snapshot* snapshot)
      : backend_(snapshot == nullptr ? parts.reader() : at(parts, *snapshot)) {}
  Backend& operator*() const { return backend_; }

 private:
  Backend& at(DatabaseParts& parts, const Snapshot& snapshot);

  std::variant<std::monostate, EngineBackend, FailedBackend> own_;
  Backend& backend_;
};

template <auto kCall, typename... Arguments>
auto on_key(Backend& backend, Bytes key, const Arguments&... arguments)
    -> std::invoke_result_t<decltype(kCall), Backend&, Bytes, const Arguments&...> {
  ASHLAR_TRY(check_key(key));
  return (backend.*kCall)(key, arguments...);
}

Status get_many(Backend& backend, const std::vector<Bytes>& keys, bool is_loose, Values* values);
Status update(Backend& backend, Bytes key, const Update& update, const WriteOptions& options);
Status del_range(Backend& backend, Bytes from, Bytes to, const WriteOptions& options);

// These refuse what finds nothing only because of its spelling; see txn/range_check.h.
Status del(Backend& backend, Bytes key, const WriteOptions& options);
Scan range(Backend& backend, const RangeCall& call);
// The prefix is in `from`.
Scan prefix(Backend& backend, RangeCall call);
Result<uint64_t> count(Backend& backend, Bytes prefix);

KeyProbe key_probe_of(Backend& backend);
// The probe of check_call(). It stops as `query` would, which may be null. Both must outlive it.
MatchProbe probe_of(Backend& backend, const QueryOptions* query);
// The groups or distinct values, in the order and the window that the options ask for.
Scan results_of(Backend& backend, const QueryCall& call);

// Gives the rows to the program, with a lease; see range_internal::Access::attach().
template <typename Range>
Range hand_out(Scan rows, std::shared_ptr<void> lease, uint64_t shape = 0) {
  Range range = rows.ok() ? Range(*std::move(rows)) : Range(std::move(rows).status());
  range_internal::Access::attach(&range, std::move(lease), shape);
  return range;
}

}  // namespace ashlar::api
