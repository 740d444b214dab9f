// set, get, del, exists, increment, cas: one key at a time.
#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <set>

#include "api/checked_calls.h"
#include "api/database_internals.h"
#include "base/try.h"
#include "document/json_reader.h"
#include "tools/commands/command.h"
#include "tools/commands/hints.h"
#include "tools/commands/session.h"
#include "tools/commands/value_argument.h"
#include "tools/format/json_lines.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/format/units.h"
#include "tools/input/words.h"
#include "txn/range_check.h"

namespace ashlar::tools {

namespace {

Status no_such_key(std::string_view key) {
  return Status::not_found(escape(key));
}

// Text may begin so, and is stored; but who types it mostly means a document, which queries find.
void warn_if_no_document(const Output& out, const std::string& word, std::string_view value) {
  if (!value.starts_with('{') && !value.starts_with('[')) return;
  const Status document = check_json_document(value);
  if (document.ok()) return;
  if (const Status json = check_json(value); json.ok()) {
    out.note(fmt::format("stored as text, for queries cannot read it: {}", document.message()));
  } else if (word.starts_with('{')) {
    out.note(fmt::format("stored as text, for it is no JSON: {}", json.message()));
  }
}

Outcome set(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const std::string value, read_value_argument(arguments[1]));
  WriteOptions options;
  if (arguments.has("--ttl")) {
    ASHLAR_TRY_ASSIGN(options.ttl, parse_duration(arguments.value("--ttl")));
    if (options.ttl.count() == 0) return Status::invalid_argument("--ttl must be at least 1ms");
  }
  ASHLAR_TRY(session.db().set(arguments[0], value, options));
  warn_if_no_document(session.out(), arguments[1], value);
  if (session.out().json()) session.out().line("{\"ok\": true}");
  return true;
}

Outcome get(Session& session, const Arguments& arguments) {
  const std::string& key = arguments[0];
  const auto value = session.db().get_pinned(key);
  if (value.status().is(StatusCode::kNotFound)) return no_such_key(key);
  ASHLAR_TRY(value.status());
  const Output& out = session.out();
  if (arguments.has("--raw")) {
    out.bytes(value->view());
  } else if (out.json()) {
    out.json_line(format_json_line(key, value->view()));
  } else {
    out.value(value->view());
  }
  return true;
}

std::string element_as_text(CollectionValue::Type type, const CollectionValue::Element& element) {
  std::string line = encode_argument(element.member);
  if (type == CollectionValue::Type::kHash) line += "\t" + encode_argument(element.value);
  if (type == CollectionValue::Type::kSortedSet) line += fmt::format("\t{}", element.score);
  return line;
}

std::string collection_as_json(const std::string& key, const CollectionValue& collection) {
  JsonLine line;
  line.key = key;
  CollectionPart& part = line.part.emplace();
  part.type = static_cast<redis::KeyType>(collection.type);
  for (const CollectionValue::Element& element : collection.elements) {
    part.elements.push_back({{element.member}, element.score});
    if (part.type == redis::KeyType::kHash) part.elements.back().texts.push_back(element.value);
  }
  return format_json_line(line);
}

Outcome members(Session& session, const Arguments& arguments) {
  const std::string& key = arguments[0];
  const auto collection = session.db().get_collection(key);
  if (collection.status().is(StatusCode::kNotFound)) return no_such_key(key);
  ASHLAR_TRY(collection.status());
  const Output& out = session.out();
  if (out.json()) {
    out.json_line(collection_as_json(key, *collection));
  } else {
    for (const auto& each : collection->elements) out.line(element_as_text(collection->type, each));
  }
  return true;
}

Outcome del(Session& session, const Arguments& arguments) {
  const std::set<std::string> keys(arguments.words().begin(), arguments.words().end());
  const KeyProbe probe = api::key_probe_of(DatabaseInternals::parts(session.db()).reader());
  for (const std::string& key : keys) ASHLAR_TRY(check_deleted_pattern(key, probe));
  ASHLAR_TRY_ASSIGN(const uint64_t found, session.backend().del(keys));
  if (found == 0) hint_why_nothing(session, "del", arguments);
  session.out().result(fmt::format("{} deleted", found), fmt::format("{{\"deleted\": {}}}", found));
  return true;
}

Outcome exists(Session& session, const Arguments& arguments) {
  ASHLAR_TRY_ASSIGN(const bool found, session.db().exists(arguments[0], {}));
  session.out().result(found ? "true" : "false", fmt::format("{{\"exists\": {}}}", found));
  return found;
}

Outcome increment(Session& session, const Arguments& arguments) {
  int64_t delta = 1;
  if (arguments.size() > 1) {
    ASHLAR_TRY_ASSIGN(delta, parse_integer(arguments[1]));
  }
  ASHLAR_TRY_ASSIGN(const int64_t sum, session.db().increment(arguments[0], delta));
  session.out().result(std::to_string(sum), fmt::format("{{\"value\": {}}}", sum));
  return true;
}

Outcome cas(Session& session, const Arguments& arguments) {
  const bool absent = arguments.has("--absent");
  const bool deletes = arguments.has("--delete");
  const std::size_t wanted = 1 + (absent ? 0 : 1) + (deletes ? 0 : 1);
  if (arguments.size() != wanted) {
    return Status::invalid_argument(fmt::format("cas needs {} arguments here", wanted));
  }
  std::optional<std::string> expected;
  std::optional<std::string> desired;
  std::size_t next = 1;
  if (!absent) {
    ASHLAR_TRY_ASSIGN(expected, read_value_argument(arguments[next++]));
  }
  if (!deletes) {
    ASHLAR_TRY_ASSIGN(desired, read_value_argument(arguments[next]));
  }
  ASHLAR_TRY_ASSIGN(const bool stored,
                    session.db().compare_and_set(arguments[0], expected, desired));
  if (stored && !deletes) warn_if_no_document(session.out(), arguments[next], *desired);
  session.out().result(stored ? "true" : "false", fmt::format("{{\"stored\": {}}}", stored));
  return stored;
}

}  // namespace

