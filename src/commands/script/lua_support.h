// Small helpers for C functions that Lua calls. None has a destructor; vm.h says why.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <string_view>

#include "commands/script/vm.h"

namespace ashlar::redis::script_commands {

// Of tables in replies, JSON and MessagePack.
inline constexpr int kMaxNesting = 1000;

// Raises a Lua error. The format is that of lua_pushfstring().
template <typename... Values>
[[noreturn]] void raise_error(lua_State* lua, const char* format, Values... values) {
  luaL_error(lua, format, values...);
  std::abort();
}

// Empty unless the value is a string or a number.
inline std::string_view to_text(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return text == nullptr ? std::string_view("") : std::string_view(text, size);
}

// Pushes the number as printf's %.14g writes it. LuaJIT's own conversion rounds ties differently.
inline void push_number_text(lua_State* lua, double number) {
  std::array<char, 32> text{};
  const char* const end =
      std::to_chars(text.begin(), text.end(), number, std::chars_format::general, 14).ptr;
  lua_pushlstring(lua, text.data(), static_cast<std::size_t>(end - text.data()));
}

// `index` is positive. A number there is replaced by its text.
inline std::string_view check_text(lua_State* lua, int index) {
  if (lua_type(lua, index) == LUA_TNUMBER) {
    push_number_text(lua, lua_tonumber(lua, index));
    lua_replace(lua, index);
  }
  std::size_t size = 0;
  const char* text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

inline void push_text(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}

// Truncates. NaN and numbers out of range give INT64_MIN, as in Redis on x86.
inline int64_t to_int64(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? static_cast<int64_t>(number) : INT64_MIN;
}

// Returns the low 32 bits of an argument, as Lua 5.1 does.
inline int check_int(lua_State* lua, int index) {
  return static_cast<int>(to_int64(luaL_checknumber(lua, index)));
}

inline int optional_int(lua_State* lua, int index, int otherwise) {
  return lua_isnoneornil(lua, index) ? otherwise : check_int(lua, index);
}

// Adds functions to the table on top of the stack.
inline void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

// In the table on top of the stack, sets `name` to a closure over the member `upvalue`.
inline void set_closure(lua_State* lua, const char* name, lua_CFunction function,
                        const char* upvalue) {
  lua_getfield(lua, -1, upvalue);
  lua_pushcclosure(lua, function, 1);
  lua_setfield(lua, -2, name);
}

// Calls the replaced function, which is the upvalue, with all values on the stack.
inline int call_replaced(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

// Builds a string in Lua's memory. It takes one stack slot; unlike with luaL_Buffer, the stack
// above that slot may be used freely.
class TextBuilder {
 public:
  explicit TextBuilder(lua_State* lua) : lua_(lua), slot_(lua_gettop(lua) + 1) { lua_pushnil(lua); }
  TextBuilder(const TextBuilder&) = delete;
  TextBuilder& operator=(const TextBuilder&) = delete;

  std::size_t size() const { return size_; }
  void add(std::string_view text) {
    if (text.size() > capacity_ - size_) grow(size_ + text.size());
    std::copy(text.begin(), text.end(), data_ + size_);
    size_ += text.size();
  }
  void add(char byte) { add(std::string_view(&byte, 1)); }
  void push() const {
    Vm::of(lua_).require(lua_, size_);
    lua_pushlstring(lua_, data_, size_);
  }

 private:
  void grow(std::size_t needed) {
    capacity_ = std::max(needed, 2 * capacity_);
    Vm::of(lua_).require(lua_, capacity_);
    auto* larger = static_cast<char*>(lua_newuserdata(lua_, capacity_));
    std::copy_n(data_, size_, larger);
    data_ = larger;
    lua_replace(lua_, slot_);
  }

  lua_State* lua_;
  int slot_;
  std::array<char, 256> first_{};
  char* data_ = first_.data();
  std::size_t size_ = 0;
  std::size_t capacity_ = first_.size();
};

}  // namespace ashlar::redis::script_commands
