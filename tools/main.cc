// The `ashlar` program: `ashlar DB` is a shell, `ashlar DB COMMAND …` runs one command.
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <exception>

#include "client/program_arguments.h"
#include "tools/command_line.h"
#include "tools/commands/session.h"
#include "tools/output/exit_code.h"
#include "tools/shell/shell.h"

namespace ashlar::tools {

namespace {

// Many shells allow 1024 open files, though more can be had for the asking. A reader needs all
// files of the database open, to have them when a writer beside it removes some.
void take_all_descriptors() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &files);
}

int run(int argc, char** argv) {
  const client::ProgramArguments arguments(argc, argv);
  take_all_descriptors();
  int exit_code = kExitOk;
  const auto line = parse_command_line(argc, arguments.values(), &exit_code);
  if (!line) return exit_code;
  Session session = line->server ? Session(*line->server, line->options, line->json)
                                 : Session(line->path, line->options, line->json);
  if (!line->words.empty()) return session.close(session.run(line->words));
  return session.close(isatty(STDIN_FILENO) != 0 ? run_shell(session) : run_script(session));
}

}  // namespace

}  // namespace ashlar::tools

int main(int argc, char** argv) {
  try {
    return ashlar::tools::run(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ashlar: %s\n", error.what());
    return ashlar::tools::kExitOutOfMemory;
  }
}
