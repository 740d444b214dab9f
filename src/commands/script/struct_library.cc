// struct.pack, struct.unpack and struct.size, with the format strings that Redis accepts.
#include <bit>
#include <climits>

#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr std::size_t kMaxIntegerBytes = 32;

struct StructField {
  char code = 0;
  std::size_t bytes = 0;  // 0 for "s" and "c0"
  std::size_t padding = 0;
  bool is_big_endian = false;

  // Where the byte of this significance is stored.
  std::size_t place(std::size_t byte) const { return is_big_endian ? bytes - 1 - byte : byte; }
};

// Reads the format string, which is the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(check_text(lua, 1)) {}

  // Gives the next field, which follows `offset` bytes. False at the end.
  bool next(std::size_t offset, StructField* field) {
    while (!rest_.empty()) {
      Vm::of(lua_).spend(lua_, 8);
      const char code = rest_.front();
      rest_.remove_prefix(1);
      if (apply_option(code)) continue;
      *field = {code, take_size(code), 0, is_big_endian_};
      if (code != 'c' && field->bytes != 0) {
        const std::size_t unit = std::min(field->bytes, alignment_);
        field->padding = (unit - (offset & (unit - 1))) & (unit - 1);
      }
      return true;
    }
    return false;
  }

 private:
  bool apply_option(char code) {
    if (code == '<' || code == '>') is_big_endian_ = code == '>';
    if (code == '!') {
      alignment_ = take_count(alignof(double));
      if (!std::has_single_bit(alignment_)) {
        raise_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
      }
    }
    return code == '<' || code == '>' || code == '!' || code == ' ';
  }

  std::size_t take_size(char code) {
    switch (code) {
      case 's':
        return 0;
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return 2;
      case 'f':
        return 4;
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        return 8;
      case 'c':
        return take_count(1);
      case 'i':
      case 'I':
        break;
      default:
        luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", code));
    }
    const std::size_t bytes = take_count(4);
    if (bytes > kMaxIntegerBytes) {
      raise_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(bytes),
                  static_cast<int>(kMaxIntegerBytes));
    }
    return bytes;
  }

  std::size_t take_count(std::size_t otherwise) {
    const auto has_digit = [this] { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; };
    if (!has_digit()) return otherwise;
    std::size_t count = 0;
    for (; has_digit(); rest_.remove_prefix(1)) {
      count = 10 * count + static_cast<std::size_t>(rest_[0] - '0');
      if (count > INT_MAX) raise_error(lua_, "integral size overflow");
    }
    return count;
  }

  lua_State* lua_;
  std::string_view rest_;
  bool is_big_endian_ = std::endian::native == std::endian::big;
  std::size_t alignment_ = 1;
};

void pack_struct_number(const StructField& field, double number, TextBuilder* out) {
  uint64_t bits = number >= 0 && number < 0x1p64 ? static_cast<uint64_t>(number)
                                                 : static_cast<uint64_t>(to_int64(number));
  if (field.code == 'f') bits = std::bit_cast<uint32_t>(static_cast<float>(number));
  if (field.code == 'd') bits = std::bit_cast<uint64_t>(number);
  std::array<char, kMaxIntegerBytes> bytes{};
  for (std::size_t i = 0; i < field.bytes; ++i, bits >>= 8) {
    bytes[field.place(i)] = static_cast<char>(bits);
  }
  out->add({bytes.data(), field.bytes});
}

double unpack_struct_number(const StructField& field, std::string_view bytes) {
  const std::size_t used = std::min<std::size_t>(field.bytes, 8);
  uint64_t bits = 0;
  for (std::size_t i = 0; i < used; ++i) {
    bits |= uint64_t{static_cast<unsigned char>(bytes[field.place(i)])} << (8 * i);
  }
  if (field.code == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
  if (field.code == 'd') return std::bit_cast<double>(bits);
  const bool is_signed = field.code >= 'a' && used > 0;
  if (!is_signed) return static_cast<double>(bits);
  const std::size_t unused_bits = 64 - 8 * used;
  return static_cast<double>(static_cast<int64_t>(bits << unused_bits) >> unused_bits);
}

int struct_pack(lua_State* lua) {
  StructFormat format(lua);
  lua_pushnil(lua);  // what a missing argument is read as
  TextBuilder out(lua);
  int argument = 1;
  for (StructField field; format.next(out.size(), &field);) {
    for (std::size_t i = 0; i < field.padding; ++i) out.add('\0');
    if (field.code == 'c' || field.code == 's') {
      const std::string_view text = check_text(lua, ++argument);
      luaL_argcheck(lua, text.size() >= field.bytes, argument, "string too short");
      out.add(field.bytes == 0 ? text : text.substr(0, field.bytes));
    } else if (field.code != 'x') {
      pack_struct_number(field, luaL_checknumber(lua, ++argument), &out);
    }
    if (field.code == 's' || field.code == 'x') out.add('\0');
  }
  out.push();
  return 1;
}

// For "c0": the length is the value that was unpacked before, which it replaces.
std::size_t pop_length(lua_State* lua, int arguments) {
  if (lua_gettop(lua) == arguments || lua_isnumber(lua, -1) == 0) {
    raise_error(lua, "format 'c0' needs a previous size");
  }
  const auto length = static_cast<std::size_t>(to_int64(lua_tonumber(lua, -1)));
  lua_pop(lua, 1);
  return length;
}

int struct_unpack(lua_State* lua) {
  StructFormat format(lua);
  const std::string_view data = check_text(lua, 2);
  const int64_t start = to_int64(luaL_optnumber(lua, 3, 1));
  luaL_argcheck(lua, start > 0, 3, "offset must be 1 or greater");
  const int arguments = lua_gettop(lua);
  auto offset = static_cast<std::size_t>(start - 1);
  for (StructField field; format.next(offset, &field); offset += field.bytes) {
    offset += field.padding;
    if (field.code == 'c' && field.bytes == 0) field.bytes = pop_length(lua, arguments);
    luaL_argcheck(lua, offset <= data.size() && field.bytes <= data.size() - offset, 2,
                  "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    const std::string_view rest = data.substr(offset);
    if (field.code == 's') {
      const std::size_t length = rest.find('\0');
      if (length == std::string_view::npos) raise_error(lua, "unfinished string in data");
      push_text(lua, rest.substr(0, length));
      field.bytes = length + 1;
    } else if (field.code == 'c') {
      push_text(lua, rest.substr(0, field.bytes));
    } else if (field.code != 'x') {
      lua_pushnumber(lua, unpack_struct_number(field, rest));
    }
  }
  lua_pushnumber(lua, static_cast<double>(offset + 1));
  return lua_gettop(lua) - arguments;
}

int struct_size(lua_State* lua) {
  StructFormat format(lua);
  std::size_t size = 0;
  for (StructField field; format.next(size, &field); size += field.padding + field.bytes) {
    luaL_argcheck(lua, field.code != 's', 1, "option 's' has no fixed size");
    luaL_argcheck(lua, field.code != 'c' || field.bytes != 0, 1, "option 'c0' has no fixed size");
  }
  lua_pushnumber(lua, static_cast<double>(size));
  return 1;
}

}  // namespace

void add_struct_functions(lua_State* lua) {
  set_functions(lua, {{"pack", struct_pack}, {"unpack", struct_unpack}, {"size", struct_size}});
}

}  // namespace ashlar::redis::script_commands
