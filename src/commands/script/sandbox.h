// The environment that scripts run in. Nothing in it can be changed, so no script affects the next.
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <string_view>

namespace ashlar::redis::script_commands {

// Creates the globals of a new state, except `redis`.
void open_sandbox(lua_State* lua);
// Resets the random numbers and the settings of libraries. Call it before each script.
void reset_sandbox(lua_State* lua, uint64_t random_seed);

// Both pop a value and make it a global. A library is a table, which becomes read-only.
void set_global(lua_State* lua, const char* name);
void set_library(lua_State* lua, const char* name);

// Replaces the table on top of the stack by a read-only view, in which reading a missing member is
// an error. A state keeps its views for good.
void make_strict_view(lua_State* lua);
// Pops such a view, whose members are then the only globals that code can read. Nil undoes this.
void show_globals(lua_State* lua);

// Pushes the function, or pushes a message and returns false. Bytecode is refused.
bool compile(lua_State* lua, std::string_view source, const char* chunk_name);

}  // namespace ashlar::redis::script_commands
