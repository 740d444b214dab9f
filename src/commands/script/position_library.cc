// The standard functions that take positions and counts. LuaJIT turns an argument beyond 32 bits
// into INT_MIN. Lua 5.1 has 64 bits for a position in a string, and otherwise takes the low 32.
#include <climits>

#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

// A negative position counts from the end. The result is not negative.
int64_t string_position(double number, std::string_view text) {
  const int64_t position = to_int64(number);
  return position >= 0 ? position : std::max<int64_t>(0, position + std::ssize(text) + 1);
}

std::string_view string_slice(std::string_view text, double from, double to) {
  const int64_t first = std::max<int64_t>(1, string_position(from, text));
  const int64_t last = std::min<int64_t>(std::ssize(text), string_position(to, text));
  if (first > last) return {};
  return {text.begin() + (first - 1), text.begin() + last};
}

int string_sub(lua_State* lua) {
  const std::string_view text = check_text(lua, 1);
  const double from = luaL_checknumber(lua, 2);
  push_text(lua, string_slice(text, from, luaL_optnumber(lua, 3, -1)));
  return 1;
}

int string_byte(lua_State* lua) {
  const std::string_view text = check_text(lua, 1);
  const double from = luaL_optnumber(lua, 2, 1);
  const std::string_view bytes = string_slice(text, from, luaL_optnumber(lua, 3, from));
  const auto count = static_cast<int>(bytes.size());
  luaL_checkstack(lua, count, "string slice too long");
  for (const char byte : bytes) lua_pushinteger(lua, static_cast<unsigned char>(byte));
  return count;
}

int string_char(lua_State* lua) {
  const int count = lua_gettop(lua);
  TextBuilder out(lua);
  for (int argument = 1; argument <= count; ++argument) {
    const int code = check_int(lua, argument);
    luaL_argcheck(lua, code >= 0 && code <= UCHAR_MAX, argument, "invalid value");
    out.add(static_cast<char>(code));
  }
  out.push();
  return 1;
}

int string_rep(lua_State* lua) {
  check_text(lua, 1);
  lua_pushinteger(lua, check_int(lua, 2));
  lua_replace(lua, 2);
  return call_replaced(lua);
}

int check_array_length(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

int table_concat(lua_State* lua) {
  const std::string_view separator = lua_isnoneornil(lua, 2) ? "" : check_text(lua, 2);
  const int length = check_array_length(lua);
  const int first = optional_int(lua, 3, 1);
  const int last = optional_int(lua, 4, length);
  Vm& vm = Vm::of(lua);
  TextBuilder out(lua);
  const int element = lua_gettop(lua) + 1;
  for (int64_t index = first; index <= last; ++index, lua_pop(lua, 1)) {
    vm.spend(lua, 8);
    lua_rawgeti(lua, 1, static_cast<int>(index));
    if (lua_isstring(lua, element) == 0) {
      raise_error(lua, "invalid value (%s) at index %d in table for 'concat'",
                  luaL_typename(lua, element), static_cast<int>(index));
    }
    if (index > first) out.add(separator);
    out.add(check_text(lua, element));
  }
  out.push();
  return 1;
}

// A read-only table is empty, so nothing is removed from it.
int table_remove(lua_State* lua) {
  const int length = check_array_length(lua);
  const int position = optional_int(lua, 2, length);
  if (position < 1 || position > length) return 0;
  lua_settop(lua, 1);
  lua_pushinteger(lua, position);
  return call_replaced(lua);
}

int base_unpack(lua_State* lua) {
  const int length = check_array_length(lua);
  const int first = optional_int(lua, 2, 1);
  const auto count = static_cast<int>(
      std::clamp<int64_t>(int64_t{optional_int(lua, 3, length)} - first + 1, 0, INT_MAX));
  if (lua_checkstack(lua, count) == 0) raise_error(lua, "too many results to unpack");
  for (int offset = 0; offset < count; ++offset) lua_rawgeti(lua, 1, first + offset);
  return count;
}

int base_select(lua_State* lua) {
  const int count = lua_gettop(lua) - 1;
  if (lua_type(lua, 1) == LUA_TSTRING && to_text(lua, 1).starts_with('#')) {
    lua_pushinteger(lua, count);
    return 1;
  }
  const int position = check_int(lua, 1);
  luaL_argcheck(lua, position != 0 && position >= -count, 1, "index out of range");
  return position < 0 ? -position : std::max(0, count - position + 1);
}

}  // namespace

void add_string_positions(lua_State* lua) {
  set_functions(lua, {{"byte", string_byte}, {"char", string_char}, {"sub", string_sub}});
  set_closure(lua, "rep", string_rep, "rep");
}

void add_table_positions(lua_State* lua) {
  set_functions(lua, {{"concat", table_concat}});
  set_closure(lua, "remove", table_remove, "remove");
}

void add_base_positions(lua_State* lua) {
  set_functions(lua, {{"select", base_select}, {"unpack", base_unpack}});
}

}  // namespace ashlar::redis::script_commands
