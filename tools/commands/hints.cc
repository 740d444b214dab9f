#include "tools/commands/hints.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "document/json_text.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "tools/import/aof_files.h"
#include "tools/io/backslashes.h"
#include "tools/io/json_text.h"
#include "tools/io/words.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_scanner.h"

namespace ashlar::tools {

namespace {

// A hint is not worth a second full scan.
constexpr uint64_t kDocumentsPerProbe = 2000;
constexpr std::size_t kMaximumProbes = 8;

bool has_key_with(Session& session, std::string_view prefix) {
  const Snapshot now = session.db().snapshot();
  return session.db().keys(prefix, {.limit = 1, .snapshot = &now}).begin() != std::default_sentinel;
}

bool is_filter(std::string_view text) {
  const auto filter = Filter::parse(text);
  return filter.ok() && !text.empty();
}

// Whether `text` would be a query's filter and clauses if `where` stood before it.
bool lacks_only_where(std::string_view command, std::string_view text) {
  const std::string head = command == "distinct" ? "\"\" field where " : "\"\" where ";
  const auto query = parse_query(command, head + std::string(text));
  return query.ok() && is_filter(query->filter);
}

std::string where_hint(std::string_view command, std::string_view head, std::string_view filter) {
  return fmt::format(
      "the first argument is a key prefix, and a filter follows 'where': {} {}{}where {}", command,
      excerpt(head), head.empty() ? "" : " ", excerpt(filter));
}

// What a command needs before `where`.
std::string_view required_head(std::string_view command) {
  if (command == "distinct") return "PREFIX FIELD";
  return command == "update" || command == "delete" ? "PREFIX" : "";
}

// Where `text` stops being literal, if it is a glob, a LIKE pattern or a regular expression.
std::size_t first_wildcard(std::string_view text) {
  const std::size_t at = text.find_first_of("*?%[");
  return at != text.npos && at > 0 && text.substr(at - 1, 2) == ".*" ? at - 1 : at;
}

std::string wildcard_hint(std::string_view command, std::string_view pattern) {
  const bool is_anchored = pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  const std::size_t at = std::min(first_wildcard(pattern), pattern.size());
  if (at == pattern.size() && !is_anchored) return {};
  const std::string_view wildcards = pattern.substr(at);
  const bool is_prefix =
      wildcards.empty() || wildcards == "*" || wildcards == "%" || wildcards == ".*";
  return fmt::format("keys and prefixes are literal, without wildcards; {}: {} {}",
                     is_prefix ? "use the prefix alone" : "the nearest is", command,
                     excerpt(quote_word(pattern.substr(0, at))));
}

// Returns whether it gave a hint.
bool hint_for_prefix(Session& session, std::string_view command, std::string_view prefix) {
  std::string hint;
  const std::size_t sign = prefix.find_first_of("=<>");
  if (is_filter(prefix) || (sign != prefix.npos && sign > 0 && sign + 1 < prefix.size())) {
    const bool is_query = !clause_words(command).empty();
    hint = where_hint(is_query ? command : "find", required_head(command), prefix);
  } else {
    hint = wildcard_hint(command, prefix);
  }
  if (hint.empty() || has_key_with(session, prefix)) return false;
  session.hint(hint);
  return true;
}

// A filter that finds a document if a condition was probably meant otherwise, and what to say then.
struct Probe {
  FilterNodePtr filter;
  std::string hint;
};

std::string as_literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char character : text) {
    if (std::string_view("\\/.^$|?*+()[]{}").find(character) != text.npos) pattern += '\\';
    pattern += character;
  }
  return pattern;
}

void add_contains_probe(const FilterNode& node, std::vector<Probe>* probes) {
  const JsonValue::Array& wanted = node.operand.as_array();
  if (wanted.empty() || !wanted.front().is_string()) return;
  probes->push_back(
      {make_and({make_type(node.path, ValueType::kString),
                 make_not(make_type(node.path, ValueType::kArray))}),
       fmt::format("'contains' looks for an element of an array, and {0} is a string; to search "
                   "within it: {0} matches /{1}/",
                   excerpt(to_dotted_path(node.path)),
                   excerpt(as_literal_pattern(wanted.front().as_text())))});
}

