#include "api/usage_check.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "api/usage_warning.h"
#include "document/json_text.h"
#include "query/argument_warnings.h"
#include "query/resume_token.h"
#include "query/suspicions.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumKnown = 10'000;
// Each check parses the filter again, so after the first ones only a few results are checked.
constexpr uint32_t kCheckedResultsPerShape = 16;
constexpr uint32_t kResultsPerLaterCheck = 1024;

// Whether the update, or one of its operators, names the field.
bool changes_field(const JsonValue& update, std::string_view name) {
  if (!update.is_object()) return false;
  return std::ranges::any_of(update.as_object(), [&](const auto& member) {
    const auto& [own, value] = member;
    if (own == "$sequence" && value.is_array())
      return std::ranges::any_of(value.as_array(),
                                 [&](const auto& step) { return changes_field(step, name); });
    return own == name || (own.starts_with('$') && changes_field(value, name));
  });
}

}  // namespace

// Neither function waits: in a forked child the lock may belong to a thread that is gone.
bool UsageCheck::is_known(const std::string& subject) {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return !lock || known_.size() == kMaximumKnown || known_.contains(subject);
}

bool UsageCheck::remember(std::string subject) {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock && known_.size() < kMaximumKnown && known_.insert(std::move(subject)).second;
}

void UsageCheck::warn(Warning warning) {
  if (WarningScope* const scope = WarningScope::current()) {
    if (std::ranges::count(scope->warnings(), warning.problem, &Warning::problem) == 0)
      scope->warnings().push_back(std::move(warning));
  } else if (remember(warning.problem)) {
    warn_of_usage(logger_, warning.text().c_str());
  }
}

std::optional<Snapshot> UsageCheck::leave_bound_transaction() const {
  if (DatabaseInternals::bound(*database_) == nullptr) return std::nullopt;
  return database_->snapshot();
}

bool UsageCheck::is_stored(std::string_view key) {
  const InnerCalls inner;
  const std::optional<Snapshot> outside = leave_bound_transaction();
  return database_->exists(key, {.snapshot = outside ? &*outside : nullptr}).value_or(true);
}

void UsageCheck::check_call(const rpc::Call& call) {
  const WarningScope* const scope = WarningScope::current();
  for (Warning& warning :
       check_arguments(call, scope != nullptr ? scope->dialect() : Dialect::kCpp))
    warn(std::move(warning));
}

// Other failures are left to the change itself.
Status UsageCheck::check_exclusions(const rpc::Call& call, const CountMatches& count) {
  ASHLAR_TRY_ASSIGN(const auto names, excluding_key_fields(call.key, call.value));
  for (const std::string& name : names) {
    const std::string quoted = '"' + name + '"';
    const bool fills_it_in = changes_field(parse_json(call.operand).value_or(JsonValue()), name);
    if (fills_it_in || count("{" + quoted + R"(: {"$exists": true}})").value_or(1) > 0 ||
        count(call.value).value_or(0) == 0)
      continue;
    return Status::invalid_argument(
        "no document has a field '" + name +
        "', so that condition would spare none; to test the key, write $key");
  }
  return {};
}

void UsageCheck::check_result(const rpc::Call& call, bool is_empty) {
  if (database_ == nullptr) return;
  std::vector<Suspicion> suspicions = suspicions_of_names(call.key, *call.query);
  if (suspicions.empty() && (call.value.empty() || (!is_empty && !may_match_wrongly(call.value))))
    return;
  const uint64_t shape = shape_of_query(family_of(call.key), call.value, *call.query);
  const uint32_t number = doubtful_results_.at(shape % doubtful_results_.size())++;
  if (number >= kCheckedResultsPerShape && number % kResultsPerLaterCheck != 0) return;
  std::ranges::move(suspicions_of(call.key, call.value), std::back_inserter(suspicions));
  std::erase_if(suspicions, [this](const Suspicion& each) { return is_known(each.subject); });
  if (suspicions.empty()) return;
  const std::optional<Snapshot> outside = leave_bound_transaction();
  const EntryRange entries = database_->prefix(
      call.key, {.limit = kSampledValues, .snapshot = outside ? &*outside : nullptr});
  std::vector<JsonValue> documents;
  std::size_t bytes = 0;
  for (const Entry& entry : entries) {
    bytes += entry.value.size();
    if (bytes > kSampledBytes) break;
    if (auto document = parse_json(entry.value); document.ok())
      documents.push_back(*std::move(document));
  }
  static_cast<void>(entries.status().ok());  // the user may not be allowed to list them
  for (Suspicion& suspicion : suspicions) {
    const Suspicion::Verdict verdict = suspicion.judge(documents);
    if (verdict == Suspicion::Verdict::kHarmless) remember(std::move(suspicion.subject));
    if (verdict == Suspicion::Verdict::kMistake) warn(std::move(suspicion.warning));
  }
}

}  // namespace ashlar
