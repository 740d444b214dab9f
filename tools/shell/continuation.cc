#include "tools/shell/continuation.h"

#include <algorithm>

#include "tools/commands/calls.h"
#include "tools/commands/command.h"
#include "tools/input/call_syntax.h"
#include "tools/input/words.h"
#include "tools/query/query_scanner.h"

namespace ashlar::tools {

namespace {

bool is_unfinished_query(std::string_view text) {
  int open_brackets = 0;
  QueryScanner scanner(text);
  while (scanner.peek().kind != QueryToken::Kind::kEnd) {
    const QueryToken token = scanner.take();
    // Only what is not closed reaches over the line end.
    if (token.end() == text.size()) return true;
    if (token.kind == QueryToken::Kind::kOpen) ++open_brackets;
    if (token.kind == QueryToken::Kind::kClose) --open_brackets;
  }
  return open_brackets > 0;
}

}  // namespace

bool is_unfinished(std::string_view command) {
  if (is_call(command)) return bracket_balance(command) > 0;
  constexpr std::string_view kSpaces = " \t\r\n";
  command.remove_prefix(std::min(command.find_first_not_of(kSpaces), command.size()));
  const std::string_view name = command.substr(0, command.find_first_of(kSpaces));
  const Command* known = resolve_command(name);
  if (known == nullptr) return false;
  return known->takes_text ? is_unfinished_query(command.substr(name.size()))
                           : has_open_word(command);
}

}  // namespace ashlar::tools
