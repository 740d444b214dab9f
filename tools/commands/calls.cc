#include "tools/commands/calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "tools/commands/call_methods.h"
#include "tools/commands/session.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/format/units.h"
#include "tools/input/backslashes.h"
#include "tools/input/call_syntax.h"
#include "tools/input/words.h"
#include "tools/query/query_grammar.h"

namespace ashlar::tools {

namespace {

// For the variables of a session together, and for what one statement copies from them or reads.
constexpr std::size_t kMaximumVariableBytes = std::size_t{256} << 20;

Status values_too_large() {
  return Status::too_large(
      fmt::format("the values of calls are limited to {} MiB", kMaximumVariableBytes >> 20));
}

Result<std::string> call_value_as_json(CallValue value) {
  if (value.is_json) return std::move(value.bytes);
  if (is_utf8(value.bytes)) return json_string(value.bytes);
  return Status::invalid_argument("a list or dict cannot hold bytes that are not UTF-8");
}

// Computes the expressions of one statement. Recursion is bounded by kMaximumCallDepth.
class CallEvaluator {
 public:
  explicit CallEvaluator(Session& session) : session_(session) {}

  Result<CallValue> evaluate(const Expression& expression) {
    switch (expression.kind) {
      case Kind::kString:
      case Kind::kScalar:
        return CallValue{expression.text, expression.kind == Kind::kScalar};
      case Kind::kName:
        return variable(expression.text);
      case Kind::kList:
      case Kind::kDict:
        return container(expression);
      case Kind::kCall:
        break;
    }
    ASHLAR_TRY_ASSIGN(const BoundCall call, bind(expression));
    ASHLAR_TRY_ASSIGN(CallValue value, result_of(expression.text, call));
    ASHLAR_TRY(charge(value.bytes.size()));
    return value;
  }

  Result<BoundCall> bind(const Expression& call) {
    std::vector<CallArgument> arguments;
    for (const Expression& item : call.items) {
      ASHLAR_TRY_ASSIGN(CallValue value, evaluate(item));
      arguments.push_back({item.keyword, std::move(value)});
    }
    return bind_call(call.text, std::move(arguments));
  }

 private:
  using Kind = Expression::Kind;

  Status charge(std::size_t bytes) {
    bytes_ += bytes;
    return bytes_ > kMaximumVariableBytes ? values_too_large() : Status();
  }

  Result<CallValue> variable(const std::string& name) {
    const auto& variables = session_.dialect().variables;
    const auto found = variables.find(name);
    if (found == variables.end()) {
      return Status::invalid_argument(fmt::format(
          "'{0}' is not defined; did you mean the string \"{0}\"? To define it: {0} = VALUE",
          excerpt(name)));
    }
    ASHLAR_TRY(charge(found->second.bytes.size()));
    return found->second;
  }

  // A name that is no variable stands for itself, as in JavaScript: {name: "Alice"}.
  Result<CallValue> member_name(const Expression& key) {
    if (key.kind == Kind::kName && !session_.dialect().variables.contains(key.text)) {
      return CallValue{key.text};
    }
    ASHLAR_TRY_ASSIGN(CallValue name, evaluate(key));
    if (name.is_json && name.bytes.find_first_of("[{") == 0) {
      return Status::invalid_argument("the key of a dict cannot be a list or a dict");
    }
    return CallValue{std::move(name.bytes)};
  }

  Result<CallValue> container(const Expression& expression) {
    const bool is_dict = expression.kind == Kind::kDict;
    std::string json = is_dict ? "{" : "[";
    for (std::size_t i = 0; i < expression.items.size(); ++i) {
      const Expression& item = expression.items[i];
      if (i > 0) json += is_dict && i % 2 == 1 ? ':' : ',';
      ASHLAR_TRY_ASSIGN(CallValue value,
                        is_dict && i % 2 == 0 ? member_name(item) : evaluate(item));
      ASHLAR_TRY_ASSIGN(const std::string part, call_value_as_json(std::move(value)));
      json += part;
    }
    json += is_dict ? '}' : ']';
    return CallValue{std::move(json), true};
  }

  Result<CallValue> result_of(std::string_view function, const BoundCall& call) {
    const std::string_view name = call.command->name;
    if (name != "get" && name != "exists" && name != "increment" && name != "count" &&
        name != "keys") {
      return Status::invalid_argument(fmt::format(
          "{}() must stand alone; only get, exists, increment, count and keys return values",
          function));
    }
    ASHLAR_TRY(session_.open(call.command->access));
    if (name == "get") return stored_value(call.arguments[0]);
    ASHLAR_TRY_ASSIGN(std::string json,
                      name == "keys" ? key_list(call.arguments) : scalar(name, call.arguments));
    return CallValue{std::move(json), true};
  }

  Result<CallValue> stored_value(const std::string& key) {
    const auto value = session_.db().get_pinned(key);
    if (value.status().is(StatusCode::kNotFound)) return CallValue{"null", true};
    ASHLAR_TRY(value.status());
    const bool is_stored_json = is_json(*value);
    return CallValue{std::string(value->view()), is_stored_json};
  }

