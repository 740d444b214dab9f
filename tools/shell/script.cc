#include <fmt/format.h>

#include "base/try.h"
#include "tools/commands/calls.h"
#include "tools/import/transcode.h"
#include "tools/input/call_syntax.h"
#include "tools/input/input_file.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "tools/output/exit_code.h"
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
  // Not only in the first line, as scripts may be concatenated.
  if (statement->starts_with(kUtf8Mark)) {
    statement->erase(0, kUtf8Mark.size());
  } else if (const std::string_view encoding = marked_encoding(*statement); !encoding.empty()) {
    return Status::invalid_argument(fmt::format(
        "the script is in {0}; convert it: iconv -f {0} -t UTF-8 FILE | ashlar DB", encoding));
  }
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
