#include "query/call_check.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/status_subcode.h"
#include "base/try.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "query/grouping.h"
#include "query/misread_names.h"
#include "query/negations.h"
#include "txn/range_check.h"

namespace ashlar {
namespace {

Status refuse(const std::string& message) {
  return Status::invalid_argument(message);
}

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

// Null if the name is no path.
FilterNodePtr having_field(std::string_view name) {
  const Result<SingularPath> path = parse_field(name);
  return path.ok() ? make_exists(*path) : nullptr;
}

class Check {
 public:
  // `index` is null for a query.
  Check(const QueryCall& call, const IndexOptions* index, const MatchProbe& probe)
      : call_(call), index_(index), prefix_(call.prefix), probe_(probe) {}

  Status of_index() const {
    ASHLAR_TRY(check_prefix());
    const std::vector<IndexField>& fields = index_->fields;
    for (const IndexField& field : fields) {
      if (field.path == "-$key" ||
          (field.path == "$key" && (field.descending || &field != &fields.back())))
        return refuse("an index has no field $key; its equal entries come by ascending key");
    }
    return check_order(fields);
  }

  Status of_query() const {
    const QueryOptions& options = *call_.options;
    ASHLAR_TRY(check_options(options));
    if (!options.after.empty()) return {};  // the first page has passed
    ASHLAR_TRY(check_prefix());
    if (!call_.has_groups()) ASHLAR_TRY(check_order(options.sort));  // theirs names their members
    for (const std::string& name : options.fields) ASHLAR_TRY(check_name(name));
    for (const std::string& name : options.without) ASHLAR_TRY(check_name(name));
    if (call_.kind == QueryCall::Kind::kDistinct) ASHLAR_TRY(check_name(call_.operand));
    if (const Grouping* const grouping = call_.grouping) {
      for (const std::string& name : grouping->by) ASHLAR_TRY(check_name(without_each(name)));
      for (const Aggregate& value : grouping->values) ASHLAR_TRY(check_name(value.field));
    }
    return call_.writes() ? check_negations() : Status();
  }

 private:
  Result<bool> finds(std::string_view prefix, std::string_view filter) const {
    ASHLAR_TRY_ASSIGN(const uint64_t found, probe_(prefix, filter, 1));
    return found > 0;
  }
  Result<bool> finds(const FilterNodePtr& filter) const {
    return finds(prefix_, Filter(filter).to_json());
  }

  Status check_options(const QueryOptions& options) const {
    const bool writes = call_.writes();
    if (writes && call_.filter.text().find_first_not_of(" \t\r\n") == std::string_view::npos)
      return refuse(
          "the filter of an update or deletion is missing; to match all documents, give \"{}\"");
    if (options.sort.empty() && !options.collation.empty())
      return refuse("a collation applies only to a sort; to ignore case in a filter, use $ieq");
    if (options.upsert && (!writes || call_.kind == QueryCall::Kind::kDelete))
      return refuse("only an update takes upsert");
    if (!options.upsert && !options.upsert_key.empty())
      return refuse("the key of an upsert needs upsert to be switched on");
    if ((writes || call_.has_groups()) && (!options.fields.is_all() || !options.without.empty()))
      return refuse("an update, deletion or grouping takes neither 'fields' nor 'without'");
    if (call_.has_groups() && !options.after.empty())
      return refuse("a grouping takes no resume token; use skip and limit");
    return {};
  }

  // An index is often made before its documents, so it needs the odd spelling in the data. For a
  // query it is enough that the other reading would find nothing either.
  Status check_prefix() const {
    Status refusal;
    std::string_view meant;
    if (const std::optional<std::string_view> stem = stem_of_pattern(prefix_)) {
      refusal = refuse_pattern(*stem);
      meant = *stem;
    } else if (index_ == nullptr && call_.filter.is_empty() && looks_like_filter(prefix_)) {
      // Keys such as tenant=7 have such prefixes, also for a tenant without documents.
      if (const std::size_t sign = prefix_.find('='); sign != std::string_view::npos) {
        ASHLAR_TRY_ASSIGN(const bool is_usual, finds(prefix_.substr(0, sign + 1), "{}"));
        if (is_usual) return {};
      }
      refusal = Status(StatusCode::kInvalidArgument, StatusSubcode::kMisreadPrefix,
                       "'" + shown_text(prefix_) +
                           "' is taken as a key prefix; a filter follows the prefix (in Python as "
                           "where=...). If it is a prefix, pass {} as the filter");
    } else {
      return {};
    }
    ASHLAR_TRY_ASSIGN(const bool is_literal, finds(prefix_, "{}"));
    if (is_literal) return {};
    ASHLAR_TRY_ASSIGN(const bool differs, index_ != nullptr ? true : finds(meant, "{}"));
    return differs ? refusal : Status();
  }

