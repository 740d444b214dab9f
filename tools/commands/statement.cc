#include "tools/commands/statement.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/try.h"
#include "tools/commands/calls.h"
#include "tools/commands/habits.h"
#include "tools/commands/session.h"
#include "tools/commands/suggestions.h"
#include "tools/input/backslashes.h"
#include "tools/input/words.h"
#include "tools/query/query_grammar.h"

namespace ashlar::tools {

namespace {

constexpr std::string_view kLineBlanks = " \t\r\n";

std::string_view without_outer_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kLineBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kLineBlanks) + 1);
}

Outcome show_help(Session& session, const Command& command) {
  session.out().bytes(help_for(command));
  return true;
}

void hint_about_dash_h(Session& session, const Command& command) {
  session.hint(fmt::format("-h is an argument here, and --help describes the command\nusage: {}",
                           usage_of(command)));
}

// `words` are the arguments, with their escapes resolved.
Outcome run_with_words(Session& session, const Command& command, std::vector<std::string> words) {
  if (words.size() == 1 && words.front() == "-h") {
    if (takes_dash_h_for_help(command)) return show_help(session, command);
    hint_about_dash_h(session, command);
  }
  if ((command.name == "begin" || command.name == "commit") && !words.empty() &&
      is_word(words.front(), "transaction")) {
    words.erase(words.begin());
  }
  auto arguments = Arguments::parse(words, known_options(command));
  if (arguments.ok()) expand_paths(command, &arguments.value());
  return session.execute(command, arguments);
}

// `delete KEY`. A word that looks like a prefix or a query must exist as a key, so that a
// forgotten `where` remains an error.
Result<bool> deletes_one_key(Session& session, const Result<Arguments>& arguments) {
  if (!arguments.ok() || arguments->size() != 1) return false;
  const std::string& word = (*arguments)[0];
  if (!is_unlike_a_key(word)) return true;
  ASHLAR_TRY(session.open(Access::kWrite));
  return session.db().exists(word, {}).value_or(false);
}

// `text` is the query as it was typed. For `delete`, `words` is the same taken apart.
Outcome run_with_text(Session& session, const Command& command, std::string_view text,
                      const std::vector<std::string>& words) {
  if (without_outer_blanks(text) == "-h") {
    if (takes_dash_h_for_help(command)) return show_help(session, command);
    hint_about_dash_h(session, command);
  }
  auto arguments = Arguments::parse_text(text, known_options(command));
  if (arguments.ok() && arguments->size() == 1 && command.name != "index") {
    arguments.value().replace(0, with_skip_for_offset(command.name, (*arguments)[0]));
  }
  if (command.name == "delete") {
    const auto key = Arguments::parse(words, common_options());
    const bool is_query =
        arguments.ok() && arguments->size() == 1 && parse_query("delete", (*arguments)[0]).ok();
    ASHLAR_TRY_ASSIGN(const bool is_key, deletes_one_key(session, is_query ? Arguments() : key));
    if (is_key) return session.execute(*find_command("del"), key);
    if (key.ok() && !key->has("--help") && to_lower(text).find("where") == text.npos) {
      session.hint("'delete KEY' and 'del KEY...' delete keys that are named in full");
    }
  }
  if (arguments.ok()) expand_paths(command, &arguments.value());
  return session.execute(command, arguments);
}

// Cuts the statement off *line, in which the command's name ends at `name_end`. A ; is data, as in
// `set css color:red;`, until a line has had one that can only be a terminator, as in `begin;`.
std::string_view take_statement(Session& session, const Command& command, std::size_t name_end,
                                std::string_view* line) {
  const std::string_view whole = std::exchange(*line, {});
  const std::string_view text = whole.substr(name_end);
  const std::size_t at = text.starts_with(';') ? 0 : find_terminator(command, text);
  if (at == text.npos) return whole;
  bool& has_terminators = session.dialect().has_terminators;
  const bool is_last = without_outer_blanks(text.substr(at)) == ";";
  has_terminators = has_terminators || at == 0 || command.maximum_words == 0 ||
                    (is_last && ends_with_terminator(command, text.substr(0, at + 1)));
  if (!has_terminators) {
    if (without_outer_blanks(text).ends_with(';')) {
      session.hint("the final ; is part of the last argument; leave it out, or quote it");
    }
    return whole;
  }
  *line = text.substr(at + 1);
  return whole.substr(0, name_end + at);
}

// A name in quotes or with escapes, or none that is known.
Outcome run_unusual_name(Session& session, std::string_view statement, std::string_view name) {
  const auto words = split_words(statement);
  const Command* command =
      words.ok() && !words->empty() ? resolve_command(words->front()) : nullptr;
  if (command == nullptr) return unknown_command(name);
  return run_with_words(session, *command, {words->begin() + 1, words->end()});
}

}  // namespace

Outcome run_words(Session& session, const std::vector<std::string>& words) {
  const std::string name = decode_argument(words.front());
  const Command* command = resolve_command(name);
  if (command == nullptr) return unknown_command(name);
  std::vector<std::string> arguments;
  std::string text;
  for (std::size_t i = 1; i < words.size(); ++i) {
    arguments.push_back(decode_argument(words[i]));
    const bool is_path = words[i - 1] == "--output";
    const std::string word = is_path ? '"' + quote_word(arguments.back()) + '"' : words[i];
    text += (text.empty() ? "" : " ") + (word.empty() ? "\"\"" : word);
    // In a query, backslashes belong to strings and regular expressions; only the prefix has ours.
    if (command->takes_text && (i > 1 || words[i].find(' ') != std::string::npos)) continue;
    if (arguments.back() != words[i]) ASHLAR_TRY(check_backslashes(words[i]));
  }
  return command->takes_text ? run_with_text(session, *command, text, arguments)
                             : run_with_words(session, *command, std::move(arguments));
}

Outcome run_statement(Session& session, std::string_view* line) {
  if (is_call(*line) || names_a_variable(session, *line)) return run_call(session, line);
  const std::string_view name = first_word(*line);
  const Command* command = resolve_command(name);
  if (command == nullptr) {
    const std::string_view whole = std::exchange(*line, {});
    return run_unusual_name(session, whole, name.empty() ? without_outer_blanks(whole) : name);
  }
  const std::size_t name_end = line->find(name) + name.size();
  const std::string_view statement = take_statement(session, *command, name_end, line);
  const std::string_view text = statement.substr(name_end);
  if (!command->takes_text) {
    ASHLAR_TRY_ASSIGN(std::vector<std::string> words, split_words(statement));
    words.erase(words.begin());
    return run_with_words(session, *command, std::move(words));
  }
  std::vector<std::string> words;
  if (command->name == "delete") {
    words = split_words(statement).value_or(std::vector<std::string>(1));
    words.erase(words.begin());
  }
  return run_with_text(session, *command, text, words);
}

}  // namespace ashlar::tools
