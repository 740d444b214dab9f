// The libraries that scripts get besides LuaJIT's own.
#pragma once

#include <lua.hpp>

namespace ashlar::redis::script_commands {

// Each adds its members to the table on top of the stack.

// string.find, match, gmatch and gsub. LuaJIT's own can take exponential time and cannot be
// stopped.
void add_pattern_functions(lua_State* lua);
void add_cjson_functions(lua_State* lua);
void add_cmsgpack_functions(lua_State* lua);
void add_struct_functions(lua_State* lua);

// Undoes a script's changes to the settings of cjson.
void reset_cjson(lua_State* lua);

}  // namespace ashlar::redis::script_commands
