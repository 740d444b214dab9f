#include "tools/shell/shell.h"

#include <fmt/format.h>

#include <clocale>
#include <cstdlib>

#include "client/url.h"
#include "tools/input/interrupt.h"
#include "tools/input/words.h"
#include "tools/output/exit_code.h"
#include "tools/shell/continuation.h"
#include "tools/shell/line_editor.h"

namespace ashlar::tools {

namespace {

void greet(const Session& session) {
  const std::string_view state = !session.is_open() ? " (made when it is first written to)"
                                 : session.options().read_only ? " (read-only)"
                                                               : "";
  session.out().note(fmt::format("ashlar {} on {}{}. 'help' lists the commands, 'exit' leaves.",
                                 ASHLAR_VERSION, session.path(), state));
}

// Reads on while a quote or a bracket is open. Control-C drops all of it, and two empty lines end
// it, so that nobody is caught in a command that is wrong. False at the end of the input.
bool read_command(LineEditor& editor, std::string* command) {
  command->clear();
  std::string line;
  do {
    const LineEditor::Input input = editor.read(*command, &line);
    if (input != LineEditor::Input::kLine) {
      const bool is_end = input == LineEditor::Input::kEnd && command->empty();
      command->clear();
      return !is_end;
    }
    *command += line;
  } while (is_unfinished(*command) && !command->ends_with("\n\n\n"));
  return true;
}

}  // namespace

int run_shell(Session& session) {
  // Where the locale has no other characters than ASCII's, or is not installed, the editor drops
  // them.
  if (std::setlocale(LC_CTYPE, "") == nullptr || MB_CUR_MAX == 1) {
    std::setlocale(LC_CTYPE, "C.UTF-8");
  }
  // Others may write while the person thinks.
  session.follow_others();
  const Status status = session.open(Access::kRead);
  const bool is_missing = status.is(StatusCode::kNotFound);
  const bool may_create = session.options().create_if_missing && !session.options().read_only;
  if (!status.ok() && !(is_missing && may_create)) {
    session.out().failure(status);
    return is_missing ? kExitNoDatabase : exit_code(status);
  }
  greet(session);
  catch_interrupts();
  LineEditor editor(session);
  std::string command;
  while (!session.leaving() && !terminated() && read_command(editor, &command)) {
    if (is_blank_line(command)) continue;
    editor.remember(client::hide_passwords(command));
    session.run_line(command);
  }
  return kExitOk;
}

}  // namespace ashlar::tools
