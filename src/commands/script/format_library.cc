// Conversions between numbers and text by the C library's rules, as in Lua 5.1. LuaJIT has its own
// routines, which round ties away from zero.
#include <cctype>
#include <cstdio>
#include <cstring>

#include "commands/script/libraries.h"
#include "commands/script/lua_support.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr std::string_view kFormatFlags = "-+ #0";
// Enough for %99.99f of the largest double.
constexpr std::size_t kMaximumFormattedBytes = 512;

// The tail call keeps a __tostring metamethod off the C stack.
constexpr std::string_view kTostringSource = R"lua(
local type, of_other, of_number = ...
return function(...)
  if type((...)) == 'number' then return of_number(...) end
  return of_other(...)
end)lua";

struct FormatDirective {
  std::string_view flags;
  int width = 0;
  int precision = -1;
  char conversion = 0;
};

int take_format_number(lua_State* lua, std::string_view* rest) {
  int number = 0;
  for (int digits = 1; !rest->empty() && rest->front() >= '0' && rest->front() <= '9'; ++digits) {
    if (digits > 2) raise_error(lua, "invalid format (width or precision too long)");
    number = 10 * number + (rest->front() - '0');
    rest->remove_prefix(1);
  }
  return number;
}

// `rest` follows a percent sign.
FormatDirective take_directive(lua_State* lua, std::string_view* rest) {
  FormatDirective directive = {.flags = rest->substr(0, rest->find_first_not_of(kFormatFlags))};
  if (directive.flags.size() > kFormatFlags.size()) {
    raise_error(lua, "invalid format (repeated flags)");
  }
  rest->remove_prefix(directive.flags.size());
  directive.width = take_format_number(lua, rest);
  if (rest->starts_with('.')) {
    rest->remove_prefix(1);
    directive.precision = take_format_number(lua, rest);
  }
  if (rest->empty()) raise_error(lua, "invalid option '%%' to 'format'");
  directive.conversion = rest->front();
  rest->remove_prefix(1);
  return directive;
}

template <typename Number>
void add_printed(const FormatDirective& directive, Number number, TextBuilder* out) {
  constexpr std::string_view kSizes = std::is_integral_v<Number> ? "*.*j" : "*.*";
  std::array<char, kFormatFlags.size() + kSizes.size() + 3> format = {'%'};
  char* const after_flags = std::ranges::copy(directive.flags, &format[1]).out;
  *std::ranges::copy(kSizes, after_flags).out = directive.conversion;
  std::array<char, kMaximumFormattedBytes> text;
  const int length = std::snprintf(text.data(), text.size(), format.data(), directive.width,
                                   directive.precision, number);
  out->add({text.data(), static_cast<std::size_t>(std::max(length, 0))});
}

void add_padded(const FormatDirective& directive, std::string_view text, TextBuilder* out) {
  const bool is_left_aligned = directive.flags.find('-') != std::string_view::npos;
  if (is_left_aligned) out->add(text);
  for (auto size = std::ssize(text); size < directive.width; ++size) out->add(' ');
  if (!is_left_aligned) out->add(text);
}

void add_string_literal(std::string_view text, TextBuilder* out) {
  out->add('"');
  for (const char byte : text) {
    if (byte == '"' || byte == '\\' || byte == '\n') out->add('\\');
    out->add(byte == '\r' ? "\\r" : byte == '\0' ? "\\000" : std::string_view(&byte, 1));
  }
  out->add('"');
}

// LuaJIT's %s takes any value.
std::string_view argument_as_text(lua_State* lua, int argument) {
  if (lua_isstring(lua, argument) == 0) {
    lua_getglobal(lua, "tostring");
    lua_pushvalue(lua, argument);
    lua_call(lua, 1, 1);
    lua_replace(lua, argument);
  }
  return check_text(lua, argument);
}

