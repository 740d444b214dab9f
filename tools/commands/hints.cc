#include "tools/commands/hints.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "filter/filter.h"
#include "tools/import/aof_files.h"
#include "tools/import/document_keys.h"
#include "tools/import/json_fields.h"
#include "tools/input/backslashes.h"
#include "tools/input/words.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_scanner.h"

namespace ashlar::tools {

namespace {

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
  const std::string head = takes_field(command) ? "\"\" field where " : "\"\" where ";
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
  if (takes_field(command)) return "PREFIX FIELD";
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

bool is_name_byte(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0 || (byte & 0x80) != 0;
}

// The letters and digits of a name, in lower case.
std::string folded_name(std::string_view name) {
  std::string folded = to_lower(name);
  std::erase_if(folded, [](char byte) { return !is_name_byte(byte); });
  return folded;
}

// Names a field that the query spells in another way, such as AGE for age.
void hint_for_fields(Session& session, const QueryText& query) {
  constexpr uint64_t kExaminedDocuments = 20;
  std::string text = query.filter + ' ' + query.field + ' ';
  for (const std::string& field : query.grouping.by) text.append(field).append(" ");
  for (const Aggregate& value : query.grouping.values) text.append(value.field).append(" ");
  std::map<std::string, std::string> words;  // by their folded forms
  std::string word;
  for (const char byte : text) {
    if (is_name_byte(byte) || byte == '_') {
      word += byte;
    } else if (!word.empty()) {
      words.emplace(folded_name(word), word);
      word.clear();
    }
  }
  if (words.empty()) return;
  const Snapshot now = session.db().snapshot();
  std::set<std::string> names;
  for (const Entry& entry :
       session.db().prefix(query.prefix, {.limit = kExaminedDocuments, .snapshot = &now})) {
    if (is_json_object(entry.value)) names.insert_range(member_names(entry.value));
  }
  for (const std::string& name : names) {
    const auto typed = words.find(folded_name(name));
    if (typed == words.end() || names.contains(typed->second)) continue;
    const bool is_plain =
        std::ranges::all_of(name, [](char byte) { return is_name_byte(byte) || byte == '_'; });
    if (!is_plain && text.contains(name)) continue;
    session.hint(fmt::format("the documents have the field {}, not {}; write {}",
                             quoted_excerpt(name), quoted_excerpt(typed->second),
                             is_plain ? name : "$[" + quoted_excerpt(name) + "]"));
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
    const auto query = parse_query(command, arguments[0]);
    if (query.ok() && !hint_for_prefix(session, command, query->prefix))
      hint_for_fields(session, *query);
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
  if (takes_field(command)) scanner.take();
  const std::size_t at = scanner.peek().at;
  if (at == 0 || !lacks_only_where(command, text.substr(at))) return;
  session.hint(where_hint(command, text.substr(0, at - 1), text.substr(at)));
}

}  // namespace ashlar::tools
