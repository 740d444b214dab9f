#include "commands/script/conversion.h"

#include <charconv>

#include "commands/script/key_order.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

// Replaces the value on top of the stack by {field = value}.
void wrap_in_table(lua_State* lua, const char* field) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, field);
}

template <typename Number>
Number number_in_frame(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

class FrameReader {
 public:
  FrameReader(lua_State* lua, std::string_view frames) : lua_(lua), rest_(frames) {}

  void push_next() {
    Vm::of(lua_).spend(lua_, 8);
    luaL_checkstack(lua_, 4, "reply is nested too deeply");
    const std::string_view line = take(rest_.find('\r'));
    if (line.empty()) raise_error(lua_, "the command gave no reply");
    const std::string_view text = line.substr(1);
    switch (line[0]) {
      case '+':
        return push_tagged_text(lua_, "ok", text);
      case '-':
        return push_tagged_text(lua_, "err", text);
      case '(':
        return push_tagged_text(lua_, "big_number", text);
      case ':':
        return lua_pushnumber(lua_, static_cast<double>(number_in_frame<int64_t>(text)));
      case '#':
        return lua_pushboolean(lua_, text == "t" ? 1 : 0);
      case '_':
        return lua_pushnil(lua_);
      case ',':
        lua_pushnumber(lua_, number_in_frame<double>(text));
        return wrap_in_table(lua_, "double");
      default:
        return push_sized(line[0], number_in_frame<int>(text));
    }
  }

 private:
  // Also skips the line end that follows.
  std::string_view take(std::size_t bytes) {
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(std::min(taken.size() + 2, rest_.size()));
    return taken;
  }

  void push_sized(char type, int size) {
    if (size < 0) return lua_pushboolean(lua_, 0);
    if (type == '$') return push_text(lua_, take(static_cast<std::size_t>(size)));
    if (type == '=') return push_verbatim(take(static_cast<std::size_t>(size)));
    if (type == '%' || type == '~') return push_keyed(type == '%', size);
    lua_createtable(lua_, size, 0);
    for (int i = 1; i <= size; ++i) {
      push_next();
      lua_rawseti(lua_, -2, i);
    }
  }

  void push_verbatim(std::string_view content) {
    push_tagged_text(lua_, "format", content.substr(0, 3));
    push_text(lua_, content.substr(4));
    lua_setfield(lua_, -2, "string");
    wrap_in_table(lua_, "verbatim_string");
  }

  void push_keyed(bool is_map, int size) {
    lua_createtable(lua_, 0, size);
    for (; size > 0; --size) {
      push_next();
      is_map ? push_next() : lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    wrap_in_table(lua_, is_map ? "map" : "set");
  }

  lua_State* lua_;
  std::string_view rest_;
};

// Stack indexes are positive.
class ValueWriter {
 public:
  ValueWriter(lua_State* lua, Protocol script_protocol, Reply* reply)
      : lua_(lua), script_protocol_(script_protocol), reply_(*reply) {}

  void write(int index, int depth) {
    Vm::of(lua_).spend(lua_, 8);
    switch (lua_type(lua_, index)) {
      case LUA_TSTRING:
        return reply_.bulk(to_text(lua_, index));
      case LUA_TNUMBER:
        return reply_.integer(to_int64(lua_tonumber(lua_, index)));
      case LUA_TBOOLEAN:
        return write_boolean(lua_toboolean(lua_, index) != 0);
      case LUA_TTABLE:
        break;
      default:
        return reply_.null();
    }
    if (depth >= kMaxNesting || lua_checkstack(lua_, 6) == 0) {
      return reply_.error("ERR reached lua stack limit");
    }
    const int top = lua_gettop(lua_);
    write_table(index, depth + 1);
    lua_settop(lua_, top);
  }

 private:
  void write_boolean(bool value) {
    if (script_protocol_ == Protocol::kResp3) return reply_.boolean(value);
    value ? reply_.integer(1) : reply_.null();
  }

  // Pushes the field if it has this type.
  bool push_field(int table, const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, table);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  void write_table(int table, int depth) {
    const int field = lua_gettop(lua_) + 1;
    if (push_field(table, "err", LUA_TSTRING)) return reply_.error(lua_tostring(lua_, field));
    if (push_field(table, "ok", LUA_TSTRING)) return reply_.status(lua_tostring(lua_, field));
    if (push_field(table, "double", LUA_TNUMBER)) return reply_.real(lua_tonumber(lua_, field));
    if (push_field(table, "big_number", LUA_TSTRING)) return write_big_number(to_text(lua_, field));
    if (push_field(table, "verbatim_string", LUA_TTABLE) &&
        push_field(field, "format", LUA_TSTRING) && push_field(field, "string", LUA_TSTRING)) {
      return reply_.verbatim(to_text(lua_, field + 2), to_text(lua_, field + 1).substr(0, 3));
    }
    lua_settop(lua_, field - 1);
    if (push_field(table, "map", LUA_TTABLE)) return write_keyed(field, true, depth);
    if (push_field(table, "set", LUA_TTABLE)) return write_keyed(field, false, depth);
    write_array(table, depth);
  }

  // Line breaks become spaces in RESP2 too, where this is a bulk string.
  void write_big_number(std::string_view digits) {
    TextBuilder line(lua_);
    for (const char c : digits) line.add(c == '\r' || c == '\n' ? ' ' : c);
    line.push();
    reply_.big_number(to_text(lua_, -1));
  }

  void write_keyed(int table, bool is_map, int depth) {
    const std::size_t position = reply_.position();
    const auto count = static_cast<std::size_t>(push_sorted_keys(lua_, table));
    const int keys = lua_gettop(lua_);
    for (std::size_t i = 1; i <= count && !reply_.overflowed(); ++i, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, keys, static_cast<int>(i));
      write(keys + 1, depth);
      lua_rawget(lua_, table);
      if (is_map) write(keys + 1, depth);
    }
    is_map ? reply_.insert_map(position, count) : reply_.insert_set(position, count);
  }

  // The array ends before its first nil.
  void write_array(int table, int depth) {
    const std::size_t position = reply_.position();
    int count = 0;
    for (; !reply_.overflowed(); ++count, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, table, count + 1);
      if (lua_isnil(lua_, -1)) break;
      write(lua_gettop(lua_), depth);
    }
    reply_.insert_array(position, static_cast<std::size_t>(count));
  }

  lua_State* lua_;
  Protocol script_protocol_;
  Reply& reply_;
};

}  // namespace

void push_tagged_text(lua_State* lua, const char* field, std::string_view text) {
  push_text(lua, text);
  wrap_in_table(lua, field);
}

void push_reply(lua_State* lua, std::string_view frames) {
  FrameReader(lua, frames).push_next();
}

void write_value(lua_State* lua, Protocol script_protocol, Reply* reply) {
  ValueWriter(lua, script_protocol, reply).write(lua_gettop(lua), 0);
}

}  // namespace ashlar::redis::script_commands
