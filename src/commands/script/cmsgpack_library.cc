// MessagePack, with the interface and the choice of formats of Redis's cmsgpack.
#include <bit>
#include <cfloat>
#include <cmath>

#include "commands/script/key_order.h"
#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

// Deeper tables are packed as nil, which also ends cycles.
constexpr int kMaxPackedDepth = 16;

// First bytes. Wider formats of the same type follow each of the sized ones.
enum PackTag : unsigned {
  kTagFixMap = 0x80,
  kTagFixArray = 0x90,
  kTagFixString = 0xa0,
  kTagNil = 0xc0,
  kTagFalse = 0xc2,
  kTagTrue = 0xc3,
  kTagFloat = 0xca,
  kTagDouble = 0xcb,
  kTagUint8 = 0xcc,
  kTagInt8 = 0xd0,
  kTagString8 = 0xd9,
  kTagArray16 = 0xdc,
  kTagMap16 = 0xde,
  kTagNegative = 0xe0,
};

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua), vm_(Vm::of(lua)), out_(lua) {}

  void push_result() const { out_.push(); }

  // `index` is positive.
  void pack(int index, int depth) {
    vm_.spend(lua_, 8);
    const int type = lua_type(lua_, index);
    if (type == LUA_TSTRING) return pack_string(to_text(lua_, index));
    if (type == LUA_TNUMBER) return pack_number(lua_tonumber(lua_, index));
    if (type == LUA_TBOOLEAN) return put(lua_toboolean(lua_, index) != 0 ? kTagTrue : kTagFalse);
    if (type == LUA_TTABLE && depth < kMaxPackedDepth) return pack_table(index, depth + 1);
    put(kTagNil);
  }

 private:
  void put(uint64_t tag, uint64_t value = 0, unsigned bytes = 0) {
    out_.add(static_cast<char>(tag));
    while (bytes-- > 0) out_.add(static_cast<char>(value >> (8 * bytes)));
  }

  // Takes the narrowest format with room for `bits` bits. That of `tag` has `bytes` bytes.
  void put_narrowest(unsigned tag, unsigned bytes, uint64_t value, uint64_t bits) {
    for (; bits > uint64_t{8} * bytes; bytes *= 2) ++tag;
    put(tag, value, bytes);
  }

  void pack_string(std::string_view text) {
    const std::size_t size = text.size();
    size < 32 ? put(kTagFixString + size)
              : put_narrowest(kTagString8, 1, size, std::bit_width(size));
    out_.add(text);
  }

  void pack_number(double number) {
    const int64_t integer = to_int64(number);
    const auto bits = static_cast<uint64_t>(integer);
    if (static_cast<double>(integer) == number) {
      if (integer >= -32 && integer < 128) return put(bits);
      if (integer > 0) return put_narrowest(kTagUint8, 1, bits, std::bit_width(bits));
      return put_narrowest(kTagInt8, 1, bits, std::bit_width(~bits) + 1);
    }
    if (std::isinf(number) ||
        (std::fabs(number) <= FLT_MAX && static_cast<float>(number) == number)) {
      return put(kTagFloat, std::bit_cast<uint32_t>(static_cast<float>(number)), 4);
    }
    put(kTagDouble, std::bit_cast<uint64_t>(number), 8);
  }

  void pack_table(int table, int depth) {
    luaL_checkstack(lua_, 4, "MessagePack nesting");
    std::size_t count = 0;
    double highest = 0;
    bool is_array = true;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      is_array = is_array && key >= 1 && key == std::floor(key);
      highest = std::max(highest, key);
      ++count;
    }
    if (!is_array || highest != static_cast<double>(count)) return pack_map(table, depth);
    put_count(kTagFixArray, kTagArray16, count);
    for (int i = 1; i <= static_cast<int>(count); ++i, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, table, i);
      pack(lua_gettop(lua_), depth);
    }
  }

  void pack_map(int table, int depth) {
    const int count = push_sorted_keys(lua_, table);
    const int keys = lua_gettop(lua_);
    put_count(kTagFixMap, kTagMap16, static_cast<std::size_t>(count));
    for (int i = 1; i <= count; ++i, lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, keys, i);
      pack(keys + 1, depth);
      lua_rawget(lua_, table);
      pack(keys + 1, depth);
    }
    lua_pop(lua_, 1);
  }

  void put_count(unsigned short_tag, unsigned long_tag, std::size_t count) {
    count < 16 ? put(short_tag + count) : put_narrowest(long_tag, 2, count, std::bit_width(count));
  }

  lua_State* lua_;
  Vm& vm_;
  TextBuilder out_;
};

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view input) : lua_(lua), vm_(Vm::of(lua)), rest_(input) {}

  std::size_t remaining() const { return rest_.size(); }

  // Pushes the next value.
  void unpack(int depth) {
    vm_.spend(lua_, 8);
    if (depth > kMaxNesting) raise_error(lua_, "Too many nested tables in input.");
    luaL_checkstack(lua_, 3, "too many return values at once; use unpack_one or unpack_limit");
    const auto tag = static_cast<unsigned>(take_unsigned(1));
    const auto is_among = [tag](unsigned first, unsigned count) { return tag - first < count; };
    if (tag < kTagFixMap) return lua_pushnumber(lua_, tag);
    if (tag >= kTagNegative) return lua_pushnumber(lua_, static_cast<double>(tag) - 256);
    if (tag < kTagFixArray) return unpack_map(tag - kTagFixMap, depth);
    if (tag < kTagFixString) return unpack_array(tag - kTagFixArray, depth);
    if (tag < kTagNil) return push_text(lua_, take(tag - kTagFixString));
    if (tag == kTagNil) return lua_pushnil(lua_);
    if (is_among(kTagFalse, 2)) return lua_pushboolean(lua_, tag == kTagTrue ? 1 : 0);
    if (is_among(kTagFloat, 10)) return lua_pushnumber(lua_, take_number(tag));
    if (is_among(kTagString8, 3)) {
      return push_text(lua_, take(take_unsigned(1U << (tag - kTagString8))));
    }
    if (is_among(kTagArray16, 2)) return unpack_array(take_unsigned(2U << (tag & 1)), depth);
    if (is_among(kTagMap16, 2)) return unpack_map(take_unsigned(2U << (tag & 1)), depth);
    raise_error(lua_, "Bad data format in input.");
  }

 private:
  std::string_view take(uint64_t bytes) {
    if (bytes > rest_.size()) raise_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }

  uint64_t take_unsigned(unsigned bytes) {
    uint64_t value = 0;
    for (const char byte : take(bytes)) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }

  double take_number(unsigned tag) {
    if (tag == kTagFloat) return std::bit_cast<float>(static_cast<uint32_t>(take_unsigned(4)));
    if (tag == kTagDouble) return std::bit_cast<double>(take_unsigned(8));
    const unsigned bytes = 1U << (tag & 3);
    const uint64_t value = take_unsigned(bytes);
    if (tag < kTagInt8) return static_cast<double>(value);
    const unsigned unused_bits = 64 - 8 * bytes;
    return static_cast<double>(static_cast<int64_t>(value << unused_bits) >> unused_bits);
  }

  // An announced length is trusted only this far.
  static int reserved(uint64_t count) { return static_cast<int>(std::min<uint64_t>(count, 32)); }

  void unpack_array(uint64_t count, int depth) {
    lua_createtable(lua_, reserved(count), 0);
    for (uint64_t i = 1; i <= count; ++i) {
      unpack(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void unpack_map(uint64_t count, int depth) {
    lua_createtable(lua_, 0, reserved(count));
    for (; count > 0; --count) {
      unpack(depth + 1);
      unpack(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  Vm& vm_;
  std::string_view rest_;
};

int cmsgpack_pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  Packer packer(lua);
  for (int i = 1; i <= count; ++i) packer.pack(i, 0);
  packer.push_result();
  return 1;
}

// Returns the offset of the rest, or -1, and then the values. With neither a limit nor an offset it
// returns all values and no offset.
int unpack_values(lua_State* lua, int64_t limit, int64_t offset) {
  const std::string_view input = check_text(lua, 1);
  const auto size = static_cast<int64_t>(input.size());
  if (offset < 0 || limit < 0) {
    raise_error(lua, "Invalid request to unpack with offset of %f and limit of %f.",
                static_cast<double>(offset), static_cast<double>(limit));
  }
  if (offset > size) {
    raise_error(lua, "Start offset %f greater than input length %f.", static_cast<double>(offset),
                static_cast<double>(size));
  }
  const bool takes_all = limit == 0 && offset == 0;
  lua_settop(lua, 1);
  Unpacker unpacker(lua, input.substr(static_cast<std::size_t>(offset)));
  while (unpacker.remaining() > 0 && (takes_all || limit-- > 0)) unpacker.unpack(0);
  if (!takes_all) {
    const std::size_t rest = unpacker.remaining();
    lua_pushnumber(lua, rest == 0 ? -1 : static_cast<double>(input.size() - rest));
    lua_insert(lua, 2);
  }
  return lua_gettop(lua) - 1;
}

int cmsgpack_unpack(lua_State* lua) {
  return unpack_values(lua, 0, 0);
}

int cmsgpack_unpack_one(lua_State* lua) {
  return unpack_values(lua, 1, to_int64(luaL_optnumber(lua, 2, 0)));
}

int cmsgpack_unpack_limit(lua_State* lua) {
  const int64_t limit = to_int64(luaL_checknumber(lua, 2));
  return unpack_values(lua, limit, to_int64(luaL_optnumber(lua, 3, 0)));
}

}  // namespace

void add_cmsgpack_functions(lua_State* lua) {
  set_functions(lua, {{"pack", cmsgpack_pack},
                      {"unpack", cmsgpack_unpack},
                      {"unpack_one", cmsgpack_unpack_one},
                      {"unpack_limit", cmsgpack_unpack_limit}});
}

}  // namespace ashlar::redis::script_commands
