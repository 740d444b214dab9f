#include "tools/query/query_grammar.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "base/try.h"
#include "tools/format/json_text.h"
#include "tools/format/units.h"
#include "tools/query/query_scanner.h"

namespace ashlar::tools {

namespace {

using Kind = QueryToken::Kind;
using Words = std::vector<std::string_view>;

bool is_one_of(const QueryToken& token, const Words& words) {
  return std::ranges::any_of(words, [&](std::string_view word) { return token.is_word(word); });
}

// These words are not reserved: each may also be a prefix, or the name of an index or a field.
const Words kUnreservedWords = {"collation", "collate",  "upsert", "setoninsert",
                                "push",      "addtoset", "pull",   "pop",
                                "rename",    "min",      "max",    "multiply"};

bool is_reserved_clause(const QueryToken& token, const Words& clauses) {
  return is_one_of(token, clauses) && !is_one_of(token, kUnreservedWords);
}

// Behind these, and behind an opening bracket, a filter goes on.
bool wants_more(const QueryToken& token) {
  static const Words kWords = {"where", "and", "or", "not", "any"};
  return token.kind == Kind::kOpen || is_one_of(token, kWords);
}

bool wants_value(const QueryToken& token) {
  return token.kind == Kind::kSign || token.is_word("contains") || token.is_word("between");
}

// Up to the first clause, or to a JSON object that is no operand. `where` has been taken.
std::string take_filter(QueryScanner& scanner, const Words& clauses, bool ends_at_object = false) {
  const std::size_t begin = scanner.peek().at;
  std::size_t end = begin;
  int depth = 0;
  bool is_operand = false;
  for (bool more = true; scanner.peek().kind != Kind::kEnd;) {
    const bool is_object = ends_at_object && !is_operand && scanner.peek().text == "{";
    if (depth == 0 && !more && (is_object || is_one_of(scanner.peek(), clauses))) break;
    const QueryToken token = scanner.take();
    is_operand = wants_value(token);
    if (token.kind == Kind::kOpen) ++depth;
    if (token.kind == Kind::kClose) --depth;
    more = wants_more(token);
    end = token.end();
  }
  return std::string(scanner.text().substr(begin, end - begin));
}

Result<std::string> take_field(QueryScanner& scanner) {
  if (const std::string_view text = scanner.peek().text;
      text.starts_with('"') || text.starts_with('\'')) {
    return scanner.expected(fmt::format("a field, such as age or $[{}]", text));
  }
  if (scanner.peek().kind != Kind::kWord) {
    return scanner.expected("a field, such as age or $.address.city");
  }
  const QueryToken token = scanner.take();
  // Brackets are the business of JSONPath, which begins with a $.
  const std::size_t bracket = token.text.find('[');
  const bool has_brackets =
      bracket != std::string_view::npos && !token.text.substr(0, bracket).ends_with(".$");
  return (has_brackets && !token.text.starts_with('$') ? "$." : "") + std::string(token.text);
}

Status take_fields(QueryScanner& scanner, std::vector<std::string>* fields) {
  do {
    if (!fields->empty()) scanner.take();
    ASHLAR_TRY_ASSIGN(fields->emplace_back(), take_field(scanner));
  } while (scanner.peek().kind == Kind::kComma);
  return {};
}

Status take_ordered_fields(QueryScanner& scanner, std::vector<IndexField>* fields) {
  do {
    if (!fields->empty()) scanner.take();
    ASHLAR_TRY_ASSIGN(IndexField field, take_field(scanner));
    field.descending = scanner.take_word("desc") || scanner.take_word("descending");
    if (!field.descending && !scanner.take_word("asc")) scanner.take_word("ascending");
    fields->push_back(std::move(field));
  } while (scanner.peek().kind == Kind::kComma);
  return {};
}

Status take_number(QueryScanner& scanner, uint64_t* number) {
  const auto parsed = parse_count(scanner.peek().text);
  if (!parsed.ok()) return scanner.expected("a whole number");
  scanner.take();
  *number = *parsed;
  return {};
}

// Words up to the next clause, with one blank between them.
Status take_plan(QueryScanner& scanner, const Words& clauses, std::string* plan) {
  while (scanner.peek().kind != Kind::kEnd && !is_reserved_clause(scanner.peek(), clauses)) {
    const bool lacks_name =
        *plan == "index" || (plan->starts_with("intersect") && std::ranges::count(*plan, ' ') < 2);
    if (!lacks_name && is_one_of(scanner.peek(), clauses)) break;
    ASHLAR_TRY_ASSIGN(const std::string word, scanner.take_shell_word("a plan"));
    *plan += (plan->empty() ? "" : " ") + word;
  }
  return plan->empty() ? scanner.expected("scan, index NAME, intersect NAME NAME … or union")
                       : Status();
}

// --- Changes -----------------------------------------------------------------------------------

// The changes as JSON for Database::update_where, in the order in which they were typed.
struct Changes {
  struct Change {
    std::string_view name;  // "$set" and so on
    std::string field;
    std::string json;
  };
  std::vector<Change> members;
  std::string merge;

