// What the commands of scripts and of functions share.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "commands/core/call.h"
#include "commands/script/interpreter_pool.h"
#include "commands/script/script_cache.h"

namespace ashlar::redis::script_commands {

// Threads: any.
struct Scripting {
  Scripting(const CommandTable& commands, const ScriptLimits* limits, ScriptLog script_log)
      : table(commands), log(std::move(script_log)), interpreters(limits) {}

  const CommandTable& table;
  const ScriptLog log;
  InterpreterPool interpreters;
  ScriptCache cache;
};

inline constexpr CommandFlags kUsesLua = kWriterThread | kNoScript;
inline constexpr CommandFlags kReadingScript = kOffLoop | kNoScript | kRead | kScript;

// The third argument. `error` replaces the text for one that is no integer.
Result<std::size_t> key_count(const Call& call, std::string_view error = {});
// Whether only SYNC or ASYNC follows the subcommand.
bool has_valid_flush_mode(Arguments args);
Status refuse_write_flag();
// The handler of SCRIPT KILL and FUNCTION KILL.
Status kill_scripts(Scripting& scripting, Call& call);

// FUNCTION, FCALL and FCALL_RO.
void add_functions(CommandTable* table, const std::shared_ptr<Scripting>& scripting);

}  // namespace ashlar::redis::script_commands