std::vector<Command> key_commands() {
  constexpr std::string_view kGroup = "One key";
  return {
      {.name = "set",
       .group = kGroup,
       .synopsis = "KEY VALUE",
       .summary = "Store a value under a key.",
       .details =
           "VALUE is stored as it is typed; a JSON object or array without the white space\n"
           "between its parts. @FILE stores a file's content, @- standard input, and @@TEXT\n"
           "the text @TEXT. \\xNN stands for a byte.",
       .minimum_words = 2,
       .maximum_words = 2,
       .options = {{"--ttl", "TIME", "let it expire after 500ms, 5s, 10m, 2h, 7d, …"}},
       .access = Access::kWrite,
       .completes_keys = true,
       .run = set},
      {.name = "get",
       .group = kGroup,
       .synopsis = "KEY",
       .summary = "Print the value of a key.",
       .minimum_words = 1,
       .maximum_words = 1,
       .options = {{"--raw", "", "the bytes alone, without a line end"}},
       .completes_keys = true,
       .run = get},
      {.name = "members",
       .group = kGroup,
       .synopsis = "KEY",
       .summary = "Print a hash, list, set or sorted set of ashlar-server.",
       .minimum_words = 1,
       .maximum_words = 1,
       .run = members},
      {.name = "del",
       .group = kGroup,
       .synopsis = "KEY...",
       .summary = "Delete keys, all in one step.",
       .minimum_words = 1,
       .maximum_words = SIZE_MAX,
       .access = Access::kWrite,
       .completes_keys = true,
       .run = del},
      {.name = "exists",
       .group = kGroup,
       .synopsis = "KEY",
       .summary = "Tell whether there is such a key; the exit code says so too.",
       .minimum_words = 1,
       .maximum_words = 1,
       .completes_keys = true,
       .run = exists},
      {.name = "increment",
       .group = kGroup,
       .synopsis = "KEY [DELTA]",
       .summary = "Add to a decimal number, and print the sum.",
       .details = "A missing key counts as 0. DELTA is 1 unless given, and may be negative.\n"
                  "incr is short for increment.",
       .minimum_words = 1,
       .maximum_words = 2,
       .access = Access::kWrite,
       .completes_keys = true,
       .run = increment},
      {.name = "cas",
       .group = kGroup,
       .synopsis = "KEY EXPECTED NEW",
       .summary = "Store NEW if the value is EXPECTED now, in one step.",
       .details = "With --absent leave out EXPECTED, with --delete leave out NEW.",
       .minimum_words = 1,
       .maximum_words = 3,
       .options = {{"--absent", "", "expect that there is no such key"},
                   {"--delete", "", "delete the key instead of storing"}},
       .access = Access::kWrite,
       .completes_keys = true,
       .run = cas},
  };
}

}  // namespace ashlar::tools