  void add(std::string_view name, const std::string& field, const std::string& json) {
    members.push_back({name, field, json});
  }
  std::string to_json() const {
    if (!merge.empty()) return merge;
    if (members.empty()) return "{}";
    std::vector<std::string> steps;
    for (std::size_t next = 0; next < members.size();) steps.push_back(take_step(&next));
    if (steps.size() == 1) return steps.front();
    return fmt::format(R"({{"$sequence": [{}]}})", fmt::join(steps, ", "));
  }

  // As many changes as one object can hold: it can repeat neither an operator nor a field of one.
  std::string take_step(std::size_t* next) const {
    std::string text;
    std::set<std::string_view> names;
    while (*next < members.size() && names.insert(members[*next].name).second) {
      const std::string_view name = members[*next].name;
      text += fmt::format("{}{}: {{{}}}", text.empty() ? "" : ", ", json_string(name),
                          take_fields_of(name, next));
    }
    return fmt::format("{{{}}}", text);
  }
  std::string take_fields_of(std::string_view name, std::size_t* next) const {
    std::string text;
    std::set<std::string_view> fields;
    for (; *next < members.size(); ++*next) {
      const Change& change = members[*next];
      if (change.name != name || !fields.insert(change.field).second) break;
      text +=
          fmt::format("{}{}: {}", text.empty() ? "" : ", ", json_string(change.field), change.json);
    }
    return text;
  }
};

// What follows the field of a change.
enum class Operand : unsigned char { kNone, kAssigned, kValue, kAmount, kFactor, kEnd, kField };

struct Verb {
  std::string_view word;
  std::string_view name;  // of its operator; empty for merge
  Operand operand;
};
constexpr std::array<Verb, 14> kVerbs = {{{"set", "$set", Operand::kAssigned},
                                          {"unset", "$unset", Operand::kNone},
                                          {"increment", "$inc", Operand::kAmount},
                                          {"append", "$push", Operand::kValue},
                                          {"merge", "", Operand::kValue},
                                          {"push", "$push", Operand::kValue},
                                          {"addtoset", "$addToSet", Operand::kValue},
                                          {"pull", "$pull", Operand::kValue},
                                          {"pop", "$pop", Operand::kEnd},
                                          {"rename", "$rename", Operand::kField},
                                          {"min", "$min", Operand::kValue},
                                          {"max", "$max", Operand::kValue},
                                          {"multiply", "$mul", Operand::kFactor},
                                          {"setoninsert", "$setOnInsert", Operand::kAssigned}}};

const Verb* find_verb(const QueryToken& token) {
  const auto* found =
      std::ranges::find_if(kVerbs, [&](const Verb& verb) { return token.is_word(verb.word); });
  return found == kVerbs.end() ? nullptr : found;
}

// As JSON.
Result<std::string> take_operand(QueryScanner& scanner, const Verb& verb) {
  switch (verb.operand) {
    case Operand::kNone:
      return std::string("true");
    case Operand::kAssigned:
      if (scanner.peek().text != "=") return scanner.expected("=");
      scanner.take();
      return scanner.take_json("what to set");
    case Operand::kValue:
      return scanner.take_json(verb.word == "append" ? "what to append" : "a value");
    case Operand::kAmount:
      return scanner.take_word("by") ? scanner.take_json("a number") : std::string("1");
    case Operand::kFactor:
      ASHLAR_TRY(scanner.expect_word("by"));
      return scanner.take_json("a number");
    case Operand::kEnd:
      if (scanner.take_word("first")) return std::string("-1");
      scanner.take_word("last");
      return std::string("1");
    case Operand::kField:
      break;
  }
  ASHLAR_TRY(scanner.expect_word("to"));
  ASHLAR_TRY_ASSIGN(const std::string field, take_field(scanner));
  return json_string(field);
}

Status take_change(QueryScanner& scanner, const Verb& verb, Changes* changes) {
  const std::size_t at = scanner.peek().at;
  const bool is_merge = verb.name.empty();
  if (!changes->merge.empty() || (is_merge && !changes->members.empty())) {
    return scanner.error_at(at, "merge stands alone, and so does a JSON update");
  }
  if (is_merge) {
    if (scanner.peek().text != "{") return scanner.expected("a JSON object");
    ASHLAR_TRY_ASSIGN(changes->merge, scanner.take_json("an object"));
    return {};
  }
  ASHLAR_TRY_ASSIGN(const std::string field, take_field(scanner));
  ASHLAR_TRY_ASSIGN(const std::string operand, take_operand(scanner, verb));
  changes->add(verb.name, field, operand);
  return {};
}

// Whether a verb's word after a comma is one more field for `verb`, as in `set low = 1, max = 9`.
bool continues_verb(QueryScanner scanner, const Verb& verb) {
  if (!is_one_of(scanner.peek(), kUnreservedWords)) return false;
  Changes ignored;
  if (!take_change(scanner, verb, &ignored).ok()) return false;
  const QueryToken& next = scanner.peek();
  return next.kind == Kind::kEnd || next.kind == Kind::kComma ||
         is_reserved_clause(next, clause_words("update")) || next.is_word("upsert");
}

// Changes from a verb on, as long as commas follow.
Status take_changes(QueryScanner& scanner, const Verb* verb, Changes* changes) {
  for (;;) {
    ASHLAR_TRY(take_change(scanner, *verb, changes));
    if (scanner.peek().kind != Kind::kComma) return {};
    scanner.take();
    const Verb* const next = find_verb(scanner.peek());
    if (next == nullptr || continues_verb(scanner, *verb)) continue;
    verb = next;
    scanner.take();
  }
}

// --- Values of groups --------------------------------------------------------------------------

struct AggregateWord {
  std::string_view word;
  Aggregate::Kind kind;
};
constexpr std::array<AggregateWord, 5> kAggregates = {{{"count", Aggregate::Kind::kCount},
                                                       {"sum", Aggregate::Kind::kSum},
                                                       {"avg", Aggregate::Kind::kAverage},
                                                       {"min", Aggregate::Kind::kMinimum},
                                                       {"max", Aggregate::Kind::kMaximum}}};

Status take_aggregates(QueryScanner& scanner, std::vector<Aggregate>* values) {
  do {
    if (!values->empty()) scanner.take();
    const auto* found = std::ranges::find_if(
        kAggregates, [&](const AggregateWord& each) { return scanner.peek().is_word(each.word); });
    if (found == kAggregates.end()) return scanner.expected("count, sum, avg, min or max");
    scanner.take();
    Aggregate value{found->kind, {}, std::string(found->word)};
    if (value.kind != Aggregate::Kind::kCount) {
      ASHLAR_TRY_ASSIGN(value.field, take_field(scanner));
      value.name += "_" + value.field;
    }
    if (scanner.take_word("as")) {
      ASHLAR_TRY_ASSIGN(value.name, take_field(scanner));
    }
    values->push_back(std::move(value));
  } while (scanner.peek().kind == Kind::kComma);
  return {};
}

// --- Queries -----------------------------------------------------------------------------------

class QueryParser {
 public:
  QueryParser(std::string_view command, std::string_view text)
      : command_(command), clauses_(clause_words(command)), scanner_(text) {}

