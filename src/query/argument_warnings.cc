#include "query/argument_warnings.h"

#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "document/json_text.h"
#include "document/utf8.h"
#include "filter/path_text.h"
#include "query/grouping.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumShownBytes = 100;
constexpr std::size_t kMaximumCheckedNameBytes = 1000;

constexpr std::string_view kControlCharacter = R"([\x00-\x1f\x7f]|\xc2[\x80-\x9f])";
constexpr std::string_view kCaseFolding = R"((?i)^(lower|upper) ?\(.*\)$| collate \w+$)";
// SQL's operators and common functions. A short argument is more likely a unit: length(cm).
constexpr std::string_view kExpression =
    R"((?i)^(count|sum|avg|min|max|abs|round|len|length|substr|substring|trim|concat|coalesce|)"
    R"(ifnull|cast|strftime|json_extract|rand|random)\((\*?|.{3,})\)( \w+)?$|)"
    R"(->|\|\|| as \w+$| nulls \w+$)";
// SQL is written in one case, so this is more likely a column's title: Length(inch).
constexpr std::string_view kTitleWithUnit = R"(^[A-Z][a-z]+\([^*()]+\)$)";
constexpr std::string_view kAnyCall = R"(^[\w.]+\(.*\)( \w+)?$)";
constexpr char kExpressionAdvice[] =
    "there are no expressions or aliases: store the value as a field of its own";
