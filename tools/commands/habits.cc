#include "tools/commands/habits.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <initializer_list>

#include "filter/filter.h"
#include "tools/format/units.h"
#include "tools/input/words.h"
#include "tools/query/query_grammar.h"
#include "tools/query/query_scanner.h"

namespace ashlar::tools {

namespace {

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool names_a_path(std::string_view usage) {
  return usage.find("FILE") != usage.npos || usage.find("FOLDER") != usage.npos;
}

bool is_valid_query(std::string_view command, std::string_view text) {
  const auto query = parse_query(command, text);
  return query.ok() && Filter::parse(query->filter).ok();
}

bool is_terminator_at(std::string_view text, std::size_t at) {
  return text[at] == ';' &&
         (at + 1 == text.size() || std::string_view(" \t\r\n").find(text[at + 1]) != text.npos);
}

std::size_t find_terminator_in_query(std::string_view text) {
  for (QueryScanner scanner(text); scanner.peek().kind != QueryToken::Kind::kEnd;) {
    const QueryToken token = scanner.take();
    if (token.kind == QueryToken::Kind::kWord && is_terminator_at(text, token.end() - 1)) {
      return token.end() - 1;
    }
  }
  return text.npos;
}

// The prefix and the index name in a query, which may end with any character.
std::string names_in(const Command& command, std::string_view text) {
  const auto arguments = Arguments::parse_text(text, known_options(command));
  if (!arguments.ok() || arguments->size() == 0) return {};
  if (command.name == "index") {
    const auto index = parse_index_text((*arguments)[0]);
    return index.ok() ? index->options.prefix + index->name : std::string();
  }
  const auto query = parse_query(command.name, (*arguments)[0]);
  return query.ok() ? query->prefix : std::string();
}

}  // namespace

std::string expand_home(const std::string& path) {
  const char* const home = std::getenv("HOME");
  if (!path.starts_with("~/") || home == nullptr || *home == '\0') return path;
  return access("~", F_OK) == 0 ? path : home + path.substr(1);
}

void expand_paths(const Command& command, Arguments* arguments) {
  if (names_a_path(command.synopsis)) {
    for (std::size_t i = 0; i < arguments->size(); ++i) {
      arguments->replace(i, expand_home((*arguments)[i]));
    }
  }
  for (const CommandOption& option : command.options) {
    if (!names_a_path(option.value) || !arguments->has(option.name)) continue;
    arguments->set(option.name, expand_home(std::string(arguments->value(option.name))));
  }
}

std::string with_skip_for_offset(std::string_view command, const std::string& text) {
  std::size_t at = text.npos;
  for (QueryScanner scanner(text); scanner.peek().kind != QueryToken::Kind::kEnd;) {
    const QueryToken token = scanner.take();
    if (token.is_word("offset") && parse_count(scanner.peek().text).ok()) at = token.at;
  }
  // A field may have that name: append offset 5.
  if (at == text.npos || is_valid_query(command, text)) return text;
  return std::string(text).replace(at, std::string_view("offset").size(), "skip");
}

bool takes_dash_h_for_help(const Command& command) {
  if (command.maximum_words == 0 || command.minimum_words > 1) return true;
  if (command.takes_text) return command.minimum_words > 0;
  if (is_among(command.name, {"import", "inspect", "backups"})) return access("-h", F_OK) != 0;
  return is_among(command.name, {"cas", "sim", "help"});
}

std::size_t find_terminator(const Command& command, std::string_view text) {
  if (command.takes_text) return find_terminator_in_query(text);
  char quote = '\0';
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\' && quote != '\'') {
      ++at;
    } else if (quote != '\0') {
      if (text[at] == quote) quote = '\0';
    } else if (text[at] == '"' || text[at] == '\'') {
      quote = text[at];
    } else if (is_terminator_at(text, at)) {
      return at;
    }
  }
  return text.npos;
}

bool ends_with_terminator(const Command& command, std::string_view text) {
  if (command.takes_text) {
    const std::string names = names_in(command, text);
    return names.empty() || names == names_in(command, text.substr(0, text.size() - 1));
  }
  // With the name in front, a first argument that starts with # is no comment.
  const auto words = split_words(std::string(command.name).append(text));
  if (!words.ok()) return true;
  const auto arguments =
      Arguments::parse({words->begin() + 1, words->end()}, known_options(command));
  if (!arguments.ok() || arguments->size() > command.maximum_words) return true;
  const auto ends_number = [&](const CommandOption& option) {
    return is_among(option.value, {"N", "TIME"}) && arguments->value(option.name).ends_with(';');
  };
  return std::ranges::any_of(command.options, ends_number) || command.name == "help" ||
         (is_among(command.name, {"increment", "expire", "setpath"}) &&
          arguments->size() == command.maximum_words && arguments->words().back().ends_with(';'));
}

bool is_unlike_a_key(std::string_view word) {
  if (word.empty() || std::string_view(":/._-|#*%").find(word.back()) != word.npos) return true;
  if (Filter::parse(word).ok()) return true;
  const auto clauses = clause_words("delete");
  for (QueryScanner scanner(word); scanner.peek().kind != QueryToken::Kind::kEnd;) {
    const QueryToken token = scanner.take();
    if (token.kind == QueryToken::Kind::kSign && word.find(' ') != word.npos) return true;
    if (std::ranges::any_of(clauses, [&](auto clause) { return token.is_word(clause); })) {
      return true;
    }
  }
  return false;
}

}  // namespace ashlar::tools
