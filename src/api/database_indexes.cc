// The calls of Database on indexes.
#include <algorithm>
#include <thread>
#include <utility>

#include "api/checked_calls.h"
#include "ashlar/call_scope.h"
#include "ashlar/database.h"
#include "base/status_subcode.h"
#include "base/try.h"

namespace ashlar {
namespace {

constexpr std::chrono::milliseconds kIndexPollTime{20};

// Whether the holder or server has ended before it could finish a call on that index.
bool was_cut_short(api::DatabaseBackend& backend, std::string_view name, const Status& outcome) {
  if (outcome.subcode() == StatusSubcode::kReplyLost) return true;
  if (!outcome.is(StatusCode::kAborted) || CallScope::is_interrupted()) return false;
  // A server that stops aborts the wait for a build, and so does dropping the index.
  const auto all = backend.indexes();
  return all.ok() && std::ranges::count(*all, name, &IndexInfo::name) > 0;
}

// For a call that is safe to repeat: sends it again if the holder or server ends before it answers.
Status perform_repeatedly(api::DatabaseBackend& backend, std::string_view name, const auto& call) {
  constexpr int kMaximumAttempts = 10;  // the call may be what ends the other process
  Status outcome = call();
  for (int attempts = 1; attempts < kMaximumAttempts; ++attempts) {
    if (!was_cut_short(backend, name, outcome)) break;
    Status repeated = call();
    // These say that nothing was done, which is not known of the earlier attempt.
    if (repeated.is(StatusCode::kIoError) || repeated.is(StatusCode::kBusy)) break;
    outcome = std::move(repeated);
  }
  return outcome;
}

// Succeeds if there is an index of this name and definition, and otherwise returns `refusal`.
Status keep_index(Database& database, std::string_view name, const IndexOptions& wanted,
                  const Status& refusal) {
  for (;; std::this_thread::sleep_for(kIndexPollTime)) {
    ASHLAR_TRY_ASSIGN(const std::vector<IndexInfo> all, database.indexes());
    const auto found = std::ranges::find(all, name, &IndexInfo::name);
    const auto definition = [](const IndexOptions& of) {
      return std::tie(of.prefix, of.fields, of.unique, of.sparse, of.where, of.collation);
    };
    if (found == all.end() || definition(found->options) != definition(wanted)) return refusal;
    if (!wanted.wait || found->state == IndexState::kReady) return {};
    if (found->state == IndexState::kFailed) return database.rebuild_index(name);
    if (CallScope::is_interrupted()) return Status::aborted("the wait was interrupted");
  }
}

Status check_unbound(api::DatabaseParts& parts) {
  ASHLAR_TRY(parts.check_process());
  if (parts.threads().mine() == nullptr) return parts.check_writable();
  return Status::invalid_argument(
      "this call cannot be part of the transaction that is open already; make it in outside()");
}

}  // namespace

Status Database::create_index(std::string_view name, const IndexOptions& options) {
  ASHLAR_TRY(check_unbound(*parts_));
  ASHLAR_TRY_ASSIGN(const IndexOptions stored, api::stored_index_options(options));
  api::DatabaseBackend& backend = parts_->backend();
  ASHLAR_TRY(check_index_call(stored, api::probe_of(backend, nullptr)));
  const auto create = [&] { return backend.create_index(name, stored); };
  const Status created = options.exist_ok ? perform_repeatedly(backend, name, create) : create();
  const bool may_exist = options.exist_ok && created.is(StatusCode::kInvalidArgument);
  return may_exist ? keep_index(*this, name, stored, created) : created;
}

Status Database::drop_index(std::string_view name) {
  ASHLAR_TRY(check_unbound(*parts_));
  return parts_->backend().drop_index(name);
}

Status Database::rebuild_index(std::string_view name) {
  ASHLAR_TRY(check_unbound(*parts_));
  api::DatabaseBackend& backend = parts_->backend();
  return perform_repeatedly(backend, name, [&] { return backend.rebuild_index(name); });
}

Result<std::vector<IndexInfo>> Database::indexes() const {
  return parts_->backend().indexes();
}

}  // namespace ashlar