// age = "30" where ages are numbers, and zip = 10115 where they are strings.
void add_quotes_probe(const FilterNode& node, std::vector<Probe>* probes) {
  const bool is_quoted = node.operand.is_string();
  if (!is_quoted && !node.operand.is_number()) return;
  const std::string other = is_quoted ? node.operand.as_text() : json_string(to_json(node.operand));
  auto operand = parse_json(other);
  if (!operand.ok() || (is_quoted && !operand->is_number())) return;
  const ValueType typed = is_quoted ? ValueType::kString : ValueType::kNumber;
  probes->push_back({make_and({make_comparison(node.op, node.path, std::move(operand).value()),
                               make_not(make_type(node.path, typed))}),
                     fmt::format("{} is a {}, and strings and numbers never compare; write {}",
                                 excerpt(to_dotted_path(node.path)),
                                 is_quoted ? "number" : "string", excerpt(other))});
}

// Recursion is bounded by kMaximumFilterDepth.
void add_probes(const FilterNode& node, std::vector<Probe>* probes) {
  if (probes->size() >= kMaximumProbes || node.op == FilterOperator::kNot) return;
  if (node.op == FilterOperator::kAll) add_contains_probe(node, probes);
  if (node.op == FilterOperator::kEqual) add_quotes_probe(node, probes);
  const std::size_t first = probes->size();
  for (const FilterNodePtr& child : node.children) add_probes(*child, probes);
  if (node.op != FilterOperator::kAnyElement) return;
  for (std::size_t i = first; i < probes->size(); ++i) {
    (*probes)[i].filter = make_any_element(node.path, (*probes)[i].filter);
  }
}

// Fails if the first kDocumentsPerProbe documents do not settle it.
Result<bool> finds_a_document(Session& session, std::string_view prefix,
                              const FilterNodePtr& filter) {
  return session.backend().has_match(prefix, Filter(filter).to_text(), kDocumentsPerProbe);
}

void hint_for_query(Session& session, std::string_view command, std::string_view text) {
  const auto query = parse_query(command, text);
  if (!query.ok() || hint_for_prefix(session, command, query->prefix)) return;
  const auto filter = Filter::parse(query->filter);
  if (!filter.ok() || query->options.skip > 0 || query->options.limit == 0) return;
  std::vector<Probe> probes;
  add_probes(filter->root(), &probes);
  if (prints_without_matches(command) && !probes.empty() &&
      finds_a_document(session, query->prefix, filter->shared_root()).value_or(true)) {
    return;
  }
  const auto confirmed = std::ranges::find_if(probes, [&](const Probe& probe) {
    return finds_a_document(session, query->prefix, probe.filter).value_or(false);
  });
  if (confirmed != probes.end()) session.hint(confirmed->hint);
}

// Recursion is bounded by kMaximumFilterDepth.
void add_excluding_key_fields(const FilterNode& node, bool is_negated,
                              std::set<std::string>* names) {
  constexpr std::string_view kKeyNames[] = {"key", "Key", "KEY", "_key", "id",
                                            "Id",  "ID",  "_id", "rowid"};
  const std::vector<PathStep>& steps = node.path.steps();
  const bool tests_presence = node.op == FilterOperator::kExists || accepts_missing(node);
  if (is_negated && !tests_presence && steps.size() == 1 &&
      std::ranges::count(kKeyNames, steps.front().name) > 0) {
    names->insert(steps.front().name);
  }
  if (node.op == FilterOperator::kAnyElement) return;
  for (const FilterNodePtr& child : node.children) {
    add_excluding_key_fields(*child, is_negated != (node.op == FilterOperator::kNot), names);
  }
}

