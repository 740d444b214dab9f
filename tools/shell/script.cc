#include <fmt/format.h>

#include "tools/io/exit_code.h"
#include "tools/io/input_file.h"
#include "tools/io/interrupt.h"
#include "tools/io/words.h"
#include "tools/shell/shell.h"

namespace ashlar::tools {

int run_script(Session& session) {
  const auto input = InputFile::open("-").value();
  std::string line;
  int code = kExitOk;
  for (uint64_t number = 1; code <= kExitNo && !session.leaving(); ++number) {
    const auto more = interrupted() ? interrupted_error() : input->read_line(&line);
    const std::string where = fmt::format("line {}", number);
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
