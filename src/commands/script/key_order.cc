#include "commands/script/key_order.h"

#include <memory>
#include <span>
#include <tuple>

#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

// A loop that takes one key and breaks pays for the whole sort.
constexpr int kMaximumIteratorKeys = 1000;

// Pushes the userdata that owns the elements.
template <typename Element>
std::span<Element> push_scratch(lua_State* lua, std::size_t count) {
  Vm::of(lua).require(lua, count * sizeof(Element));
  auto* elements = static_cast<Element*>(lua_newuserdata(lua, count * sizeof(Element)));
  std::uninitialized_default_construct_n(elements, count);
  return {elements, count};
}

struct TableKey {
  enum class Rank : unsigned char { kIndex, kNumber, kBoolean, kString, kOther };

  Rank rank = Rank::kOther;
  int position = 0;  // in the order of lua_next()
  double number = 0;
  std::string_view text{};
};

// Describes the key on top of the stack.
TableKey describe_table_key(lua_State* lua, int position) {
  using Rank = TableKey::Rank;
  switch (lua_type(lua, -1)) {
    case LUA_TNUMBER: {
      const double number = lua_tonumber(lua, -1);
      return {number >= 1 ? Rank::kIndex : Rank::kNumber, position, number};
    }
    case LUA_TBOOLEAN:
      return {Rank::kBoolean, position, static_cast<double>(lua_toboolean(lua, -1))};
    case LUA_TSTRING:
      return {Rank::kString, position, 0, to_text(lua, -1)};
    default:
      return {Rank::kOther, position};
  }
}

bool needs_sorted_iterator(lua_State* lua, int table) {
  const int top = lua_gettop(lua);
  int count = 0;
  bool has_string = false;
  for (lua_pushnil(lua); count <= kMaximumIteratorKeys && lua_next(lua, table) != 0; ++count) {
    has_string = has_string || lua_type(lua, -2) == LUA_TSTRING;
    lua_pop(lua, 1);
  }
  lua_settop(lua, top);
  return has_string && count > 1 && count <= kMaximumIteratorKeys;
}

// The upvalues of next_sorted_pair().
constexpr int kSortedKeys = lua_upvalueindex(1);
constexpr int kLastKeyPosition = lua_upvalueindex(2);

// Finds the iterator's second argument among the keys. A loop passes the key that it got last.
int find_previous_key(lua_State* lua, int count) {
  if (lua_isnil(lua, 2)) return 0;
  auto position = static_cast<int>(lua_tointeger(lua, kLastKeyPosition));
  for (int tried = 0; tried <= count; position = ++tried) {
    lua_rawgeti(lua, kSortedKeys, position);
    const bool is_found = lua_rawequal(lua, 2, -1) != 0;
    lua_pop(lua, 1);
    if (is_found) return position;
  }
  raise_error(lua, "invalid key to 'next'");
}

// Skips the keys that the loop has removed.
int next_sorted_pair(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  const auto count = static_cast<int>(lua_objlen(lua, kSortedKeys));
  for (int position = find_previous_key(lua, count) + 1; position <= count; ++position) {
    lua_rawgeti(lua, kSortedKeys, position);
    lua_pushvalue(lua, -1);
    lua_rawget(lua, 1);
    if (!lua_isnil(lua, -1)) {
      lua_pushinteger(lua, position);
      lua_replace(lua, kLastKeyPosition);
      return 2;
    }
    lua_pop(lua, 2);
  }
  lua_pushnil(lua);
  return 1;
}

// Copies compact JSON to a buffer of the same size. Numbers may be `nan` or `inf`.
class MemberSorter {
 public:
  MemberSorter(lua_State* lua, char* out) : lua_(lua), vm_(Vm::of(lua)), out_(out) {}

  void copy(std::string_view text) {
    vm_.spend(lua_, text.size());
    while (!text.empty()) {
      std::size_t length = 0;
      while (length < text.size() && text[length] != '{') length = token_end(text, length);
      out_ = std::copy_n(text.begin(), length, out_);
      text.remove_prefix(length);
      if (!text.empty()) text.remove_prefix(copy_object(text));
    }
  }