  Result<std::string> scalar(std::string_view name, const Arguments& arguments) {
    Database& db = session_.db();
    if (name == "exists") {
      ASHLAR_TRY_ASSIGN(const bool exists, db.exists(arguments[0], {}));
      return std::string(exists ? "true" : "false");
    }
    if (name == "increment") {
      ASHLAR_TRY_ASSIGN(const int64_t delta,
                        parse_integer(arguments.size() > 1 ? arguments[1] : "1"));
      ASHLAR_TRY_ASSIGN(const int64_t sum, db.increment(arguments[0], delta));
      return std::to_string(sum);
    }
    ASHLAR_TRY_ASSIGN(const QueryText query, parse_query("count", arguments[0]));
    ASHLAR_TRY_ASSIGN(const uint64_t count,
                      query.has_filter ? db.count_where(query.prefix, query.filter, query.options)
                                       : db.count(query.prefix));
    return std::to_string(count);
  }

  Result<std::string> key_list(const Arguments& arguments) {
    RangeOptions options;
    options.reverse = arguments.has("--reverse");
    ASHLAR_TRY_ASSIGN(options.limit, arguments.count("--limit", UINT64_MAX));
    const std::string prefix = arguments.size() > 0 ? arguments[0] : "";
    const auto keys = session_.db().keys(prefix, options);
    std::string json;
    for (const std::string_view key : keys) {
      ASHLAR_TRY_ASSIGN(const std::string part, call_value_as_json({std::string(key)}));
      json += (json.empty() ? "" : ",") + part;
      if (json.size() > kMaximumVariableBytes) return values_too_large();
    }
    ASHLAR_TRY(keys.status());
    return fmt::format("[{}]", json);
  }

  Session& session_;
  std::size_t bytes_ = 0;
};

Outcome assign_variable(Session& session, const std::string& name, const Expression& expression) {
  if (name == "db") {
    return Status::invalid_argument("db is the shell's database and needs no opening");
  }
  ASHLAR_TRY_ASSIGN(CallValue value, CallEvaluator(session).evaluate(expression));
  Dialect& dialect = session.dialect();
  const auto old = dialect.variables.find(name);
  const std::size_t bytes = dialect.variable_bytes + value.bytes.size() +
                            (old == dialect.variables.end() ? name.size() + sizeof(*old) : 0) -
                            (old == dialect.variables.end() ? 0 : old->second.bytes.size());
  if (bytes > kMaximumVariableBytes) return values_too_large();
  dialect.variables.insert_or_assign(name, std::move(value));
  dialect.variable_bytes = bytes;
  return true;
}

// Prints the values on one line, as Python's print() does.
Outcome print_expressions(Session& session, const std::vector<Expression>& expressions) {
  CallEvaluator evaluator(session);
  std::string line;
  for (const Expression& expression : expressions) {
    if (!expression.keyword.empty()) return Status::invalid_argument("print takes only values");
    ASHLAR_TRY_ASSIGN(CallValue value, evaluator.evaluate(expression));
    if (session.out().json()) {
      ASHLAR_TRY_ASSIGN(value.bytes, call_value_as_json(value));
    }
    if (&expression != &expressions.front()) line += ' ';
    line += value.bytes;
  }
  session.out().value(line);
  return true;
}

Outcome run_expression(Session& session, const Expression& expression) {
  if (expression.kind != Expression::Kind::kCall) {
    if (!expression.text.starts_with("db.")) return print_expressions(session, {expression});
    ASHLAR_TRY(bind_call(expression.text, {}).status());
    return Status::invalid_argument(fmt::format("did you mean {}()?", expression.text));
  }
  if (expression.text == "print") {
    const bool prints_listing =
        expression.items.size() == 1 &&
        (expression.items[0].text == "db.range" || expression.items[0].text == "db.prefix" ||
         expression.items[0].text == "db.find") &&
        expression.items[0].kind == Expression::Kind::kCall;
    return prints_listing ? run_expression(session, expression.items[0])
                          : print_expressions(session, expression.items);
  }
  ASHLAR_TRY_ASSIGN(const BoundCall call, CallEvaluator(session).bind(expression));
  ASHLAR_TRY(session.execute(*call.command, call.arguments).status());
  return true;
}

}  // namespace

bool is_call(std::string_view line) {
  const auto after_blanks = [](std::string_view text) {
    return text.substr(std::min(text.find_first_not_of(" \t"), text.size()));
  };
  line = after_blanks(line);
  const std::string_view name = leading_name(line);
  if (name.empty()) return false;
  const std::string_view rest = after_blanks(line.substr(name.size()));
  const Command* command = resolve_command(first_word(line));
  if (command == nullptr) {
    return name.starts_with("db.") || rest.starts_with('(') || rest.starts_with('=');
  }
  // `keys = db.keys()` has too many arguments for the command, but `set = 5` stores a key "=".
  const bool takes_two =
      command->takes_text ? command->minimum_words > 0 : command->maximum_words > 1;
  if (takes_two || !rest.starts_with("= ")) return false;
  const auto statement = parse_call(line);
  return statement.ok() ? statement->value.kind != Expression::Kind::kName
                        : !command->takes_text && bracket_balance(line) > 0;
}

bool names_a_variable(Session& session, std::string_view line) {
  const std::string_view name = first_word(line);
  return session.dialect().variables.contains(name) && resolve_command(name) == nullptr;
}

Outcome run_call(Session& session, std::string_view* line) {
  const std::string_view whole = std::exchange(*line, {});
  ASHLAR_TRY_ASSIGN(const CallStatement statement, parse_call(whole));
  *line = whole.substr(statement.length);
  return statement.target.empty() ? run_expression(session, statement.value)
                                  : assign_variable(session, statement.target, statement.value);
}

}  // namespace ashlar::tools