  Status check_order(const std::vector<IndexField>& fields) const {
    for (std::size_t at = 0; at < fields.size(); ++at) {
      const std::string_view previous = at > 0 ? std::string_view(fields[at - 1].path) : "";
      ASHLAR_TRY(check_misreading(misread_order(fields[at].path, previous)));
    }
    return {};
  }

  Status check_name(std::string_view name) const {
    if (name == "$key")
      return refuse("the key comes with each result; only filters and sorts take $key");
    return check_misreading(misread_name(name));
  }

  Status check_misreading(const std::optional<Misreading>& misreading) const {
    if (!misreading) return {};
    const FilterNodePtr literal = having_field(misreading->name);
    if (literal == nullptr) return {};
    std::vector<FilterNodePtr> parts;
    for (const std::string& part : misreading->parts) parts.push_back(having_field(part));
    if (std::ranges::contains(parts, nullptr)) return {};
    ASHLAR_TRY_ASSIGN(const bool is_literal, finds(literal));
    if (is_literal) return {};
    const bool is_certain = index_ != nullptr && parts.empty();
    ASHLAR_TRY_ASSIGN(const bool is_mistake, is_certain ? true : finds(make_and(std::move(parts))));
    if (!is_mistake) return {};
    const std::string shown = shown_text(misreading->name);
    return refuse("no document has a field '" + shown + "'; " + misreading->advice +
                  ". For a field of that name, write $['" + shown + "']");
  }

  Status check_negations() const {
    ASHLAR_TRY_ASSIGN(const Negations negations, negations_of(prefix_, call_.filter));
    for (const Negation& each : negations.fields)
      ASHLAR_TRY(check_negation(negations.filter, each));
    return {};
  }

  // Only a mistake makes the probes read much more than the write would. So a write with a limit
  // passes as soon as it has that many sound matches.
  Status check_negation(const FilterNodePtr& filter, const Negation& negation) const {
    const bool has_limit = call_.options->limit != UINT64_MAX;
    const uint64_t enough = has_limit ? call_.options->limit : 1;
    const std::string name = to_dotted_path(negation.path);
    const bool may_mean_key = negation.is_key_name &&
                              !changes_field(parse_json(call_.operand).value_or(JsonValue()), name);
    const FilterNodePtr exists = make_exists(negation.path);
    const FilterNodePtr doubtful =
        may_mean_key ? make_or({negation.other_type, make_not(exists)}) : negation.other_type;
    const FilterNodePtr sound = has_limit ? make_not(doubtful) : negation.same_type;
    // The filter may be too large to add to. Other errors recur in the later probes.
    if (probe_(prefix_, Filter(make_and({filter, sound})).to_json(), enough).value_or(0) >=
            enough ||
        !finds(make_and({filter, doubtful})).value_or(true))
      return {};
    ASHLAR_TRY_ASSIGN(const bool is_comparable, finds(negation.same_type));
    if (is_comparable) return {};
    ASHLAR_TRY_ASSIGN(const bool has_other_type, finds(negation.other_type));
    if (has_other_type) {
      return refuse("no document has " + negation.types + " in '" + shown_text(name) +
                    "', so that negation would spare none; " + negation.advice);
    }
    ASHLAR_TRY_ASSIGN(const bool has_field, finds(exists));
    if (has_field || !may_mean_key) return {};
    return refuse("no document has a field '" + name +
                  "', so that condition would spare none; to test the key, write $key");
  }

  const QueryCall& call_;
  const IndexOptions* const index_;
  const std::string_view prefix_;
  const MatchProbe& probe_;
};

}  // namespace

Status check_call(const QueryCall& call, const MatchProbe& probe) {
  return Check(call, nullptr, probe).of_query();
}

Status check_index_call(const IndexOptions& index, const MatchProbe& probe) {
  return Check({.prefix = index.prefix}, &index, probe).of_index();
}

}  // namespace ashlar
