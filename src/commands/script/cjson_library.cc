// Lua CJSON behind guards. It allocates with malloc() and cannot be interrupted, so the cost of
// each call is estimated first.
#include <cmath>

#include "commands/script/key_order.h"
#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

extern "C" int luaopen_cjson(lua_State* lua);

namespace ashlar::redis::script_commands {
namespace {

// Lua CJSON keeps sizes in an int, and reserves six times the length of each string.
constexpr double kMaxJsonBytes = 128 << 20;
constexpr const char* kCjsonHolder = "cjson";

// Each guard has two upvalues: a holder, which is a table with the following slots, and the name of
// the function that it guards.
enum HolderSlot { kInstance = 1, kIsChanged, kSparseRatio, kSparseSafe };
constexpr int kHolder = lua_upvalueindex(1);
constexpr int kFunctionName = lua_upvalueindex(2);

void set_slot(lua_State* lua, int holder, HolderSlot slot, double value) {
  lua_pushnumber(lua, value);
  lua_rawseti(lua, holder, slot);
}

double get_slot(lua_State* lua, int holder, HolderSlot slot) {
  lua_rawgeti(lua, holder, slot);
  const double value = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  return value;
}

// Without a kept buffer, an instance owns no memory outside Lua.
int open_instance(lua_State* lua) {
  luaopen_cjson(lua);
  lua_getfield(lua, -1, "encode_keep_buffer");
  lua_pushboolean(lua, 0);
  lua_call(lua, 1, 0);
  return 1;
}

void fill_holder(lua_State* lua, int holder) {
  lua_pushcfunction(lua, open_instance);
  if (Vm::of(lua).call_uninterrupted(lua, 0) != 0) lua_error(lua);
  lua_rawseti(lua, holder, kInstance);
  set_slot(lua, holder, kIsChanged, 0);
  set_slot(lua, holder, kSparseRatio, 2);
  set_slot(lua, holder, kSparseSafe, 10);
}

// Calls the guarded function with all values on the stack.
int call_guarded(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  lua_rawgeti(lua, kHolder, kInstance);
  lua_pushvalue(lua, kFunctionName);
  lua_rawget(lua, -2);
  lua_insert(lua, 1);
  lua_pop(lua, 1);
  Vm& vm = Vm::of(lua);
  const int result = vm.call_uninterrupted(lua, arguments);
  if (result == LUA_ERRMEM) vm.stop_for_memory();
  if (result != 0) raise_error(lua, "%s", lua_tostring(lua, -1));
  vm.require(lua, 0);
  return lua_gettop(lua);
}

// An upper bound on the length of a value as JSON.
class EncodedSize {
 public:
  explicit EncodedSize(lua_State* lua)
      : lua_(lua),
        vm_(Vm::of(lua)),
        sparse_ratio_(get_slot(lua, kHolder, kSparseRatio)),
        sparse_safe_(get_slot(lua, kHolder, kSparseSafe)) {}

  std::size_t bytes() const { return static_cast<std::size_t>(bytes_); }

  void add_value(int index, int depth) {
    vm_.spend(lua_, 8);
    switch (lua_type(lua_, index)) {
      case LUA_TSTRING:
        return add_string(to_text(lua_, index));
      case LUA_TNUMBER:
        return add(22);
      case LUA_TTABLE:
        return add_table(depth + 1);
      default:
        return add(6);
    }
  }

 private:
  void add(double bytes) {
    bytes_ += bytes;
    if (bytes_ > static_cast<double>(vm_.memory_limit())) vm_.stop_for_memory();
    if (bytes_ > kMaxJsonBytes) raise_error(lua_, "Cannot serialise: the result is too long");
  }

  void add_string(std::string_view text) {
    vm_.spend(lua_, text.size());
    std::size_t bytes = text.size() + 3;
    for (const char c : text) {
      if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') bytes += 5;
      if (c == '"' || c == '\\' || c == '/') ++bytes;
    }
    add(static_cast<double>(bytes));
  }

  // Of the table on top of the stack.
  void add_table(int depth) {
    if (depth > kMaxNesting) raise_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    luaL_checkstack(lua_, 4, "JSON nesting");
    double count = 0;
    double numbered = 0;
    double highest = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      ++count;
      if (lua_type(lua_, -2) == LUA_TSTRING) add_string(to_text(lua_, -2));
      if (lua_type(lua_, -2) == LUA_TNUMBER) {
        const double key = lua_tonumber(lua_, -2);
        highest = std::max(highest, key);
        if (key >= 1 && key == std::floor(key)) ++numbered;
      }
      add_value(-1, depth);
    }
    if (numbered == count && highest == count) return add(3);
    // Either numbers are written as keys, or the holes of an array as "null,".
    const double longest = sparse_ratio_ == 0 ? highest : count * sparse_ratio_ + sparse_safe_;
    add(3 + 24 * count + (numbered == count ? 5 * std::min(highest, longest) : 0));
  }