  Result<QueryText> parse() {
    if (command_ == "explain") scanner_.take_word("find");
    ASHLAR_TRY(take_prefix());
    if (takes_field(command_)) {
      ASHLAR_TRY_ASSIGN(query_.field, take_field(scanner_));
    }
    while (scanner_.peek().kind != Kind::kEnd) ASHLAR_TRY(take_clause());
    if (is_change() && !query_.has_filter) {
      return scanner_.expected("where, and which documents; where true means all");
    }
    if (command_ == "update") {
      query_.update = changes_.to_json();
      if (query_.update == "{}") return scanner_.expected("a change: set, unset, increment, …");
    }
    if (command_ == "group" && query_.grouping.values.empty()) {
      query_.grouping.values.push_back(count("count"));
    }
    return std::move(query_);
  }

 private:
  bool is_change() const { return command_ == "update" || command_ == "delete"; }

  Status take_prefix() {
    const bool absent =
        scanner_.peek().kind == Kind::kEnd || is_reserved_clause(scanner_.peek(), clauses_);
    if (absent && (is_change() || takes_field(command_))) {
      return scanner_.expected("the prefix of the keys; \"\" means all");
    }
    if (absent) return {};
    ASHLAR_TRY_ASSIGN(query_.prefix, scanner_.take_shell_word("a prefix"));
    return {};
  }