 private:
  struct Member {
    std::string_view name;
    std::string_view text;  // the name and the value
  };

  // A token is a string or any other byte.
  static std::size_t token_end(std::string_view text, std::size_t at) {
    if (text[at++] != '"') return at;
    while (text[at] != '"') at += text[at] == '\\' ? 2 : 1;
    return at + 1;
  }

  // Returns the length of the object that `text` starts with.
  template <typename Visit>
  static std::size_t for_each_member(std::string_view text, Visit visit) {
    std::size_t begin = 1;
    for (std::size_t at = 1, depth = 1; depth > 0; at = token_end(text, at)) {
      if (text[at] == '{' || text[at] == '[') ++depth;
      if (text[at] == '}' || text[at] == ']') --depth;
      if (depth > 1 || (depth == 1 && text[at] != ',')) continue;
      if (at > begin) visit(text.substr(begin, at - begin));
      begin = at + 1;
    }
    return begin;
  }

  std::size_t copy_object(std::string_view text) {
    luaL_checkstack(lua_, 2, "JSON nesting");
    std::size_t count = 0;
    const std::size_t length = for_each_member(text, [&](std::string_view) { ++count; });
    const std::span<Member> members = push_scratch<Member>(lua_, count);
    for_each_member(text, [&](std::string_view member) {
      members[--count] = {member.substr(1, token_end(member, 0) - 2), member};
    });
    std::sort(members.begin(), members.end(), [this](const Member& a, const Member& b) {
      vm_.spend(lua_, 1 + a.name.size());
      return std::tie(a.name, a.text) < std::tie(b.name, b.text);
    });
    *out_++ = '{';
    for (const Member& member : members) {
      if (&member != members.data()) *out_++ = ',';
      copy(member.text);
    }
    *out_++ = '}';
    lua_pop(lua_, 1);
    return length;
  }

  lua_State* lua_;
  Vm& vm_;
  char* out_;
};

}  // namespace

int push_sorted_keys(lua_State* lua, int table) {
  constexpr int kUsualKeys = 8;
  luaL_checkstack(lua, 5, "table nesting");
  // This array keeps the keys of a weak table alive.
  lua_createtable(lua, kUsualKeys, 0);
  const int unsorted = lua_gettop(lua);
  int count = 0;
  for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
    lua_pushvalue(lua, -2);
    lua_rawseti(lua, unsorted, ++count);
  }
  const std::span<TableKey> keys = push_scratch<TableKey>(lua, static_cast<std::size_t>(count));
  for (int position = 0; TableKey& key : keys) {
    lua_rawgeti(lua, unsorted, ++position);
    key = describe_table_key(lua, position);
    lua_pop(lua, 1);
  }
  Vm& vm = Vm::of(lua);
  std::sort(keys.begin(), keys.end(), [&](const TableKey& a, const TableKey& b) {
    vm.spend(lua, 1 + a.text.size());
    return std::tie(a.rank, a.number, a.text) < std::tie(b.rank, b.number, b.text);
  });
  lua_createtable(lua, count, 0);
  for (int position = 0; const TableKey& key : keys) {
    lua_rawgeti(lua, unsorted, key.position);
    lua_rawseti(lua, -2, ++position);
  }
  lua_replace(lua, unsorted);
  lua_settop(lua, unsorted);
  return count;
}

bool push_sorted_iterator(lua_State* lua, int table) {
  if (!needs_sorted_iterator(lua, table)) return false;
  push_sorted_keys(lua, table);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_sorted_pair, 2);
  return true;
}

void sort_json_members(lua_State* lua) {
  const std::string_view json = to_text(lua, -1);
  if (json.find('{') == std::string_view::npos) return;
  const std::span<char> sorted = push_scratch<char>(lua, json.size());
  MemberSorter(lua, sorted.data()).copy(json);
  lua_remove(lua, -2);
  Vm::of(lua).require(lua, sorted.size());
  lua_pushlstring(lua, sorted.data(), sorted.size());
  lua_remove(lua, -2);
}

}  // namespace ashlar::redis::script_commands
