#include "api/usage_check.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "api/usage_warning.h"
#include "ashlar/write_hold.h"
#include "base/key_prefix.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "query/resume_token.h"
#include "query/suspicions.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumKnown = 10'000;
// Each check parses the filter again, so after the first ones only a few results are checked.
constexpr uint32_t kCheckedResultsPerShape = 16;
constexpr uint32_t kResultsPerLaterCheck = 1024;
// A search can read all documents, so a mistake that is repeated is later judged by the sample.
constexpr int kSearchesPerSubject = 4;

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

// Whether the documents have names with dots, as a map of hosts does, and nothing at the start of
// the path that `name` would be.
bool is_literal_member(const std::vector<JsonValue>& documents, std::string_view name) {
  const std::string_view start = name.substr(0, name.find_first_of(".["));
  bool has_dotted_name = false;
  for (const JsonValue& document : documents) {
    if (!document.is_object()) continue;
    for (const auto& [own, value] : document.as_object()) {
      if (own == start && (value.is_object() || value.is_array())) return false;
      has_dotted_name = has_dotted_name || own.find_first_of(".[") != own.npos;
    }
  }
  return has_dotted_name;
}

std::vector<std::string> ordering_fields(const rpc::Call& call) {
  std::vector<std::string> fields;
  fields.reserve(call.query->sort.size());
  for (const SortField& field : call.query->sort) fields.push_back(field.path);
  if (call.grouping == nullptr) return fields;
  for (const Aggregate& value : call.grouping->values) {
    if (value.kind == Aggregate::Kind::kMinimum || value.kind == Aggregate::Kind::kMaximum)
      fields.push_back(value.field);
  }
  return fields;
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

bool UsageCheck::is_stored(std::string_view key) {
  const std::optional<Snapshot> outside = leave_bound_transaction(*database_);
  return database_->exists(key, {.snapshot = outside ? &*outside : nullptr}).value_or(true);
}

bool UsageCheck::has_key_in(std::string_view from, std::string_view to) const {
  const InnerCalls inner;
  const std::optional<Snapshot> outside = leave_bound_transaction(*database_);
  const EntryRange first =
      database_->range(from, to, {.limit = 1, .snapshot = outside ? &*outside : nullptr});
  return first.status().ok() && first.begin() != first.end();
}

void UsageCheck::check_swapped_bounds(std::string_view lower, std::string_view upper) {
  const InnerCalls inner;
  if (!inner.is_outermost() || !has_key_in(lower, upper)) return;
  warn({Warning::Kind::kKeys, "a reverse range is empty, since its start sorts after its end",
        "give the lower bound first, also in reverse"});
}

// The answer is kept, so a key that has been deleted can be deleted again.
bool UsageCheck::is_literal_prefix(std::string_view prefix) {
  if (is_known(std::string(prefix))) return true;
  const bool is_literal = has_key_in(prefix, end_of_prefix(prefix));
  if (is_literal) remember(std::string(prefix));
  return is_literal;
}

void UsageCheck::note_literal(std::string_view key) {
  if (check_wildcard(key)) remember(std::string(key));
}

void UsageCheck::check_pattern(std::string_view prefix) {
  if (database_ == nullptr) return;
  const InnerCalls inner;
  std::optional<Warning> warning = inner.is_outermost() ? check_wildcard(prefix) : std::nullopt;
  const std::string_view stem = prefix.substr(0, prefix.size() - 1);
  if (warning && !is_literal_prefix(prefix) && has_key_in(stem, end_of_prefix(stem)))
    warn(*std::move(warning));
}

bool UsageCheck::may_be_excused(const StoredSample& sample, const std::string& subject,
                                const FilterNodePtr& excuse) {
  if (sample.is_whole() || same_filter(*excuse, *make_not(make_true()))) return false;
  for (int search = 0; search < kSearchesPerSubject; ++search) {
    std::string failed_search = subject + '\0' + std::to_string(search);
    if (is_known(failed_search)) continue;
    if (sample.may_hold(excuse)) return true;
    remember(std::move(failed_search));
    return false;
  }
  return is_known(subject);  // true if another thread has the lock
}

Evidence UsageCheck::find_field(StoredSample& sample, std::string_view name) {
  const Result<SingularPath> path = parse_field(name);
  if (!path.ok()) return Evidence::kNone;
  const std::string subject = std::string(family_of(sample.prefix())) + path->to_string() + "name";
  if (is_known(subject)) return Evidence::kLiteral;
  const FilterNodePtr exists = make_exists(*path);
  const auto has_field = [&](const JsonValue& document) { return matches(*exists, document); };
  if (std::ranges::none_of(sample.documents(), has_field) &&
      !may_be_excused(sample, subject, exists))
    return sample.documents().empty() ? Evidence::kNone : Evidence::kMistake;
  remember(subject);
  return Evidence::kLiteral;
}

void UsageCheck::check_call(const rpc::Call& call) {
  if (database_ == nullptr) return;
  StoredSample sample(*database_, call);
  const auto find_evidence = [this, &sample](Doubt doubt, std::string_view text) {
    if (doubt == Doubt::kField) return find_field(sample, text);
    const bool is_literal = doubt == Doubt::kPrefix ? is_literal_prefix(text)
                                                    : is_literal_member(sample.documents(), text);
    return is_literal ? Evidence::kLiteral : Evidence::kNone;
  };
  const WarningScope* const scope = WarningScope::current();
  const Dialect dialect = scope != nullptr ? scope->dialect() : Dialect::kCpp;
  for (Warning& warning : check_arguments(call, dialect, find_evidence)) warn(std::move(warning));
}

Status UsageCheck::check_write(const rpc::Call& call) {
  check_call(call);
  return WriteHold::check();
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

void UsageCheck::check_result(const rpc::Call& call, bool is_empty, bool may_have_times) {
  if (database_ == nullptr) return;
  std::vector<Suspicion> suspicions = suspicions_of_names(call.key, *call.query);
  const std::vector<std::string> ordered =
      may_have_times ? ordering_fields(call) : std::vector<std::string>();
  const bool doubts_filter = !call.value.empty() && (is_empty || may_match_wrongly(call.value));
  if (suspicions.empty() && ordered.empty() && !doubts_filter) return;
  const uint64_t shape = shape_of_query(family_of(call.key), call.value, *call.query);
  // Results with rows count apart: a poller's empty ones must not use up their checks.
  const uint32_t number =
      doubtful_results_.at((shape + (is_empty ? 1 : 0)) % doubtful_results_.size())++;
  if (number >= kCheckedResultsPerShape && !std::has_single_bit(number) &&
      number % kResultsPerLaterCheck != 0)
    return;
  if (doubts_filter)
    std::ranges::move(suspicions_of(call.key, call.value), std::back_inserter(suspicions));
  std::ranges::move(suspicions_of_order(call.key, call.value, ordered),
                    std::back_inserter(suspicions));
  StoredSample sample(*database_, call);
  for (Suspicion& suspicion : suspicions) {
    if (is_known(suspicion.subject)) continue;
    // A right sort by time never proves harmless, so its later checks must be cheap.
    if (suspicion.sorted_times && number > 0 && !sample.may_mix_time_forms()) continue;
    const Suspicion::Verdict verdict = suspicion.judge(sample.documents());
    if (verdict == Suspicion::Verdict::kHarmlessSoFar) continue;
    const FilterNodePtr& excuse = suspicion.excuse;
    if (verdict == Suspicion::Verdict::kHarmless ||
        (excuse->op == FilterOperator::kExists && sample.has_index_on(excuse->path)) ||
        may_be_excused(sample, suspicion.subject, excuse)) {
      remember(std::move(suspicion.subject));
    } else {
      warn(std::move(suspicion.warning));
    }
  }
}

}  // namespace ashlar
