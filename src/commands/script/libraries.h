// The libraries that scripts get besides LuaJIT's own.
#pragma once

#include <lua.hpp>

namespace ashlar::redis::script_commands {

// Each adds its members to the table on top of the stack.

// string.find, match, gmatch and gsub. LuaJIT's own can take exponential time and cannot be
// stopped.
void add_pattern_functions(lua_State* lua);
// string.format.
void add_format_function(lua_State* lua);
// tonumber and tostring.
void add_number_conversions(lua_State* lua);
// string.byte, char, sub and rep. The table has LuaJIT's rep.
void add_string_positions(lua_State* lua);
// table.concat and remove. The table has LuaJIT's remove.
void add_table_positions(lua_State* lua);
// select and unpack.
void add_base_positions(lua_State* lua);
void add_cjson_functions(lua_State* lua);
void add_cmsgpack_functions(lua_State* lua);
void add_struct_functions(lua_State* lua);

// Undoes a script's changes to the settings of cjson.
void reset_cjson(lua_State* lua);

}  // namespace ashlar::redis::script_commands
