// The parsers that scripts reach: shebangs, source text, patterns, formats, MessagePack and JSON.
// The input is a pattern or format, a line break, and data. Each parser must accept it or raise an
// error, and what it accepts must survive a round trip.
#include <string_view>

#include "commands/script/lua_support.h"
#include "commands/script/sandbox.h"
#include "commands/script/script.h"
#include "fuzz.h"

namespace ashlar::script_library_fuzz {
namespace {

namespace scripts = redis::script_commands;

constexpr std::string_view kChecks = R"lua(
local format, data = ...

local ok, first, last = pcall(string.find, data, format)
if ok and first then assert(first >= 1 and last <= #data and last >= first - 1) end
local ok, same = pcall(string.gsub, data, format, '%0')
assert(not ok or same == data)
pcall(string.gsub, data, format, data)
pcall(function() for _ in string.gmatch(data, format) do end end)

pcall(string.format, format, -10.625, data, 2^70, {})
assert(loadstring('return ' .. string.format('%q', data))() == data)
loadstring(data)

local fields = {pcall(struct.unpack, format, data)}
if fields[1] then
  local next_position = table.remove(fields)
  assert(next_position <= #data + 1)
  local has_size, size = pcall(struct.size, format)
  if has_size then
    assert(size == next_position - 1 and #struct.pack(format, unpack(fields, 2)) == size)
  end
end

local ok, _, value = pcall(cmsgpack.unpack_one, data)
if ok then
  local packed = cmsgpack.pack(value)
  local ok, offset, again = pcall(cmsgpack.unpack_one, packed)
  -- A key that is a deep table is packed as nil, which cannot be a key.
  assert(ok and offset == -1 or type(value) == 'table')
  assert(type(value) == 'table' or again == value or value ~= value)
end

local ok, value = pcall(cjson.decode, data)
if ok then
  local ok, text = pcall(cjson.encode, value)
  assert(not ok or type(cjson.decode(text)) == type(value))
end
)lua";

struct Input {
  std::string_view format;
  std::string_view data;
};

int run_checks(lua_State* lua) {
  const Input& input = *static_cast<Input*>(scripts::Vm::of(lua).context());
  ASHLAR_CHECK(scripts::compile(lua, kChecks, "=checks"));
  scripts::push_text(lua, input.format);
  scripts::push_text(lua, input.data);
  ASHLAR_CHECK(lua_pcall(lua, 2, 0, 0) == 0);
  return 0;
}

}  // namespace
}  // namespace ashlar::script_library_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ashlar;
  using namespace ashlar::script_library_fuzz;
  const std::string_view bytes = fuzz_input(data, size);
  if (const auto script = scripts::parse_script(bytes); script.ok()) {
    ASHLAR_CHECK(bytes.ends_with(script->code));
  }
  const std::size_t line_end = bytes.find('\n');
  Input input{bytes.substr(0, line_end), bytes.substr(line_end + 1)};
  scripts::Vm vm(scripts::open_sandbox);
  const Status status = vm.run({.time_ms = 200, .memory_bytes = 8 << 20}, run_checks, &input);
  ASHLAR_CHECK(status.ok() || status.is(StatusCode::kAborted));
  return 0;
}
