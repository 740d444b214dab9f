// The calls of Database on indexes.
#include <algorithm>
#include <thread>
#include <utility>

#include "api/database_parts.h"
#include "api/match_probe.h"
#include "ashlar/call_scope.h"
#include "ashlar/database.h"
#include "base/status_subcode.h"
#include "base/try.h"
#include "filter/collation.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"

namespace ashlar {
namespace {

using rpc::Method;

constexpr std::chrono::milliseconds kIndexPollTime{20};

// Whether the holder or server has ended before it could finish a call on that index.
bool was_cut_short(rpc::Delegate& delegate, std::string_view name, const Status& outcome) {
  if (outcome.subcode() == StatusSubcode::kReplyLost) return true;
  if (!outcome.is(StatusCode::kAborted) || CallScope::is_interrupted()) return false;
  // A server that stops aborts the wait for a build, and so does dropping the index.
  const auto all = delegate.ask<std::vector<IndexInfo>>({.method = Method::kIndexes});
  return all.ok() && std::ranges::count(*all, name, &IndexInfo::name) > 0;
}

// For a call that is safe to repeat: sends it again if the holder or server ends before it answers.
Status perform_repeatedly(rpc::Delegate& delegate, const rpc::Call& call) {
  constexpr int kMaximumAttempts = 10;  // the call may be what ends the other process
  Status outcome = delegate.perform(call);
  for (int attempts = 1; attempts < kMaximumAttempts; ++attempts) {
    if (!was_cut_short(delegate, call.key, outcome)) break;
    Status repeated = delegate.perform(call);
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

}  // namespace

Status Database::create_index(std::string_view name, const IndexOptions& options) {
  ASHLAR_TRY(require_unbound());
  // Here, because the limits do not apply to stored indexes. The catalogue reports other errors.
  Status limits = parse_limited_filter(options.where).status();
  if (limits.is(StatusCode::kTooLarge)) return limits;
  if (engine_ != nullptr && !options.collation.empty()) ASHLAR_TRY(require_icu("a collation"));
  // A stored definition names its collation by the locale.
  IndexOptions stored = options;
  stored.collation = locale_of_collation(options.collation);
  stored.exist_ok = false;
  ASHLAR_TRY_ASSIGN(stored.fields, read_signs(options.fields));
  const rpc::Call call{.method = Method::kCreateIndex, .key = name, .index = &stored};
  const InnerCalls inner;
  if (inner.is_outermost()) ASHLAR_TRY(check_call(call, probe_of(*this, nullptr)));
  const Status created = engine_ != nullptr ? parts_->indexes->create(name, stored)
                         : options.exist_ok ? perform_repeatedly(*parts_->delegate, call)
                                            : parts_->delegate->perform(call);
  const bool may_exist = options.exist_ok && created.is(StatusCode::kInvalidArgument);
  return may_exist ? keep_index(*this, name, stored, created) : created;
}

Status Database::drop_index(std::string_view name) {
  ASHLAR_TRY(require_unbound());
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kDropIndex, .key = name});
  }
  return parts_->indexes->drop(name);
}

Status Database::rebuild_index(std::string_view name) {
  ASHLAR_TRY(require_unbound());
  if (engine_ == nullptr) {
    return perform_repeatedly(*parts_->delegate, {.method = Method::kRebuildIndex, .key = name});
  }
  return parts_->indexes->rebuild(name);
}

Result<std::vector<IndexInfo>> Database::indexes() const {
  if (engine_ == nullptr) {
    return parts_->delegate->ask<std::vector<IndexInfo>>({.method = Method::kIndexes});
  }
  return parts_->indexes->list();
}

}  // namespace ashlar
