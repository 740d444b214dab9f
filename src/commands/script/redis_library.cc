#include "commands/script/redis_library.h"

#include <charconv>
#include <cmath>
#include <new>
#include <utility>

#include "commands/core/effects.h"
#include "commands/core/session.h"
#include "commands/script/conversion.h"
#include "commands/script/lua_support.h"
#include "env/read_ahead.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr int kMaxLogLines = 1000;  // of one run
constexpr std::size_t kMaxLogLineBytes = 4096;
constexpr std::size_t kKeptReplyBytes = std::size_t{64} << 10;

int raise_reply(lua_State* lua, std::string_view text) {
  push_tagged_text(lua, "err", text);
  return lua_error(lua);
}

// With 17 digits, so that no precision is lost.
void replace_number_by_text(lua_State* lua, int index) {
  const double number = lua_tonumber(lua, index);
  const int64_t integer = to_int64(number);
  std::array<char, 32> text{};
  char* const limit = text.data() + text.size();
  const bool is_plain =
      integer != 0 && std::fabs(number) < 1e17 && static_cast<double>(integer) == number;
  const char* end =
      is_plain ? std::to_chars(text.data(), limit, integer).ptr
               : std::to_chars(text.data(), limit, number, std::chars_format::general, 17).ptr;
  lua_pushlstring(lua, text.data(), static_cast<std::size_t>(end - text.data()));
  lua_replace(lua, index);
}

// Fills run->arguments with views of the values on the stack. Returns an error text or null.
const char* collect_arguments(lua_State* lua, ScriptRun* run) {
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  run->arguments.clear();
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) replace_number_by_text(lua, i);
    if (lua_type(lua, i) != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    run->arguments.push_back(to_text(lua, i));
  }
  return nullptr;
}

// Why the script may not call the command, or null.
const char* refusal_of(const Command* command, const ScriptRun& run) {
  if (command == nullptr) return "ERR Unknown Redis command called from script";
  if (!command->accepts_count(run.arguments.size())) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if (command->has(kNoScript) ||
      (command->has(kNoTransaction) && run.call.session.transaction != nullptr)) {
    return "ERR This Redis command is not allowed from script";
  }
  if (run.is_read_only && command->has(kWrite | kPublishes)) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  return nullptr;
}

void prefetch_declared_keys(ScriptRun* run) {
  run->prefetched_keys = prefetch_items(
      run->prefetched_keys, run->keys.size(),
      [run](std::size_t i) { run->call.store.probe({run->database, run->keys[i]}, true); });
}

// Leaves the reply in run->reply. False after Vm::set_failure(). Does not call Lua.
bool run_script_command(Vm* vm, ScriptRun* run, const Command& command) {
  Status status;
  try {
    run->reply.clear();
    Reply reply(&run->reply, run->protocol, std::min(vm->memory_limit(), SIZE_MAX / 2));
    const uint64_t misses = ReadBuffer::thread_misses();
    status = run_nested(run->call, command, run->arguments, &run->database, &reply);
    if (ReadBuffer::thread_misses() != misses) prefetch_declared_keys(run);
    if (status.ok() && reply.overflowed()) {
      status = Status::aborted("a reply exceeds the memory of the script, which was rolled back");
    }
  } catch (const std::bad_alloc&) {
    // LuaJIT would turn the exception into an error that the script can catch.
    status = Status::out_of_memory("out of memory");
  }
  if (status.is(StatusCode::kBusy)) run->interruption = std::exchange(status, {});
  if (status.ok()) return true;
  vm->set_failure(std::move(status));
  return false;
}

// Published messages wait in memory until the commit.
void hold_messages(lua_State* lua, const std::vector<Message>& messages, std::size_t first) {
  for (std::size_t i = first; i < messages.size(); ++i) {
    const Message& message = messages[i];
    Vm::of(lua).hold(lua, 2 * sizeof(Message) + message.channel.size() + message.payload.size());
  }
}

// Pushes the reply, and returns whether it is an error.
bool call_from_script(lua_State* lua) {
  Vm& vm = Vm::of(lua);
  ScriptRun& run = ScriptRun::of(lua);
  if (!run.interruption.ok()) {  // the script has caught it
    vm.set_failure(run.interruption);
    vm.stop();
  }
  const char* error = collect_arguments(lua, &run);
  const Command* command = error == nullptr ? run.table.resolve(run.arguments) : nullptr;
  if (error == nullptr) error = refusal_of(command, run);
  if (error != nullptr) {
    if (command != nullptr && run.call.session.nested_calls.is_new())
      command->counters.rejected.fetch_add(1, std::memory_order_relaxed);
    push_tagged_text(lua, "err", error);
    return true;
  }
  const std::size_t earlier_messages = run.call.effects.messages.size();
  if (!run_script_command(&vm, &run, *command)) vm.stop();
  lua_settop(lua, 0);  // the arguments may have filled the stack
  if (!run.interruption.ok()) raise_reply(lua, "ERR the script is interrupted");
  hold_messages(lua, run.call.effects.messages, earlier_messages);
  vm.require(lua, run.reply.size());
  push_reply(lua, run.reply);
  const bool is_error = run.reply.starts_with('-');
  if (run.reply.capacity() > kKeptReplyBytes) std::string().swap(run.reply);
  return is_error;
}