constexpr std::string_view kListOrSign = R"(,|^[-+\s].|\s$)";
constexpr std::string_view kDirection = R"((?i)(^|\s)(asc|desc)(ending)?$)";
// A JSON object, or a field and an operator. A prefix such as "year=2024/" ends with a separator.
constexpr std::string_view kFilterText =
    R"(^\s*(\{\s*"|(not |\()*[\w$.\[\]-]+(\s*[!<>=]| (not )?(in ?\(|between |)"
    R"(exists|is |contains |matches |starts with |i?like )))(.*[^:/=])?$)";

// The pattern is compiled on first use, and never freed: other threads may use it during exit.
template <const std::string_view& kPattern>
bool has_match(std::string_view text) {
  static const RE2& pattern = *new RE2(std::string(kPattern), RE2::Latin1);
  return RE2::PartialMatch({text.data(), text.size()}, pattern);
}

bool is_plain_byte(char byte) {
  return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
         (byte >= '0' && byte <= '9') || byte == '_' || byte == '.';
}

// The fields that a person means by a name such as "-age, name asc".
std::string spell_fields(std::string_view name, bool is_ordered, Dialect dialect) {
  const std::vector<IndexField> fields = read_field_list(name);
  std::string text;
  for (const auto& [path, has_desc] : fields) {
    const bool descends = is_ordered && (has_desc || path.starts_with('-'));
    const std::string bare = shown_text(path.substr(path.find_first_of("+-") == 0 ? 1 : 0));
    text += text.empty() ? "" : ", ";
    if (dialect == Dialect::kWords) {
      text += bare + (descends ? " desc" : "");
    } else if (dialect == Dialect::kSigned) {
      text += (descends ? "\"-" : "\"") + bare + '"';
    } else {
      text += descends ? "descending(\"" + bare + "\")" : '"' + bare + '"';
    }
  }
  if (dialect == Dialect::kWords) return "'" + text + "'";
  if (fields.size() == 1) return text;
  return dialect == Dialect::kSigned ? "[" + text + "]" : "{" + text + "}";
}

Warning misread_name(std::string_view name, const std::string& advice) {
  return {Warning::Kind::kArgument, "'" + shown_text(name) + "' is taken as the name of one field",
          advice + ". If a field has that name, write $['" + shown_text(name) + "']"};
}

// Cheaper than parsing: whether a name at any depth has a dot, a bracket or a dollar sign.
bool may_have_path_as_name(std::string_view json) {
  for (std::size_t end = json.find("\":", 1); end != json.npos; end = json.find("\":", end + 2)) {
    const std::size_t start = json.rfind('"', end - 1) + 1;
    if (json.substr(start, end - start).find_first_of(".[$") != json.npos) return true;
  }
  return false;
}

struct ArgumentCheck {
  void add(std::optional<Warning> warning) {
    if (warning) warnings.push_back(*std::move(warning));
  }
  void add(std::string problem, std::string advice) {
    warnings.push_back({Warning::Kind::kArgument, std::move(problem), std::move(advice)});
  }
  Evidence evidence(Doubt doubt, std::string_view text) const {
    return find_evidence ? find_evidence(doubt, text) : Evidence::kNone;
  }
  void add_unless_literal(std::optional<Warning> warning, Doubt doubt, std::string_view text) {
    if (warning && evidence(doubt, text) != Evidence::kLiteral) add(std::move(warning));
  }

  void check_name(std::string_view name, bool is_ordered = false) {
    std::optional<Warning> warning = check_field_name(name, is_ordered, dialect);
    if (warning) return add_unless_literal(std::move(warning), Doubt::kField, name);
    // Only the data can tell soundex(name) from Weight(kg).
    if (name.find('(') != name.npos && has_match<kAnyCall>(name) &&
        evidence(Doubt::kField, name) == Evidence::kMistake)
      add(misread_name(name, kExpressionAdvice));
  }

  void check_order(const std::vector<IndexField>& fields) {
    for (std::size_t at = 0; at < fields.size(); ++at) {
      const auto& [name, descends] = fields[at];
      if (at > 0 && name.size() <= 4 && has_match<kDirection>(name)) {
        const std::string meant = spell_fields(fields[at - 1].path + " " + name, true, dialect);
        add_unless_literal(misread_name(name, "write " + meant), Doubt::kField, name);
      } else if (name == "$key" && (descends || at + 1 < fields.size())) {
        add(misread_name(name,
                         "only ties come by key, and a reverse range has the last key first"));
      } else {
        check_name(name, true);
      }
    }
  }

  void check_update(std::string_view json, bool takes_operators) {
    const bool has_operators = json.substr(json.find('"') + 1).starts_with('$');
    if ((takes_operators && has_operators) || !may_have_path_as_name(json)) return;
    const JsonValue patch = parse_json(json).value_or(JsonValue());
    if (!patch.is_object()) return;
    for (const auto& [name, value] : patch.as_object()) {
      if (name.starts_with('$')) {
        if (!takes_operators)
          add("merge() stores '" + shown_text(name) + "' as a member", "operators() applies it");
      } else if (name.find_first_of(".[") != name.npos) {
        if (evidence(Doubt::kPatchMember, name) == Evidence::kLiteral) continue;
        const std::string shown = shown_text(name);
        std::string advice = "'" + shown + "' is taken as the name of one field: ";
        advice.append(R"(write {"$set": {")").append(shown);
        advice.append(R"(": ...}}. If a field has that name, set $[')").append(shown);
        add("a merge patch has no paths", advice + "'] there");
      }
    }
  }

  void check_query(const rpc::Call& call, const QueryOptions& options) {
    using enum rpc::Method;
    if (call.value.empty() && call.key.find_first_of(" <>={") != call.key.npos &&
        has_match<kFilterText>(call.key) &&
        evidence(Doubt::kPrefix, call.key) != Evidence::kLiteral) {
      add(Warning{Warning::Kind::kKeys,
                  to_json(JsonValue::string(shown_text(call.key))) + " is taken as a key prefix",
                  "if it is a filter, pass it after the prefix (in Python as where=...); if not, "
                  "pass {} as the filter"});
    }
    add_unless_literal(check_wildcard(call.key), Doubt::kPrefix, call.key);
    check_order(options.sort);
    for (const std::string& name : options.fields) check_name(name);
    for (const std::string& name : options.without) check_name(name);
    const bool updates = call.method == kUpdateWhere || call.method == kUpdateOne;
    if (updates) check_update(call.operand, true);
    if (call.method == kDistinct) check_name(call.operand);
    const bool groups = call.method == kDistinct || call.method == kGroup;
    if (groups && (options.limit != UINT64_MAX || options.skip != 0 || !options.sort.empty())) {
      add("limit and skip choose the documents that are grouped, not the results, and sort is "
          "ignored",
          "leave them out, and sort or cut the results");
    }
    const bool has_filter = !call.value.empty() && call.value != "{}";
    if (options.sort.empty() && !options.collation.empty() && has_filter)
      add("a collation applies only to the sort", "to ignore case in a filter, use $ieq");
    if (options.upsert ? !updates : !options.upsert_key.empty())
      add("upsert or its key is ignored", "it needs an update with upsert switched on");
  }

  void check_grouping(const Grouping& grouping) {
    for (const std::string& name : grouping.by) check_name(without_each(name));
    for (const Aggregate& value : grouping.values) check_name(value.field);
  }

  void check_changes(const Update& update, std::chrono::milliseconds ttl) {
    using enum Update::Kind;
    for (const Update::Change& change : update.changes()) {
      if (change.kind == kOperators || change.kind == kMerge)
        check_update(change.json, change.kind == kOperators);
    }
    if (ttl.count() > 0 && !update.is_upsert())
      add("an update's ttl applies only to a key that an upsert creates",
          "use expire for any other");
  }

  const Dialect dialect;
  const FindEvidence& find_evidence;
  std::vector<Warning> warnings{};
};

}  // namespace

std::string shown_text(std::string_view text) {
  const std::string_view start = text.substr(0, kMaximumShownBytes);
  const bool is_plain = is_utf8(start) && !has_match<kControlCharacter>(start);
  return (is_plain ? std::string(start) : printable(start)) + (start == text ? "" : "…");
}

// A field may well have a name such as "Price (USD)".
std::optional<Warning> check_field_name(std::string_view name, bool is_ordered, Dialect dialect) {
  if (name == "$key" && !is_ordered)
    return misread_name(name, "the key comes with each result, and only filters take $key");
  if (std::ranges::all_of(name, is_plain_byte) || name.starts_with('$') ||
      name.size() > kMaximumCheckedNameBytes)
    return std::nullopt;
  std::string advice;
  if (has_match<kCaseFolding>(name)) {
    advice = R"(to ignore case, give the field alone, with the collation "nocase")";
  } else if (has_match<kExpression>(name) && !has_match<kTitleWithUnit>(name)) {
    advice = kExpressionAdvice;
  } else if (name.ends_with(':')) {
    advice = "it looks like a key prefix: check the order of the arguments";
  } else if (!is_ordered && name.starts_with('-')) {
    advice = "to leave a field out, name it in 'without'";
  } else if (has_match<kListOrSign>(name) || (is_ordered && has_match<kDirection>(name))) {
    advice = "write " + spell_fields(name, is_ordered, dialect);
  }
  return advice.empty() ? std::nullopt : std::optional(misread_name(name, advice));
}

std::vector<Warning> check_arguments(const rpc::Call& call, Dialect dialect,
                                     const FindEvidence& find_evidence) {
  ArgumentCheck check{dialect, find_evidence};
  if (call.query != nullptr) check.check_query(call, *call.query);
  if (call.grouping != nullptr) check.check_grouping(*call.grouping);
  if (call.update != nullptr) check.check_changes(*call.update, call.write.ttl);
  if (call.index != nullptr) {
    const std::string& prefix = call.index->prefix;
    check.add_unless_literal(check_wildcard(prefix), Doubt::kPrefix, prefix);
    check.check_order(call.index->fields);
  }
  return std::move(check.warnings);
}

}  // namespace ashlar