  Status take_clause() {
    const QueryToken word = scanner_.peek();
    if (command_ == "update" && word.text == "{") {
      return take_change(scanner_, *std::ranges::find(kVerbs, "merge", &Verb::word), &changes_);
    }
    const auto clause =
        std::ranges::find_if(clauses_, [&](std::string_view name) { return word.is_word(name); });
    if (clause == clauses_.end()) return scanner_.expected(choices());
    const Verb* const verb = find_verb(word);
    if (std::ranges::find(seen_, *clause) != seen_.end() && verb == nullptr) {
      return scanner_.error_at(word.at, fmt::format("{} stands here a second time", *clause));
    }
    seen_.push_back(*clause);
    scanner_.take();
    return verb != nullptr ? take_changes(scanner_, verb, &changes_) : take_operands(*clause);
  }

  Status take_operands(std::string_view clause) {
    QueryOptions& options = query_.options;
    if (clause == "where") {
      query_.has_filter = true;
      query_.filter = take_filter(scanner_, clauses_, command_ == "update");
      return query_.filter.empty() ? scanner_.expected("a condition") : Status();
    }
    if (clause == "order") {
      ASHLAR_TRY(scanner_.expect_word("by"));
      return take_ordered_fields(scanner_, &options.sort);
    }
    if (clause == "select") return take_fields(scanner_, &options.fields);
    if (clause == "without") return take_fields(scanner_, &options.without);
    if (clause == "limit") return take_number(scanner_, &options.limit);
    if (clause == "skip") return take_number(scanner_, &options.skip);
    if (clause == "by") return take_fields(scanner_, &query_.grouping.by);
    if (clause == "compute") return take_aggregates(scanner_, &query_.grouping.values);
    if (clause == "plan") return take_plan(scanner_, clauses_, &options.plan);
    if (clause == "collation" || clause == "collate") {
      return take_text("a locale, such as en", &options.collation);
    }
    if (clause == "upsert") {
      options.upsert = true;
      return scanner_.take_word("key") ? take_text("a key", &options.upsert_key) : Status();
    }
    return take_text("a token, as find --token shows it", &options.after);
  }