  lua_State* lua_;
  Vm& vm_;
  double sparse_ratio_;
  double sparse_safe_;
  double bytes_ = 0;
};

int cjson_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  EncodedSize size(lua);
  size.add_value(-1, 0);
  Vm::of(lua).require(lua, size.bytes());
  call_guarded(lua);
  sort_json_members(lua);
  return 1;
}

// The memory that decoding takes, within a factor of about two.
std::size_t decoded_bytes(std::string_view json) {
  std::size_t bytes = 2 * json.size();
  bool is_in_string = false;
  for (std::size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (c == '"') {
      is_in_string = !is_in_string;
      bytes += 16;
    } else if (is_in_string) {
      i += c == '\\' ? 1 : 0;
    } else {
      bytes += c == '{' || c == '[' ? 128 : c == ':' ? 24 : c == ',' ? 8 : 0;
    }
  }
  return bytes;
}

int cjson_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view json = check_text(lua, 1);
  if (static_cast<double>(json.size()) > kMaxJsonBytes) raise_error(lua, "JSON text is too long");
  Vm::of(lua).require(lua, decoded_bytes(json));
  return call_guarded(lua);
}

int cjson_setting(lua_State* lua) {
  set_slot(lua, kHolder, kIsChanged, 1);
  return call_guarded(lua);
}

int cjson_depth_setting(lua_State* lua) {
  if (lua_isnumber(lua, 1) != 0) {
    const double depth = lua_tonumber(lua, 1);
    lua_pushnumber(lua, depth >= 1 ? std::min<double>(depth, kMaxNesting) : 0);
    lua_replace(lua, 1);
  }
  return cjson_setting(lua);
}

int cjson_sparse_setting(lua_State* lua) {
  // A call that fails may have changed the ratio already, so assume the worst until it returns.
  set_slot(lua, kHolder, kSparseRatio, 0);
  const int results = cjson_setting(lua);
  set_slot(lua, kHolder, kSparseRatio, lua_tonumber(lua, 2));
  set_slot(lua, kHolder, kSparseSafe, lua_tonumber(lua, 3));
  return results;
}

// The setting has no visible effect, and is not passed on.
int cjson_keep_buffer(lua_State* lua) {
  lua_pushboolean(lua, lua_isnoneornil(lua, 1) ? 1 : lua_toboolean(lua, 1));
  return 1;
}

int cjson_new(lua_State* lua);

// Fills the table on top of the stack, and pushes its holder.
void add_guards(lua_State* lua) {
  const int module = lua_gettop(lua);
  const int holder = module + 1;
  set_functions(lua, {{"new", cjson_new}, {"encode_keep_buffer", cjson_keep_buffer}});
  lua_createtable(lua, kSparseSafe, 0);
  fill_holder(lua, holder);
  for (const luaL_Reg& guard : {luaL_Reg{"encode", cjson_encode},
                                {"decode", cjson_decode},
                                {"encode_sparse_array", cjson_sparse_setting},
                                {"encode_max_depth", cjson_depth_setting},
                                {"decode_max_depth", cjson_depth_setting},
                                {"encode_number_precision", cjson_setting},
                                {"encode_invalid_numbers", cjson_setting},
                                {"decode_invalid_numbers", cjson_setting}}) {
    lua_pushvalue(lua, holder);
    lua_pushstring(lua, guard.name);
    lua_pushcclosure(lua, guard.func, 2);
    lua_setfield(lua, module, guard.name);
  }
  lua_rawgeti(lua, holder, kInstance);
  for (const char* name : {"null", "_NAME", "_VERSION"}) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, module, name);
  }
  lua_pop(lua, 1);
}

int cjson_new(lua_State* lua) {
  lua_newtable(lua);
  add_guards(lua);
  lua_pop(lua, 1);
  return 1;
}

}  // namespace

void add_cjson_functions(lua_State* lua) {
  add_guards(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kCjsonHolder);
}

void reset_cjson(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kCjsonHolder);
  const int holder = lua_gettop(lua);
  if (get_slot(lua, holder, kIsChanged) != 0) fill_holder(lua, holder);
  lua_pop(lua, 1);
}

}  // namespace ashlar::redis::script_commands
