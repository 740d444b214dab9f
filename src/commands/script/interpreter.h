// Compiles and runs scripts.
#pragma once

#include <atomic>

#include "base/mutex.h"
#include "commands/script/redis_library.h"
#include "commands/script/script_commands.h"
#include "commands/script/vm.h"

namespace ashlar::redis::script_commands {

// Compiled scripts are kept in the Lua state, and are compiled again after that was discarded.
//
// Threads: any may call kill(); the other calls are for one thread at a time.
class Interpreter {
 public:
  // `limits` must outlive it. Scripts get that fraction of their memory limit; one that needs more
  // than a proper fraction fails with kTooLarge.
  explicit Interpreter(const ScriptLimits* limits, std::size_t memory_divisor = 1);

  // Fails with Redis's error if the script does not compile.
  Status compile(const Script& script);
  // Runs the code of run->library, and fills run->registered. Fails with Redis's error.
  Status list_functions(ScriptRun* run);
  // Writes the script's result or its error as the reply. Fails if the script was stopped: its
  // writes must then be undone.
  Status execute(ScriptRun* run);
  // Stops the running script. False if there is none.
  bool kill();
  void forget_scripts() { vm_.discard(); }

 private:
  Status run_killable(lua_CFunction body, void* context, Allowance* allowance);
  void set_running(bool is_running);

  const ScriptLimits& limits_;
  const std::size_t memory_divisor_;
  Vm vm_;
  Mutex mutex_;  // orders kill() with the start and end of a run
  bool is_running_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::atomic<bool> killed_{false};
};

}  // namespace ashlar::redis::script_commands