// Numbers out of range give what they give in Redis on x86.
uintmax_t to_unsigned_integer(double number) {
  if (number >= 0x1p64) return 0;
  return number > 0 ? static_cast<uintmax_t>(number) : static_cast<uintmax_t>(to_int64(number));
}

void add_formatted(lua_State* lua, const FormatDirective& directive, int argument,
                   TextBuilder* out) {
  const auto is = [&](std::string_view letters) {
    return letters.find(directive.conversion) != std::string_view::npos;
  };
  const auto number = [&] { return luaL_checknumber(lua, argument); };
  if (is("di")) return add_printed(directive, intmax_t{to_int64(number())}, out);
  if (is("ouxX")) return add_printed(directive, to_unsigned_integer(number()), out);
  if (is("aAeEfFgG")) return add_printed(directive, number(), out);
  if (is("q")) return add_string_literal(argument_as_text(lua, argument), out);
  if (is("s")) {
    const auto length = static_cast<std::size_t>(directive.precision);
    return add_padded(directive, argument_as_text(lua, argument).substr(0, length), out);
  }
  if (!is("c")) raise_error(lua, "invalid option '%%%c' to 'format'", directive.conversion);
  const auto byte = static_cast<char>(check_int(lua, argument));
  add_padded(directive, {&byte, 1}, out);
}

int string_format(lua_State* lua) {
  const int count = lua_gettop(lua);
  std::string_view rest = check_text(lua, 1);
  TextBuilder out(lua);
  for (int argument = 1; !rest.empty();) {
    Vm::of(lua).spend(lua, 32);
    const std::size_t percent = rest.find('%');
    out.add(rest.substr(0, percent));
    if (percent == std::string_view::npos) break;
    rest.remove_prefix(percent + 1);
    if (rest.starts_with('%')) {
      out.add('%');
      rest.remove_prefix(1);
      continue;
    }
    if (++argument > count) luaL_argerror(lua, argument, "no value");
    add_formatted(lua, take_directive(lua, &rest), argument, &out);
  }
  out.push();
  return 1;
}

int number_tostring(lua_State* lua) {
  push_number_text(lua, lua_tonumber(lua, 1));
  return 1;
}

int base_tonumber(lua_State* lua) {
  const int base = optional_int(lua, 2, 10);
  luaL_checkany(lua, 1);
  if (base == 10 && lua_type(lua, 1) != LUA_TSTRING) {
    lua_type(lua, 1) == LUA_TNUMBER ? lua_pushvalue(lua, 1) : lua_pushnil(lua);
    return 1;
  }
  check_text(lua, 1);
  luaL_argcheck(lua, base >= 2 && base <= 36, 2, "base out of range");
  const char* const text = lua_tostring(lua, 1);
  char* end = nullptr;
  const double number =
      base == 10 ? std::strtod(text, &end) : static_cast<double>(std::strtoull(text, &end, base));
  // Since glibc 2.38, strtoull() in C++ accepts the prefix 0b, which Lua does not know.
  const bool has_digits = end != text && (base != 2 || std::strpbrk(text, "bB") == nullptr);
  while (std::isspace(static_cast<unsigned char>(*end)) != 0) ++end;
  has_digits && *end == '\0' ? lua_pushnumber(lua, number) : lua_pushnil(lua);
  return 1;
}

}  // namespace

void add_format_function(lua_State* lua) {
  set_functions(lua, {{"format", string_format}});
}

void add_number_conversions(lua_State* lua) {
  set_functions(lua, {{"tonumber", base_tonumber}});
  if (luaL_loadbuffer(lua, kTostringSource.data(), kTostringSource.size(), "=tostring") != 0) {
    lua_error(lua);
  }
  lua_getglobal(lua, "type");
  lua_getglobal(lua, "tostring");
  lua_pushcfunction(lua, number_tostring);
  lua_call(lua, 3, 1);
  lua_setfield(lua, -2, "tostring");
}

}  // namespace ashlar::redis::script_commands
