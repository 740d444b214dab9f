#include "tools/commands/call_methods.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/try.h"
#include "tools/commands/suggestions.h"
#include "tools/input/backslashes.h"
#include "tools/input/words.h"

namespace ashlar::tools {

namespace {

// A parameter is named as the command's option, if there is one: ttl is --ttl.
struct Method {
  std::string_view name;
  std::string_view command;
  std::size_t required = 0;
  std::vector<std::string_view> parameters = {};
};

const std::vector<Method>& all_methods() {
  static const std::vector<Method> methods = {
      {"db.set", "set", 2, {"key", "value", "ttl"}},
      {"db.get", "get", 1, {"key"}},
      {"db.delete", "del", 1, {"key"}},
      {"db.del", "del", 1, {"key"}},
      {"db.exists", "exists", 1, {"key"}},
      {"db.increment", "increment", 1, {"key", "delta"}},
      {"db.incr", "increment", 1, {"key", "delta"}},
      {"db.keys", "keys", 0, {"prefix", "limit", "reverse"}},
      {"db.prefix", "prefix", 1, {"prefix", "limit", "reverse"}},
      {"db.range", "range", 1, {"start", "end", "limit", "reverse", "inclusive"}},
      {"db.count", "count", 0, {"prefix", "filter"}},
      {"db.find", "find", 0, {"prefix", "filter", "limit", "skip"}},
      {"db.ttl", "ttl", 1, {"key"}},
      {"db.expire", "expire", 2, {"key", "when"}},
      {"db.persist", "persist", 1, {"key"}},
      {"db.begin_transaction", "begin"},
      {"db.begin", "begin"},
      {"db.commit", "commit"},
      {"db.rollback", "rollback"},
      {"db.savepoint", "savepoint", 1, {"name"}},
      {"db.rollback_to", "rollback", 1, {"name"}},
      {"db.flush", "flush"},
      {"db.compact", "compact"},
      {"db.verify", "verify"},
      {"db.stats", "stats"},
      {"db.close", "exit"},
      {"exit", "exit"},
      {"quit", "quit"},
      {"help", "help", 0, {"command"}},
  };
  return methods;
}

Status unknown_function(std::string_view function) {
  const std::string_view last = function.substr(function.rfind('.') + 1);
  const std::string_view suggested = suggested_command(last);
  const std::string_view command = suggested.substr(0, suggested.find(' '));
  std::vector<std::string_view> names;
  for (const Method& method : all_methods()) {
    names.push_back(method.name.substr(method.name.find('.') + 1));
  }
  const std::string_view closest = command == last ? last : closest_name(last, names);
  auto method = std::ranges::find(all_methods(), fmt::format("db.{}", closest), &Method::name);
  if (method == all_methods().end()) {
    method = std::ranges::find(all_methods(), command, &Method::command);
  }
  std::string meant = "one of the commands that 'help' lists";
  if (method != all_methods().end()) {
    meant = fmt::format("{}()", method->name);
  } else if (const Command* known = find_command(command)) {
    meant = fmt::format("the command '{} {}'", known->name, known->synopsis);
  }
  return Status::invalid_argument(
      fmt::format("there is no function '{}'; did you mean {}?", excerpt(function), meant));
}

Status wrong_call(const Method& method, std::string_view reason) {
  std::string usage;
  for (std::size_t i = 0; i < method.parameters.size(); ++i) {
    usage += fmt::format("{}{}{}", i == 0 ? "" : ", ", method.parameters[i],
                         i < method.required ? "" : "=None");
  }
  return Status::invalid_argument(
      fmt::format("{0}: {1}\nusage: {0}({2})", method.name, reason, usage));
}

using ParameterValues = std::vector<std::optional<CallValue>>;

// In the order of the parameters.
Result<ParameterValues> match_parameters(const Method& method,
                                         std::vector<CallArgument> arguments) {
  const auto& names = method.parameters;
  ParameterValues values(names.size());
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& keyword = arguments[i].keyword;
    const std::size_t index =
        keyword.empty()
            ? i
            : static_cast<std::size_t>(std::ranges::find(names, keyword) - names.begin());
    if (index >= names.size()) {
      return wrong_call(method, keyword.empty()
                                    ? "too many arguments"
                                    : fmt::format("unknown argument {}{}", excerpt(keyword),
                                                  did_you_mean(keyword, names)));
    }
    if (values[index]) return wrong_call(method, fmt::format("{} is given twice", keyword));
    values[index] = std::move(arguments[i].value);
  }
  for (std::size_t i = 0; i < method.required; ++i) {
    if (!values[i]) return wrong_call(method, fmt::format("{} is missing", names[i]));
  }
  return values;
}

// Collects the arguments of a command from the values of a method's parameters.
class CallBinder {
 public:
  explicit CallBinder(const Method& method)
      : method_(method), command_(*find_command(method.command)) {}

