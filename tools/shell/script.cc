#include <fmt/format.h>

#include "base/try.h"
#include "tools/commands/calls.h"
#include "tools/io/call_syntax.h"
#include "tools/io/exit_code.h"
#include "tools/io/input_file.h"
#include "tools/io/interrupt.h"
#include "tools/io/words.h"
#include "tools/shell/shell.h"

namespace ashlar::tools {

namespace {

// Reads one line, or all lines of a call whose brackets span several. Adds their number to *lines.
// False at the end of the input.
Result<bool> read_script_statement(InputFile& input, std::string* statement, uint64_t* lines) {
  if (interrupted()) return interrupted_error();
  ASHLAR_TRY_ASSIGN(bool more, input.read_line(statement));
  if (!more) return false;
  ++*lines;
  if (statement->starts_with("\xff\xfe") || statement->starts_with("\xfe\xff")) {
    return Status::invalid_argument(
        "the script is in UTF-16; convert it: iconv -f UTF-16 -t UTF-8 FILE | ashlar DB");
  }
  // Not only in the first line, as scripts may be concatenated.
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (statement->starts_with(kByteOrderMark)) statement->erase(0, kByteOrderMark.size());
  int64_t open_brackets = is_call(*statement) ? bracket_balance(*statement) : 0;
  std::string line;
  while (open_brackets > 0 && statement->size() <= kMaximumCallBytes) {
    ASHLAR_TRY_ASSIGN(more, input.read_line(&line));
    if (!more) break;
    ++*lines;
    open_brackets += bracket_balance(line);
    statement->append("\n").append(line);
  }
  return true;
}

}  // namespace

int run_script(Session& session) {
  const auto input = InputFile::open("-").value();
  session.mark_as_script();
  std::string line;
  int code = kExitOk;
  for (uint64_t lines = 0; code <= kExitNo && !session.leaving();) {
    const std::string where = fmt::format("line {}", lines + 1);
    const auto more = read_script_statement(*input, &line, &lines);
    if (!more.ok()) {
      session.out().failure(more.status(), where);
      return exit_code(more.status());
    }
    if (!*more) break;
    release_interrupts();
    if (!is_blank_line(line)) code = session.run_line(line, where);
  }
  if (code > kExitNo || !session.has_uncommitted()) return code;
  session.out().failure(Status::invalid_argument("the script ends without commit"));
  return kExitUsage;
}

}  // namespace ashlar::tools
