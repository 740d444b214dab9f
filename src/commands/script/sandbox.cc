// LuaJIT has no read-only tables. Scripts therefore see only views: empty tables whose metatable
// forwards reads to the real table. The functions that bypass metatables are replaced here.
#include "commands/script/sandbox.h"

#include <climits>
#include <cmath>
#include <ctime>

#include "commands/core/arguments.h"
#include "commands/script/key_order.h"
#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"
#include "commands/script/source_reader.h"

namespace ashlar::redis::script_commands {
namespace {

// Keys in the registry.
constexpr const char* kGlobals = "globals";
constexpr const char* kViews = "views";  // from each view to its real table
constexpr const char* kRandomState = "random";

constexpr const char* kReadOnlyMessage = "Attempt to modify a readonly table";
// The compiler is given so much at a time, and can be stopped in between.
constexpr std::size_t kSourcePieceBytes = 1024;

// --- Read-only views ---

int refuse_change(lua_State* lua) {
  raise_error(lua, "%s", kReadOnlyMessage);
}

int refuse_unknown_global(lua_State* lua) {
  raise_error(lua, "Script attempted to access nonexistent global variable '%s'",
              lua_isstring(lua, 2) != 0 ? lua_tostring(lua, 2) : "?");
}

// In the table on top of the stack.
void refuse_missing_members(lua_State* lua) {
  lua_newtable(lua);
  set_functions(lua, {{"__index", refuse_unknown_global}});
  lua_setmetatable(lua, -2);
}

// Replaces the table on top of the stack by a view of it.
void make_view(lua_State* lua) {
  const int real = lua_gettop(lua);
  const int view = real + 1;
  lua_newtable(lua);
  lua_newtable(lua);
  set_functions(lua, {{"__newindex", refuse_change}});
  lua_pushvalue(lua, real);
  lua_setfield(lua, -2, "__index");
  lua_pushvalue(lua, view);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, view);
  lua_getfield(lua, LUA_REGISTRYINDEX, kViews);
  lua_pushvalue(lua, view);
  lua_pushvalue(lua, real);
  lua_rawset(lua, -3);
  lua_pop(lua, 1);
  lua_replace(lua, real);
}

// Checks that the first argument is a table. If it is a view, pushes the real table.
bool push_real_table(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (lua_getmetatable(lua, 1) == 0) return false;
  lua_getfield(lua, LUA_REGISTRYINDEX, kViews);
  lua_pushvalue(lua, 1);
  lua_rawget(lua, -2);
  lua_replace(lua, -3);
  const bool is_view = lua_istable(lua, -2);
  lua_pop(lua, is_view ? 1 : 2);
  return is_view;
}

void check_writable(lua_State* lua) {
  if (!push_real_table(lua)) return;
  lua_pushstring(lua, kReadOnlyMessage);  // without a position, as in Redis
  lua_error(lua);
}

int base_rawget(lua_State* lua) {
  if (push_real_table(lua)) lua_replace(lua, 1);
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_rawget(lua, 1);
  return 1;
}

int base_rawset(lua_State* lua) {
  check_writable(lua);
  luaL_checkany(lua, 3);
  lua_settop(lua, 3);
  lua_rawset(lua, 1);
  return 1;
}

int base_setmetatable(lua_State* lua) {
  check_writable(lua);
  luaL_argcheck(lua, lua_isnil(lua, 2) || lua_istable(lua, 2), 2, "nil or table expected");
  if (luaL_getmetafield(lua, 1, "__metatable") != 0) {
    raise_error(lua, "cannot change a protected metatable");
  }
  lua_settop(lua, 2);
  lua_setmetatable(lua, 1);
  return 1;
}

int base_next(lua_State* lua) {
  if (push_real_table(lua)) lua_replace(lua, 1);
  lua_settop(lua, 2);
  if (lua_next(lua, 1) != 0) return 2;
  lua_pushnil(lua);
  return 1;
}

// The upvalue is LuaJIT's own next(), for which loops have a fast instruction.
int base_pairs(lua_State* lua) {
  if (push_real_table(lua)) {
    lua_pushcfunction(lua, base_next);
  } else if (!push_sorted_iterator(lua, 1)) {
    lua_pushvalue(lua, lua_upvalueindex(1));
  }
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

int table_insert(lua_State* lua) {
  check_writable(lua);
  const int count = lua_gettop(lua);
  if (count != 2 && count != 3) raise_error(lua, "wrong number of arguments to 'insert'");
  int hole = static_cast<int>(std::min<std::size_t>(lua_objlen(lua, 1) + 1, INT_MAX));
  const int position = count == 2 ? hole : check_int(lua, 2);
  for (Vm& vm = Vm::of(lua); hole > position; --hole) {
    vm.spend(lua, 4);
    lua_rawgeti(lua, 1, hole - 1);
    lua_rawseti(lua, 1, hole);
  }
  lua_rawseti(lua, 1, position);
  return 0;
}

// --- Other replaced functions ---

int is_less(lua_State* lua) {
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

// Always passes a comparison function, because the limits are checked at each call.
int table_sort(lua_State* lua) {
  check_writable(lua);
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2)) {
    lua_pushcfunction(lua, is_less);
    lua_replace(lua, 2);
  }
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  return call_replaced(lua);
}

// The collector's settings would outlast the script, so they are ignored.
int base_collectgarbage(lua_State* lua) {
  const std::string_view option = luaL_optstring(lua, 1, "collect");
  if (option != "stop" && option != "restart" && !option.starts_with("set")) {
    return call_replaced(lua);
  }
  lua_pushnumber(lua, 0);
  return 1;
}

// As in Redis, gives the text of an error reply in place of its table.
int base_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const int result = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (result == LUA_ERRMEM) Vm::of(lua).stop_for_memory();
  luaL_checkstack(lua, 2, "too many results");
  if (result != 0 && lua_istable(lua, 1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, 1);
    lua_remove(lua, lua_isstring(lua, 2) != 0 ? 1 : 2);
  }
  lua_pushboolean(lua, result == 0 ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int load_text(lua_State* lua, std::string_view source, const char* chunk_name) {
  if (compile(lua, source, chunk_name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int base_loadstring(lua_State* lua) {
  const std::string_view source = check_text(lua, 1);
  return load_text(lua, source, luaL_optstring(lua, 2, lua_tostring(lua, 1)));
}

int base_load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* chunk_name = luaL_optstring(lua, 2, "=(load)");
  TextBuilder source(lua);
  for (;; lua_pop(lua, 1)) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    const std::string_view piece = to_text(lua, -1);
    if (piece.empty()) break;
    source.add(piece);
  }
  source.push();
  return load_text(lua, to_text(lua, -1), chunk_name);
}

// Lua BitOp, which Redis has, gives at most eight digits.
int bit_tohex(lua_State* lua) {
  luaL_checknumber(lua, 1);
  const int digits = std::clamp(optional_int(lua, 2, 8), -8, 8);
  lua_settop(lua, 1);
  lua_pushnumber(lua, static_cast<double>(digits));
  return call_replaced(lua);
}

int os_clock(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  return 1;
}

// The generator is POSIX's drand48, so that a seed gives the same numbers as in Redis.
uint64_t& random_state(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kRandomState);
  auto* state = static_cast<uint64_t*>(lua_touserdata(lua, -1));
  lua_pop(lua, 1);
  return *state;
}

int math_randomseed(lua_State* lua) {
  const auto seed = static_cast<uint32_t>(to_int64(luaL_checknumber(lua, 1)));
  random_state(lua) = uint64_t{seed} << 16 | 0x330E;
  return 0;
}

int math_random(lua_State* lua) {
  uint64_t& state = random_state(lua);
  state = (state * 0x5DEECE66D + 0xB) & ((uint64_t{1} << 48) - 1);
  const double fraction = static_cast<double>((state >> 17) % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(lua);
  if (count > 2) raise_error(lua, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  const double low = count == 2 ? std::trunc(luaL_checknumber(lua, 1)) : 1;
  const double high = std::trunc(luaL_checknumber(lua, count));
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(fraction * (high - low + 1)) + low);
  return 1;
}

// --- Building the globals ---

// Pushes a new table with these members of one of LuaJIT's libraries. Whatever else a version of
// LuaJIT offers stays out of reach.
void push_selection(lua_State* lua, const char* library, std::initializer_list<const char*> names) {
  lua_newtable(lua);
  lua_getglobal(lua, library);
  for (const char* name : names) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
}

void open_base(lua_State* lua) {
  push_selection(lua, "_G",
                 {"_VERSION", "assert", "collectgarbage", "error", "gcinfo", "getmetatable",
                  "ipairs", "next", "rawequal", "type", "xpcall"});
  add_base_positions(lua);
  add_number_conversions(lua);
  set_closure(lua, "collectgarbage", base_collectgarbage, "collectgarbage");
  set_closure(lua, "pairs", base_pairs, "next");
  set_functions(lua, {{"load", base_load},
                      {"loadstring", base_loadstring},
                      {"next", base_next},
                      {"pcall", base_pcall},
                      {"rawget", base_rawget},
                      {"rawset", base_rawset},
                      {"setmetatable", base_setmetatable}});
  refuse_missing_members(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kGlobals);
}

void open_string(lua_State* lua) {
  push_selection(lua, "string", {"len", "lower", "rep", "reverse", "upper"});
  add_string_positions(lua);
  add_format_function(lua);
  add_pattern_functions(lua);
  const int library = lua_gettop(lua);
  const int metatable = library + 2;
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_pushvalue(lua, library);
  lua_setfield(lua, metatable, "__index");
  lua_pushvalue(lua, library);
  make_view(lua);
  lua_newtable(lua);  // what getmetatable("") shows
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__index");
  make_view(lua);
  lua_setfield(lua, metatable, "__metatable");
  set_global(lua, "string");
  lua_settop(lua, library - 1);
}

void open_math(lua_State* lua) {
  push_selection(lua, "math",
                 {"abs",   "acos", "asin",  "atan", "atan2", "ceil", "cos",   "cosh", "deg", "exp",
                  "floor", "fmod", "frexp", "huge", "ldexp", "log",  "log10", "max",  "min", "modf",
                  "pi",    "pow",  "rad",   "sin",  "sinh",  "sqrt", "tan",   "tanh"});
  set_functions(lua, {{"random", math_random}, {"randomseed", math_randomseed}});
  lua_getfield(lua, -1, "fmod");
  lua_setfield(lua, -2, "mod");
  set_library(lua, "math");
  lua_newuserdata(lua, sizeof(uint64_t));
  lua_setfield(lua, LUA_REGISTRYINDEX, kRandomState);
}

void open_other_libraries(lua_State* lua) {
  push_selection(lua, "table", {"foreach", "foreachi", "getn", "maxn", "remove", "sort"});
  add_table_positions(lua);
  set_functions(lua, {{"insert", table_insert}});
  set_closure(lua, "sort", table_sort, "sort");
  set_library(lua, "table");
  push_selection(lua, "coroutine", {"create", "resume", "running", "status", "wrap", "yield"});
  set_library(lua, "coroutine");
  push_selection(lua, "bit",
                 {"arshift", "band", "bnot", "bor", "bswap", "bxor", "lshift", "rol", "ror",
                  "rshift", "tobit", "tohex"});
  set_closure(lua, "tohex", bit_tohex, "tohex");
  set_library(lua, "bit");
  lua_newtable(lua);
  set_functions(lua, {{"clock", os_clock}});
  set_library(lua, "os");
  lua_newtable(lua);
  add_cjson_functions(lua);
  set_library(lua, "cjson");
  lua_newtable(lua);
  add_cmsgpack_functions(lua);
  set_library(lua, "cmsgpack");
  lua_newtable(lua);
  add_struct_functions(lua);
  set_library(lua, "struct");
}

const char* next_source_piece(lua_State* lua, void* reader, std::size_t* size) {
  Vm::of(lua).check();
  const std::string_view piece = static_cast<SourceReader*>(reader)->next(kSourcePieceBytes);
  *size = piece.size();
  return piece.empty() ? nullptr : &piece.front();
}

// LuaJIT's compiler loads the FFI library when it meets a literal such as 1LL.
bool is_ffi_loaded(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, "_LOADED");
  lua_getfield(lua, -1, "ffi");
  const bool is_loaded = !lua_isnil(lua, -1);
  lua_pop(lua, 2);
  return is_loaded;
}

}  // namespace

void open_sandbox(lua_State* lua) {
  for (const lua_CFunction open :
       {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kViews);
  open_base(lua);
  open_string(lua);
  open_math(lua);
  open_other_libraries(lua);
  lua_getfield(lua, LUA_REGISTRYINDEX, kGlobals);
  make_view(lua);
  lua_pushvalue(lua, -1);
  set_global(lua, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
}

void reset_sandbox(lua_State* lua, uint64_t random_seed) {
  random_state(lua) = random_seed;
  reset_cjson(lua);
}

void set_global(lua_State* lua, const char* name) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kGlobals);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

void set_library(lua_State* lua, const char* name) {
  make_view(lua);
  set_global(lua, name);
}

void make_strict_view(lua_State* lua) {
  refuse_missing_members(lua);
  make_view(lua);
}

void show_globals(lua_State* lua) {
  if (lua_isnil(lua, -1)) {
    lua_pop(lua, 1);
    lua_getfield(lua, LUA_REGISTRYINDEX, kGlobals);
  }
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

bool compile(lua_State* lua, std::string_view source, const char* chunk_name) {
  SourceReader reader(source);
  const int result = lua_loadx(lua, next_source_piece, &reader, chunk_name, "t");
  if (is_ffi_loaded(lua)) {
    Vm& vm = Vm::of(lua);
    vm.set_failure(Status::invalid_argument(
        "Error compiling script: numbers with the suffix LL, ULL or i are not supported"));
    vm.stop();
  }
  return result == 0;
}

}  // namespace ashlar::redis::script_commands