  Status add(std::string_view parameter, CallValue value, bool is_required) {
    if (parameter == "value") {
      // No call reads a file.
      words_.push_back(value.bytes.starts_with('@') ? '@' + value.bytes : std::move(value.bytes));
      return {};
    }
    if (value.is_none()) {
      if (is_required) words_.emplace_back();
      return {};
    }
    if (parameter != "filter" && value.is_json && value.bytes.find_first_of("[{") == 0) {
      return wrong_call(method_, fmt::format("{} cannot be a list or a dict", parameter));
    }
    if (command_.takes_text) return add_clause(parameter, value);
    const auto option =
        std::ranges::find(command_.options, fmt::format("--{}", parameter), &CommandOption::name);
    if (option != command_.options.end()) return add_option(*option, value);
    words_.push_back(std::move(value.bytes));
    return {};
  }

  Result<BoundCall> finish() {
    if (command_.takes_text) words_ = {prefix_ + clauses_};
    options_.emplace_back("--");
    options_.insert(options_.end(), words_.begin(), words_.end());
    ASHLAR_TRY_ASSIGN(Arguments arguments, Arguments::parse(options_, command_.options));
    return BoundCall{&command_, std::move(arguments)};
  }

 private:
  Status add_clause(std::string_view parameter, const CallValue& value) {
    if (parameter == "prefix") {
      // The empty quotes keep a prefix such as "limit" from being read as a clause.
      prefix_ += quote_word(value.bytes);
    } else if (!value.bytes.empty()) {
      clauses_ += fmt::format(" {} {}", parameter == "filter" ? "where" : parameter, value.bytes);
    }
    return {};
  }

  Status add_option(const CommandOption& option, const CallValue& value) {
    if (!option.value.empty()) {
      options_.push_back(fmt::format("{}={}", option.name, value.bytes));
    } else if (!value.is_json || (value.bytes != "true" && value.bytes != "false")) {
      return wrong_call(method_, fmt::format("{} is True or False", option.name.substr(2)));
    } else if (value.bytes == "true") {
      options_.emplace_back(option.name);
    }
    return {};
  }

  const Method& method_;
  const Command& command_;
  std::vector<std::string> options_;
  std::vector<std::string> words_;
  std::string prefix_ = "\"\"";
  std::string clauses_;
};

}  // namespace

Result<BoundCall> bind_call(std::string_view function, std::vector<CallArgument> arguments) {
  const auto method = std::ranges::find(all_methods(), to_lower(function), &Method::name);
  if (method == all_methods().end()) return unknown_function(function);
  ASHLAR_TRY_ASSIGN(ParameterValues values, match_parameters(*method, std::move(arguments)));
  CallBinder binder(*method);
  for (std::size_t i = 0; i < values.size(); ++i) {
    std::optional<CallValue>& value = values[i];
    if (!value) continue;
    ASHLAR_TRY(binder.add(method->parameters[i], *std::move(value), i < method->required));
  }
  return binder.finish();
}

}  // namespace ashlar::tools
