// Runs the code of a function library, which can only register its functions.
#pragma once

#include <lua.hpp>

namespace ashlar::redis::script_commands {

// Call it once for a new state, after `redis` was set.
void prepare_library_loader(lua_State* lua);

// Runs the library of the ScriptRun, and adds its functions to ScriptRun::registered if that is
// set. Pushes a table from names to callbacks, or pushes an error's text and returns false.
bool load_library(lua_State* lua);

}  // namespace ashlar::redis::script_commands
