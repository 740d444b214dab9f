#include "commands/script/script_commands.h"

#include <memory>
#include <string>
#include <utility>

#include "commands/script/scripting.h"

namespace ashlar::redis::script_commands {
namespace {

Status run_script(Scripting& scripting, Call& call, const Script& script, std::size_t keys) {
  const bool may_write = call.command.has(kWrite);
  if (!may_write && script.has_shebang && !script.has_no_writes_flag) return refuse_write_flag();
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

Status script_flush(Scripting& scripting, Call& call) {
  if (!has_valid_flush_mode(call.args)) {
    return command_error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  scripting.cache.clear();
  scripting.interpreters.forget_scripts();
  call.reply.ok();
  return {};
}

Status refuse_debugger(Call& /*call*/) {
  return command_error("ERR the Lua debugger is not supported");
}

void add_scripts(CommandTable* table, const std::shared_ptr<Scripting>& scripting) {
  const auto bound = [&scripting](Status (*handler)(Scripting&, Call&)) -> Handler {
    return [scripting, handler](Call& call) { return handler(*scripting, call); };
  };
  const auto text_only_reads = [](Arguments arguments, Store& /*store*/) {
    return parse_script(arguments[1]).value_or(Script()).has_no_writes_flag;
  };
  const auto cached_only_reads = [scripting](Arguments arguments, Store& /*store*/) {
    const std::shared_ptr<const Script> script = scripting->cache.use(arguments[1]);
    return script != nullptr && script->has_no_writes_flag;
  };
  table->add(
      "scripting",
      {{"eval",
        -3,
        kUsesLua | kWrite | kScript,
        "@scripting",
        keys_counted_at(2, use::kReadUpdate),
        bound(eval),
        "Runs a Lua script.",
        {},
        0,
        text_only_reads},
       {"evalsha",
        -3,
        kUsesLua | kWrite | kScript,
        "@scripting",
        keys_counted_at(2, use::kReadUpdate),
        bound(evalsha),
        "Runs a cached script by its SHA-1.",
        {},
        0,
        cached_only_reads},
       {"eval_ro", -3, kReadingScript, "@scripting", keys_counted_at(2, use::kRead), bound(eval),
        "Runs a Lua script that may not write."},
       {"evalsha_ro", -3, kReadingScript, "@scripting", keys_counted_at(2, use::kRead),
        bound(evalsha), "Runs a cached script that may not write."},
       {"script|load", 3, kUsesLua | kBroadcasts, "@scripting", kNoKeys, bound(script_load),
        "Caches a script and returns its SHA-1.",
        cluster_role(ClusterRole::kChangeScripts, RequestPolicy::kAllNodes,
                     ResponsePolicy::kAllSucceeded)},
       {"script|exists", -3, kNoScript, "@scripting", kNoKeys, bound(script_exists),
        "Tells which of the scripts are cached.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kLogicalAnd)},
       {"script|flush", -2, kUsesLua | kBroadcasts, "@scripting", kNoKeys, bound(script_flush),
        "Empties the script cache.",
        cluster_role(ClusterRole::kChangeScripts, RequestPolicy::kAllNodes,
                     ResponsePolicy::kAllSucceeded)},
       {"script|kill", 2, kNoScript, "@scripting", kNoKeys, bound(kill_scripts),
        "Stops the running script and undoes its writes.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kOneSucceeded)},
       {"script|debug", 3, kNoScript | kUnsupported, "@scripting", kNoKeys, refuse_debugger}});
}

}  // namespace

Result<std::size_t> key_count(const Call& call, std::string_view error) {
  ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(call.args[2], error));
  if (count < 0) return command_error("ERR Number of keys can't be negative");
  if (static_cast<std::size_t>(count) > call.args.size() - 3) {
    return command_error("ERR Number of keys can't be greater than number of args");
  }
  return static_cast<std::size_t>(count);
}

bool has_valid_flush_mode(Arguments args) {
  return args.size() == 2 ||
         (args.size() == 3 && (is_word(args[2], "sync") || is_word(args[2], "async")));
}

Status refuse_write_flag() {
  return command_error("ERR Can not execute a script with write flag using *_ro command.");
}

Status kill_scripts(Scripting& scripting, Call& call) {
  if (!scripting.interpreters.kill()) {
    return command_error("NOTBUSY No scripts in execution right now.");
  }
  call.reply.ok();
  return {};
}

}  // namespace ashlar::redis::script_commands

namespace ashlar::redis {

std::shared_ptr<script_commands::ScriptCache> add_script_commands(CommandTable* table,
                                                                  const ScriptLimits* limits,
                                                                  ScriptLog log) {
  const auto scripting =
      std::make_shared<script_commands::Scripting>(*table, limits, std::move(log));
  script_commands::add_scripts(table, scripting);
  script_commands::add_functions(table, scripting);
  return {scripting, &scripting->cache};
}

}  // namespace ashlar::redis
