// The `redis` table of scripts.
#pragma once

#include <lua.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "commands/core/call.h"
#include "commands/core/command_table.h"
#include "commands/script/function_catalogue.h"
#include "commands/script/script.h"
#include "commands/script/script_commands.h"

namespace ashlar::redis::script_commands {

// One execution of a script: the context of its Vm::run(). It owns all that has a destructor.
struct ScriptRun {
  const Call& call;
  const CommandTable& table;
  const ScriptLog& log;
  const Script& script;
  Arguments keys{};
  Arguments values{};
  bool is_read_only = false;
  // Set if `script` is the code of a library. It either runs a function, or lists its functions.
  const Library* library = nullptr;
  std::string_view function{};
  std::vector<Function>* registered = nullptr;
  Status load_error{};

  int database = call.database;
  Protocol protocol = Protocol::kResp2;
  int log_lines = 0;
  std::size_t prefetched_keys = 0;
  // The kBusy after which the request runs again. It is raised as a Lua error, because Vm::stop()
  // would discard the compiled scripts.
  Status interruption{};
  // Of the command that is being called.
  std::vector<std::string_view> arguments{};
  std::string reply{};
  // Where an error was raised; the line is 0 if that is unknown.
  std::string error_source{};
  int error_line = 0;
  bool has_raised_reply = false;  // the error was a table with the text of an error reply

  static ScriptRun& of(lua_State* lua);
};

// Adds the members to the table on top of the stack.
void add_redis_functions(lua_State* lua);

}  // namespace ashlar::redis::script_commands