int redis_call(lua_State* lua) {
  return call_from_script(lua) ? lua_error(lua) : 1;
}

int redis_pcall(lua_State* lua) {
  call_from_script(lua);
  return 1;
}

// False also if memory runs out. Does not call Lua.
bool is_permitted(const ScriptRun& run, const Command& command) {
  const Session& session = run.call.session;
  try {
    return !session.is_restricted || session.access->permits(session, command, run.arguments);
  } catch (const std::bad_alloc&) {
    return false;
  }
}

int redis_acl_check_cmd(lua_State* lua) {
  ScriptRun& run = ScriptRun::of(lua);
  if (const char* error = collect_arguments(lua, &run)) return raise_reply(lua, error);
  const Command* const command = run.table.resolve(run.arguments);
  if (command == nullptr) {
    return raise_reply(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  // A script may ask about a command without its values, but not without a count of keys.
  if (command->has(kScript) && !command->accepts_count(run.arguments.size())) {
    return raise_reply(lua, "ERR Wrong number of args for redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, is_permitted(run, *command) ? 1 : 0);
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_reply(lua, "ERR wrong number of arguments");
  Digest digest{};
  if (!compute_digest(to_text(lua, 1), &digest))
    return raise_reply(lua, "ERR OpenSSL has no SHA-1");
  push_text(lua, digest_text(digest));
  return 1;
}

// Otherwise pushes an error reply.
bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_tagged_text(lua, "err", "ERR wrong number or type of arguments");
  return false;
}

int redis_status_reply(lua_State* lua) {
  if (has_one_string(lua)) push_tagged_text(lua, "ok", to_text(lua, 1));
  return 1;
}

// The first word is the code. A text of one word gets the code ERR.
int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  std::string_view text = lua_tostring(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  const std::size_t space = text.find(' ');
  const bool has_code = space != std::string_view::npos;
  push_text(lua, has_code ? text.substr(0, space + 1) : "ERR ");
  if (has_code) text.remove_prefix(space + 1);
  text.remove_prefix(std::min(text.find_first_not_of("\r\n"), text.size()));
  push_text(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  push_tagged_text(lua, "err", to_text(lua, -1));
  return 1;
}

int redis_log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) return raise_reply(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return raise_reply(lua, "ERR First argument must be a number (log level).");
  }
  const int64_t level = to_int64(lua_tonumber(lua, 1));
  if (level < 0 || level > 3) return raise_reply(lua, "ERR Invalid debug level.");
  ScriptRun& run = ScriptRun::of(lua);
  if (!run.log || run.log_lines == kMaxLogLines) return 0;
  ++run.log_lines;
  if (!run.interruption.ok() || !run.call.session.log_lines.is_new()) return 0;
  TextBuilder line(lua);
  for (int i = 2; i <= count && line.size() < kMaxLogLineBytes; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i > 2) line.add(' ');
    line.add(to_text(lua, i).substr(0, kMaxLogLineBytes - line.size()));
  }
  line.push();
  run.log(static_cast<int>(level), to_text(lua, -1));
  return 0;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_reply(lua, "ERR redis.setresp() requires one argument.");
  const int64_t version = to_int64(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) return raise_reply(lua, "ERR RESP version must be 2 or 3.");
  ScriptRun::of(lua).protocol = static_cast<Protocol>(version);
  return 0;
}

// Only checks its argument: every write of a script is stored.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_reply(lua, "ERR redis.set_repl() requires two arguments.");
  const int64_t flags = to_int64(lua_tonumber(lua, 1));
  if (flags >= 0 && flags <= 3) return 0;
  return raise_reply(
      lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

template <bool kValue>
int return_boolean(lua_State* lua) {
  lua_pushboolean(lua, kValue ? 1 : 0);
  return 1;
}

}  // namespace

ScriptRun& ScriptRun::of(lua_State* lua) {
  return *static_cast<ScriptRun*>(Vm::of(lua).context());
}

void add_redis_functions(lua_State* lua) {
  set_functions(lua, {{"call", redis_call},
                      {"pcall", redis_pcall},
                      {"acl_check_cmd", redis_acl_check_cmd},
                      {"sha1hex", redis_sha1hex},
                      {"status_reply", redis_status_reply},
                      {"error_reply", redis_error_reply},
                      {"log", redis_log},
                      {"setresp", redis_setresp},
                      {"set_repl", redis_set_repl},
                      {"replicate_commands", return_boolean<true>},
                      // What these two do in Redis outside its debugger.
                      {"breakpoint", return_boolean<false>},
                      {"debug", [](lua_State*) { return 0; }}});
  for (const auto& [name, value] : {std::pair<const char*, int>{"LOG_DEBUG", 0},
                                    {"LOG_VERBOSE", 1},
                                    {"LOG_NOTICE", 2},
                                    {"LOG_WARNING", 3},
                                    {"REPL_NONE", 0},
                                    {"REPL_AOF", 1},
                                    {"REPL_SLAVE", 2},
                                    {"REPL_REPLICA", 2},
                                    {"REPL_ALL", 3},
                                    {"REDIS_VERSION_NUM", 0x070400}}) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "7.4.0");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace ashlar::redis::script_commands
