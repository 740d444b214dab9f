// Conversions between replies and Lua values, by Redis's rules.
#pragma once

#include <lua.hpp>
#include <string_view>

#include "resp/reply.h"

namespace ashlar::redis::script_commands {

// Pushes {field = text}: with "err" an error reply, with "ok" a status.
void push_tagged_text(lua_State* lua, const char* field, std::string_view text);

// Pushes the value of one complete reply, which Reply has written.
void push_reply(lua_State* lua, std::string_view frames);

// Writes the value on top of the stack, and ends early if the reply overflows. Calls no
// metamethods. `script_protocol` is what the script has chosen with redis.setresp().
void write_value(lua_State* lua, Protocol script_protocol, Reply* reply);

}  // namespace ashlar::redis::script_commands