void hint_for_range(Session& session, const Arguments& arguments) {
  if (hint_for_prefix(session, "prefix", arguments[0])) return;
  if (arguments.size() < 2 || arguments[1].empty()) return;
  const Snapshot now = session.db().snapshot();
  if (arguments[0] > arguments[1]) {
    session.hint(
        "FROM sorts after TO: keys are ordered by their bytes, so 10 comes before 9; "
        "--reverse lists a range backwards");
  } else if (!arguments.has("--inclusive") &&
             session.db().exists(arguments[1], {.snapshot = &now}).value_or(false)) {
    session.hint("a range excludes its end; --inclusive includes it");
  }
}

}  // namespace

bool prints_without_matches(std::string_view command) {
  return command == "group" || command == "explain";
}

void hint_why_nothing(Session& session, std::string_view command, const Arguments& arguments) {
  if (arguments.size() == 0) return;
  if (command == "keys" || command == "prefix") {
    hint_for_prefix(session, command, arguments[0]);
  } else if (command == "range") {
    hint_for_range(session, arguments);
  } else if (command == "get" || command == "exists" || command == "del") {
    if (arguments[0].ends_with('*')) session.hint(wildcard_hint("keys", arguments[0]));
  } else if (command != "index" && !clause_words(command).empty()) {
    hint_for_query(session, command, arguments[0]);
  }
}

// Other failures are left to the change itself.
Status check_key_conditions(Session& session, std::string_view prefix, std::string_view filter) {
  const auto parsed = Filter::parse(filter);
  std::set<std::string> names;
  if (parsed.ok()) add_excluding_key_fields(parsed->root(), false, &names);
  const auto count = [&](std::string_view text) {
    return session.db().count_where(prefix, text, {.limit = 1});
  };
  for (const std::string& name : names) {
    const std::string exists = fmt::format(R"({{"{}": {{"$exists": true}}}})", name);
    if (count(exists).value_or(1) > 0 || count(filter).value_or(0) == 0) continue;
    return Status::invalid_argument(fmt::format(
        "no document has a field '{}', so that condition would spare none. A filter reads fields, "
        "not keys: choose keys by their prefix, or list them with 'keys' and use 'del'",
        name));
  }
  return {};
}

void warn_of_signed_fields(Session& session, std::string_view command, std::string_view text) {
  const std::vector<IndexField> fields =
      command == "index" ? parse_index_text(text).value_or(IndexText()).options.fields
                         : parse_query(command, text).value_or(QueryText()).options.sort;
  for (const IndexField& field : fields) {
    std::string_view path = field.path;
    // The grammar puts this before a field with brackets.
    if (path.starts_with("$.")) path.remove_prefix(2);
    if (!path.starts_with('-') && !path.starts_with('+')) continue;
    session.out().note(
        fmt::format("warning: the sign in {0} is part of the field's name, not a direction; write "
                    "'{1} desc' or '{1} asc'",
                    excerpt(path), excerpt(path.substr(1))));
  }
}

void hint_aof_folder(Session& session, const Arguments& arguments) {
  std::error_code ignored;
  if (arguments.size() == 1 && !std::filesystem::is_directory(arguments[0], ignored)) return;
  if (std::ranges::any_of(arguments.words(), belongs_to_aof)) session.hint(std::string(kAofAdvice));
}

void hint_missing_where(Session& session, std::string_view command, std::string_view text) {
  if (command == "index" || parse_query(command, text).ok()) return;
  if (lacks_only_where(command, text)) {
    session.hint(where_hint(command, required_head(command), text));
    return;
  }
  QueryScanner scanner(text);
  if (!scanner.take_shell_word("a prefix").ok()) return;
  if (command == "distinct") scanner.take();
  const std::size_t at = scanner.peek().at;
  if (at == 0 || !lacks_only_where(command, text.substr(at))) return;
  session.hint(where_hint(command, text.substr(0, at - 1), text.substr(at)));
}

}  // namespace ashlar::tools
