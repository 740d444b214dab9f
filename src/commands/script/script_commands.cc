#include "commands/script/script_commands.h"

#include <memory>
#include <string>
#include <utility>

#include "commands/core/call.h"
#include "commands/script/interpreter_pool.h"
#include "commands/script/script_cache.h"

namespace ashlar::redis::script_commands {
namespace {

// What the handlers share.
struct Scripting {
  const CommandTable& table;
  ScriptLog log;
  InterpreterPool interpreters;
  ScriptCache cache;

  Scripting(const CommandTable& commands, const ScriptLimits* limits, ScriptLog script_log)
      : table(commands), log(std::move(script_log)), interpreters(limits) {}
};

Result<std::size_t> key_count(const Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(call.args[2]));
  if (count < 0) return command_error("ERR Number of keys can't be negative");
  if (static_cast<std::size_t>(count) > call.args.size() - 3) {
    return command_error("ERR Number of keys can't be greater than number of args");
  }
  return static_cast<std::size_t>(count);
}

Status run_script(Scripting& scripting, Call& call, const Script& script, std::size_t keys) {
  const bool may_write = call.command.has(kWrite);
  if (!may_write && script.has_shebang && !script.has_no_writes_flag) {
    return command_error("ERR Can not execute a script with write flag using *_ro command.");
  }
  ScriptRun run{.call = call,
                .table = scripting.table,
                .log = scripting.log,
                .script = script,
                .keys = call.args.subspan(3, keys),
                .values = call.args.subspan(3 + keys),
                .is_read_only = !may_write || script.has_no_writes_flag};
  ASHLAR_TRY_ASSIGN(const auto interpreter, scripting.interpreters.lease(call));
  return interpreter->execute(&run);
}

Status check_compiles(Scripting& scripting, const Call& call, const Script& script) {
  ASHLAR_TRY_ASSIGN(const auto interpreter, scripting.interpreters.lease(call));
  return interpreter->compile(script);
}

Status eval(Scripting& scripting, Call& call) {
  ASHLAR_TRY_ASSIGN(const std::size_t keys, key_count(call));
  ASHLAR_TRY_ASSIGN(const Script script, parse_script(call.args[1]));
  if (scripting.cache.use(digest_text(script.digest)) == nullptr) {
    ASHLAR_TRY(check_compiles(scripting, call, script));
    scripting.cache.add(script, Origin::kEval);
  }
  return run_script(scripting, call, script, keys);
}

Status evalsha(Scripting& scripting, Call& call) {
  ASHLAR_TRY_ASSIGN(const std::size_t keys, key_count(call));
  const std::shared_ptr<const Script> script = scripting.cache.use(call.args[1]);
  if (script == nullptr) return command_error("NOSCRIPT No matching script. Please use EVAL.");
  return run_script(scripting, call, *script, keys);
}

Status script_load(Scripting& scripting, Call& call) {
  ASHLAR_TRY_ASSIGN(const Script script, parse_script(call.args[2]));
  ASHLAR_TRY(check_compiles(scripting, call, script));
  if (!scripting.cache.add(script, Origin::kLoad)) {
    return command_error(ErrorKind::kTooLarge, "the script is larger than the script cache of " +
                                                   std::to_string(ScriptCache::kCapacityBytes) +
                                                   " bytes");
  }
  call.reply.bulk(digest_text(script.digest));
  return {};
}

Status script_exists(Scripting& scripting, Call& call) {
  call.reply.array(call.args.size() - 2);
  for (const std::string_view digest : call.args.subspan(2)) {
    ASHLAR_TRY(call.keep_going());
    call.reply.integer(scripting.cache.contains(digest) ? 1 : 0);
  }
  return {};
}

bool has_valid_flush_mode(Arguments args) {
  return args.size() == 2 ||
         (args.size() == 3 && (is_word(args[2], "sync") || is_word(args[2], "async")));
}

Status script_flush(Scripting& scripting, Call& call) {
  if (!has_valid_flush_mode(call.args)) {
    return command_error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  scripting.cache.clear();
  scripting.interpreters.forget_scripts();
  call.reply.ok();
  return {};
}

Status script_kill(Scripting& scripting, Call& call) {
  if (!scripting.interpreters.kill()) {
    return command_error("NOTBUSY No scripts in execution right now.");
  }
  call.reply.ok();
  return {};
}

Status function_flush(Call& call) {
  if (!has_valid_flush_mode(call.args)) {
    return command_error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  call.reply.ok();
  return {};
}

Status function_list(Call& call) {
  call.reply.array(0);
  return {};
}

Status refuse_functions(Call& /*call*/) {
  return command_error("ERR Redis Functions are not supported; use EVAL or SCRIPT LOAD");
}

Status refuse_debugger(Call& /*call*/) {
  return command_error("ERR the Lua debugger is not supported");
}

void add_scripts(CommandTable* table, const std::shared_ptr<Scripting>& scripting) {
  const auto bound = [&scripting](Status (*handler)(Scripting&, Call&)) -> Handler {
    return [scripting, handler](Call& call) { return handler(*scripting, call); };
  };
  constexpr CommandFlags kUsesLua = kWriterThread | kNoScript;
  constexpr CommandFlags kReadingScript = kOffLoop | kNoScript | kRead | kScript;
  table->add(
      "scripting",
      {{"eval", -3, kUsesLua | kWrite | kScript, "@scripting", keys_counted_at(2, use::kReadUpdate),
        bound(eval), "Runs a Lua script."},
       {"evalsha", -3, kUsesLua | kWrite | kScript, "@scripting",
        keys_counted_at(2, use::kReadUpdate), bound(evalsha), "Runs a cached script by its SHA-1."},
       {"eval_ro", -3, kReadingScript, "@scripting", keys_counted_at(2, use::kRead), bound(eval),
        "Runs a Lua script that may not write."},
       {"evalsha_ro", -3, kReadingScript, "@scripting", keys_counted_at(2, use::kRead),
        bound(evalsha), "Runs a cached script that may not write."},
       {"script|load", 3, kUsesLua | kBroadcasts, "@scripting", kNoKeys, bound(script_load),
        "Caches a script and returns its SHA-1.",
        cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kAllSucceeded)},
       {"script|exists", -3, kNoScript, "@scripting", kNoKeys, bound(script_exists),
        "Tells which of the scripts are cached.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kLogicalAnd)},
       {"script|flush", -2, kUsesLua | kBroadcasts, "@scripting", kNoKeys, bound(script_flush),
        "Empties the script cache.",
        cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kAllSucceeded)},
       {"script|kill", 2, kNoScript, "@scripting", kNoKeys, bound(script_kill),
        "Stops the running script and undoes its writes.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kOneSucceeded)},
       {"script|debug", 3, kNoScript | kUnsupported, "@scripting", kNoKeys, refuse_debugger}});
}

void add_functions(CommandTable* table) {
  table->add("scripting", {{"function|flush", -2, kNoScript, "@write @scripting", kNoKeys,
                            function_flush, "Does nothing, as there are no functions.",
                            cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kAllSucceeded)},
                           {"function|list", -2, kNoScript | kUnordered, "@scripting", kNoKeys,
                            function_list, "Returns an empty list."}});
  constexpr CommandFlags kRefused = kUnsupported | kNoScript;
  table->add(
      "scripting",
      {{"function|load", -2, kRefused, "@write @scripting", kNoKeys, refuse_functions},
       {"function|delete", -2, kRefused, "@write @scripting", kNoKeys, refuse_functions},
       {"function|restore", -2, kRefused, "@write @scripting", kNoKeys, refuse_functions},
       {"function|dump", -2, kRefused, "@scripting", kNoKeys, refuse_functions},
       {"function|kill", -2, kRefused, "@scripting", kNoKeys, refuse_functions},
       {"function|stats", -2, kRefused, "@scripting", kNoKeys, refuse_functions},
       {"fcall", -3, kRefused, "@scripting", keys_counted_at(2, use::kReadUpdate),
        refuse_functions},
       {"fcall_ro", -3, kRefused, "@scripting", keys_counted_at(2, use::kRead), refuse_functions}});
}

}  // namespace
}  // namespace ashlar::redis::script_commands

namespace ashlar::redis {

void add_script_commands(CommandTable* table, const ScriptLimits* limits, ScriptLog log) {
  script_commands::add_scripts(
      table, std::make_shared<script_commands::Scripting>(*table, limits, std::move(log)));
  script_commands::add_functions(table);
}

}  // namespace ashlar::redis
