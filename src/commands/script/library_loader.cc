#include "commands/script/library_loader.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "commands/script/conversion.h"
#include "commands/script/lua_support.h"
#include "commands/script/redis_library.h"
#include "commands/script/sandbox.h"

namespace ashlar::redis::script_commands {
namespace {

// Keys in the registry. The second is set only while a library is loaded.
constexpr const char* kLoadingGlobals = "loading globals";
constexpr const char* kRegisteredCallbacks = "callbacks";

// The arguments of redis.register_function(), whose values stay on the stack.
struct Registration {
  std::optional<std::string_view> name;
  std::optional<std::string_view> description;
  int callback = 0;  // a stack index
  uint8_t flags = 0;
};

// The functions below return the text of an error, or null.
const char* read_function_flags(lua_State* lua, int table, uint8_t* flags) {
  if (!lua_istable(lua, table)) {
    return "ERR flags argument to redis.register_function must be a table representing function "
           "flags";
  }
  for (int i = 1; lua_rawgeti(lua, table, i), !lua_isnil(lua, -1); ++i) {
    const std::string_view text = to_text(lua, -1);
    const auto* const flag = std::ranges::find_if(
        kScriptFlags, [&](std::string_view name) { return is_word(text, name); });
    if (flag == kScriptFlags.end()) return "ERR unknown flag given";
    *flags |= static_cast<uint8_t>(1U << (flag - kScriptFlags.begin()));
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return nullptr;
}

// The name and the value are on top of the stack. A callback is moved to index 2.
const char* read_named_argument(lua_State* lua, Registration* registration) {
  if (lua_type(lua, -2) != LUA_TSTRING) {
    return "ERR named argument key given to redis.register_function is not a string";
  }
  const std::string_view key = to_text(lua, -2);
  const bool is_text = lua_type(lua, -1) == LUA_TSTRING;
  if (is_word(key, "flags")) return read_function_flags(lua, lua_gettop(lua), &registration->flags);
  if (is_word(key, "function_name")) {
    if (!is_text) {
      return "ERR function_name argument given to redis.register_function must be a string";
    }
    registration->name = to_text(lua, -1);
  } else if (is_word(key, "description")) {
    if (!is_text) {
      return "ERR description argument given to redis.register_function must be a string";
    }
    registration->description = to_text(lua, -1);
  } else if (is_word(key, "callback")) {
    if (!lua_isfunction(lua, -1)) {
      return "ERR callback argument given to redis.register_function must be a function";
    }
    lua_pushvalue(lua, -1);
    lua_replace(lua, 2);
    registration->callback = 2;
  } else {
    return "ERR unknown argument given to redis.register_function";
  }
  return nullptr;
}

const char* read_named_arguments(lua_State* lua, Registration* registration) {
  if (!lua_istable(lua, 1)) {
    return "ERR calling redis.register_function with a single argument is only applicable to Lua "
           "table (representing named arguments).";
  }
  for (lua_settop(lua, 3); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    if (const char* error = read_named_argument(lua, registration)) return error;
  }
  if (!registration->name) return "ERR redis.register_function must get a function name argument";
  return registration->callback == 0 ? "ERR redis.register_function must get a callback argument"
                                     : nullptr;
}

const char* read_registration(lua_State* lua, Registration* registration) {
  if (lua_gettop(lua) == 1) return read_named_arguments(lua, registration);
  if (lua_gettop(lua) != 2) return "ERR wrong number of arguments to redis.register_function";
  if (lua_isstring(lua, 1) == 0) {
    return "ERR first argument to redis.register_function must be a string";
  }
  registration->name = to_text(lua, 1);
  registration->callback = 2;
  return lua_isfunction(lua, 2)
             ? nullptr
             : "ERR second argument to redis.register_function must be a function";
}

const char* add_callback(lua_State* lua) {
  Registration registration;
  if (const char* error = read_registration(lua, &registration)) return error;
  const std::string_view name = registration.name.value_or("");
  lua_getfield(lua, LUA_REGISTRYINDEX, kRegisteredCallbacks);
  if (lua_isnil(lua, -1)) {
    return "ERR redis.register_function can only be called on FUNCTION LOAD command";
  }
  if (!is_function_name(name)) return kBadFunctionName;
  push_text(lua, name);
  lua_rawget(lua, -2);
  if (!lua_isnil(lua, -1)) return "ERR Function already exists in the library";
  push_text(lua, name);
  lua_pushvalue(lua, registration.callback);
  lua_rawset(lua, -4);
  std::vector<Function>* const registered = ScriptRun::of(lua).registered;
  if (registered == nullptr) return nullptr;
  Vm::of(lua).hold(
      lua, 2 * sizeof(Function) + name.size() + registration.description.value_or("").size());
  registered->push_back({std::string(name), std::optional<std::string>(registration.description),
                         registration.flags});
  return nullptr;
}

int register_function(lua_State* lua) {
  const char* const error = add_callback(lua);
  if (error == nullptr) return 0;
  push_tagged_text(lua, "err", error);
  return lua_error(lua);
}

// Replaces the error on top of the stack by its text, after `prefix`.
bool fail_loading(lua_State* lua, const char* prefix) {
  lua_pushstring(lua, prefix);
  lua_insert(lua, -2);
  if (lua_isstring(lua, -1) == 0) {
    lua_pop(lua, 1);
    lua_pushliteral(lua, "unknown error");
  }
  lua_concat(lua, 2);
  return false;
}

}  // namespace

void prepare_library_loader(lua_State* lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  set_functions(lua, {{"register_function", register_function}});
  lua_getglobal(lua, "redis");
  for (const char* name : {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
                           "REDIS_VERSION", "REDIS_VERSION_NUM"}) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
  make_strict_view(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "server");
  lua_setfield(lua, -2, "redis");
  make_strict_view(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kLoadingGlobals);
}

bool load_library(lua_State* lua) {
  lua_newtable(lua);
  if (!compile(lua, ScriptRun::of(lua).script.code, "@user_function")) {
    return fail_loading(lua, "ERR Error compiling function: ");
  }
  lua_pushvalue(lua, -2);
  lua_setfield(lua, LUA_REGISTRYINDEX, kRegisteredCallbacks);
  lua_getfield(lua, LUA_REGISTRYINDEX, kLoadingGlobals);
  show_globals(lua);
  const int result = lua_pcall(lua, 0, 0, 0);
  if (result == LUA_ERRMEM) Vm::of(lua).stop_for_memory();
  lua_pushnil(lua);
  show_globals(lua);
  lua_pushnil(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kRegisteredCallbacks);
  if (result == 0) return true;
  if (!lua_istable(lua, -1)) return fail_loading(lua, "ERR Error registering functions: ERR ");
  lua_pushliteral(lua, "err");
  lua_rawget(lua, -2);
  return fail_loading(lua, "ERR Error registering functions: ");
}

}  // namespace ashlar::redis::script_commands
