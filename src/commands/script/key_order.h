// A fixed order for the keys of tables. LuaJIT places a string key by a random id that the string
// gets when it is created, so the order of lua_next() differs between equal tables.
#pragma once

#include <lua.hpp>

namespace ashlar::redis::script_commands {

// Pushes an array of the keys of the table at the positive index `table`, and returns its length.
// Array indexes come first, then other numbers, booleans and strings, each in ascending order.
int push_sorted_keys(lua_State* lua, int table);

// Pushes an iterator for pairs() that follows push_sorted_keys(). Returns false and pushes nothing
// if the table's own order is fixed already, or if the table is too large to sort for every loop.
bool push_sorted_iterator(lua_State* lua, int table);

// Sorts the members of all objects in the output of Lua CJSON, which is on top of the stack.
void sort_json_members(lua_State* lua);

}  // namespace ashlar::redis::script_commands
