#include "commands/script/interpreter.h"

#include <string>

#include "commands/core/session.h"
#include "commands/script/conversion.h"
#include "commands/script/library_loader.h"
#include "commands/script/lua_support.h"
#include "commands/script/sandbox.h"

namespace ashlar::redis::script_commands {
namespace {

// In the registry: a table from digests to functions, and from the ids of libraries to callbacks.
constexpr const char* kCompiledScripts = "scripts";
constexpr const char* kChunkName = "@user_script";
constexpr std::size_t kMaxSourceNameBytes = 128;

struct Compilation {
  const Script& script;
  Status status{};
};

void prepare_state(lua_State* lua) {
  open_sandbox(lua);
  lua_newtable(lua);
  add_redis_functions(lua);
  set_library(lua, "redis");
  lua_getglobal(lua, "redis");
  set_global(lua, "server");
  prepare_library_loader(lua);
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kCompiledScripts);
}

// Pushes the script's function, or pushes the compiler's message and returns false.
bool push_function(lua_State* lua, const Script& script) {
  const int top = lua_gettop(lua);
  lua_getfield(lua, LUA_REGISTRYINDEX, kCompiledScripts);
  push_text(lua, digest_text(script.digest));
  lua_rawget(lua, -2);
  if (lua_isnil(lua, -1)) {
    lua_pop(lua, 1);
    if (!compile(lua, script.code, kChunkName)) return false;
    push_text(lua, digest_text(script.digest));
    lua_pushvalue(lua, -2);
    lua_rawset(lua, top + 1);
  }
  lua_replace(lua, top + 1);
  return true;
}

Status compile_error(std::string_view message) {
  return command_error("ERR Error compiling script (new function): " + std::string(message));
}

int compile_script(lua_State* lua) {
  auto& compilation = *static_cast<Compilation*>(Vm::of(lua).context());
  if (!push_function(lua, compilation.script)) compilation.status = compile_error(to_text(lua, -1));
  return 0;
}

int list_library_functions(lua_State* lua) {
  if (!load_library(lua)) ScriptRun::of(lua).load_error = command_error(to_text(lua, -1));
  return 0;
}

// Pushes the function of a library, or pushes an error's text and returns false.
bool push_callback(lua_State* lua, const ScriptRun& run) {
  const int top = lua_gettop(lua);
  const std::string_view id(reinterpret_cast<const char*>(&run.library->id), sizeof(uint64_t));
  lua_getfield(lua, LUA_REGISTRYINDEX, kCompiledScripts);
  push_text(lua, id);
  lua_rawget(lua, -2);
  if (lua_isnil(lua, -1)) {
    if (!load_library(lua)) return false;
    push_text(lua, id);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, top + 1);
  }
  push_text(lua, run.function);
  lua_rawget(lua, -2);
  lua_replace(lua, top + 1);
  lua_settop(lua, top + 1);
  return true;
}

void push_array(lua_State* lua, Arguments elements) {
  lua_createtable(lua, static_cast<int>(elements.size()), 0);
  int index = 0;
  for (const std::string_view element : elements) {
    push_text(lua, element);
    lua_rawseti(lua, -2, ++index);
  }
}

// The message handler. Notes the innermost line of Lua, and returns the text of the error reply.
int describe_error(lua_State* lua) {
  ScriptRun& run = ScriptRun::of(lua);
  lua_Debug frame{};
  for (int level = 1; run.error_line <= 0 && lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    run.error_line = frame.currentline;
    run.error_source = std::string_view(frame.source).substr(0, kMaxSourceNameBytes);
  }
  run.has_raised_reply = lua_istable(lua, 1);
  if (run.has_raised_reply) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, 1);
    if (lua_isstring(lua, -1) == 0) lua_pushliteral(lua, "ERR unknown error");
    return 1;
  }
  lua_pushliteral(lua, "ERR ");
  lua_getglobal(lua, "tostring");
  lua_pushvalue(lua, 1);
  lua_call(lua, 1, 1);
  lua_concat(lua, 2);
  return 1;
}