  Status take_text(std::string_view what, std::string* text) {
    ASHLAR_TRY_ASSIGN(*text, scanner_.take_shell_word(what));
    return {};
  }

  std::string choices() const {
    std::string text;
    for (const std::string_view word : clauses_) {
      text += fmt::format("{}{}",
                          text.empty()              ? ""
                          : word == clauses_.back() ? " or "
                                                    : ", ",
                          word);
    }
    return text;
  }

  const std::string_view command_;
  const Words clauses_;
  QueryScanner scanner_;
  Words seen_;
  Changes changes_;
  QueryText query_;
};

// --- Indexes -----------------------------------------------------------------------------------

Status take_index_clause(QueryScanner& scanner, const Words& clauses, IndexOptions* options) {
  if (scanner.take_word("on")) {
    ASHLAR_TRY_ASSIGN(options->prefix, scanner.take_shell_word("a prefix"));
  } else if (scanner.take_word("fields")) {
    return take_ordered_fields(scanner, &options->fields);
  } else if (scanner.take_word("unique")) {
    options->unique = true;
  } else if (scanner.take_word("sparse")) {
    options->sparse = true;
  } else if (scanner.take_word("where")) {
    options->where = take_filter(scanner, clauses);
    if (options->where.empty()) return scanner.expected("a condition");
  } else if (scanner.take_word("collation")) {
    ASHLAR_TRY_ASSIGN(options->collation, scanner.take_shell_word("a locale, such as de"));
  } else {
    return scanner.expected("on, fields, unique, sparse, where or collation");
  }
  return {};
}

}  // namespace

std::vector<std::string_view> clause_words(std::string_view command) {
  if (command == "find" || command == "explain") {
    return {"where", "select", "without", "order",     "limit",
            "skip",  "after",  "plan",    "collation", "collate"};
  }
  if (command == "count") return {"where", "limit", "skip", "plan"};
  if (takes_field(command)) return {"where", "order", "limit", "skip", "plan"};
  if (command == "group") return {"by", "compute", "where", "order", "limit", "skip", "plan"};
  if (command == "delete") {
    return {"where", "order", "limit", "skip", "plan", "collation", "collate"};
  }
  if (command == "update") {
    Words words = {"where"};
    for (const Verb& verb : kVerbs) words.push_back(verb.word);
    words.insert(words.end(), {"upsert", "order", "limit", "skip", "plan", "collation", "collate"});
    return words;
  }
  if (command == "index") return {"on", "fields", "unique", "sparse", "where", "collation"};
  return {};
}

Result<QueryText> parse_query(std::string_view command, std::string_view text) {
  return QueryParser(command, text).parse();
}

Result<IndexText> parse_index_text(std::string_view text) {
  QueryScanner scanner(text);
  IndexText index;
  if (scanner.take_word("create")) {
    index.action = IndexText::Action::kCreate;
    ASHLAR_TRY_ASSIGN(index.name, scanner.take_shell_word("a name for the index"));
    const Words clauses = clause_words("index");
    while (scanner.peek().kind != Kind::kEnd) {
      ASHLAR_TRY(take_index_clause(scanner, clauses, &index.options));
    }
    if (index.options.fields.empty()) return scanner.expected("fields, and which to index");
  } else if (scanner.take_word("drop")) {
    index.action = IndexText::Action::kDrop;
    ASHLAR_TRY_ASSIGN(index.name, scanner.take_shell_word("the name of an index"));
  } else if (!scanner.take_word("list")) {
    return scanner.expected("create, list or drop");
  }
  return scanner.peek().kind == Kind::kEnd ? Result<IndexText>(std::move(index))
                                           : scanner.expected("nothing more");
}

}  // namespace ashlar::tools