// Does not call Lua.
void write_script_error(const ScriptRun& run, std::string_view message) {
  std::string place = " script: ";
  place += run.library != nullptr ? run.function : digest_text(run.script.digest);
  if (run.error_line > 0) {
    place += ", on " + run.error_source + ":" + std::to_string(run.error_line);
  } else if (run.library == nullptr && run.script.code.find('\n') == std::string_view::npos) {
    // A tail call such as `return redis.call(...)` leaves no frame of the script.
    place.append(", on ").append(kChunkName).append(":1");
  }
  place += '.';
  // The error of a command keeps its kind. A script's own text is passed on as it is.
  Error error = read_error(message);
  const bool has_kind = run.has_raised_reply && error.kind != ErrorKind::kOther;
  error.message += place;
  run.call.reply.error(has_kind ? write_error(std::move(error)) : std::string(message) + place);
}

int execute_script(lua_State* lua) {
  Vm& vm = Vm::of(lua);
  ScriptRun& run = ScriptRun::of(lua);
  lua_pushcfunction(lua, describe_error);
  const bool is_function = run.library != nullptr;
  if (!(is_function ? push_callback(lua, run) : push_function(lua, run.script))) {
    vm.set_failure(is_function ? command_error(to_text(lua, -1)) : compile_error(to_text(lua, -1)));
    vm.stop();
  }
  reset_sandbox(lua, run.call.session.random());
  push_array(lua, run.keys);
  push_array(lua, run.values);
  if (!is_function) {
    set_global(lua, "ARGV");
    set_global(lua, "KEYS");
  }
  const int result = lua_pcall(lua, is_function ? 2 : 0, 1, 1);
  if (result == LUA_ERRMEM) vm.stop_for_memory();
  if (result == 0) {
    write_value(lua, run.protocol, &run.call.reply);
  } else if (run.interruption.ok()) {
    // The message handler itself fails only for lack of stack.
    write_script_error(run, result == LUA_ERRRUN ? to_text(lua, -1) : "ERR stack overflow");
    run.call.command.counters.failed.fetch_add(1, std::memory_order_relaxed);
  }
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushnil(lua);
    set_global(lua, name);
  }
  return 0;
}

}  // namespace

Interpreter::Interpreter(const ScriptLimits* limits, std::size_t memory_divisor)
    : limits_(*limits), memory_divisor_(memory_divisor), vm_(prepare_state) {}

Status Interpreter::compile(const Script& script) {
  Compilation compilation{script};
  ASHLAR_TRY(run_killable(compile_script, &compilation, nullptr));
  return std::move(compilation.status);
}

Status Interpreter::list_functions(ScriptRun* run) {
  ASHLAR_TRY(run_killable(list_library_functions, run, &run->call.allowance()));
  return std::move(run->load_error);
}

Status Interpreter::execute(ScriptRun* run) {
  ASHLAR_TRY(run_killable(execute_script, run, &run->call.allowance()));
  ASHLAR_TRY(run->interruption);
  return run->call.reply.overflowed() ? run->call.keep_going() : Status();
}

bool Interpreter::kill() {
  const Locked lock(mutex_);
  killed_ = is_running_;
  return is_running_;
}

Status Interpreter::run_killable(lua_CFunction body, void* context, Allowance* allowance) {
  set_running(true);
  const Budget budget{limits_.time_ms, limits_.memory_bytes / memory_divisor_, &killed_, allowance,
                      memory_divisor_ > 1};
  Status status = vm_.run(budget, body, context);
  set_running(false);
  return status;
}

void Interpreter::set_running(bool is_running) {
  const Locked lock(mutex_);
  is_running_ = is_running;
  killed_.store(false, std::memory_order_relaxed);
}

}  // namespace ashlar::redis::script_commands
