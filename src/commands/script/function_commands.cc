// FUNCTION, FCALL and FCALL_RO.
//
// A cluster's clients send a change to every master, and each master makes it on all shards. So in
// a cluster, a change that has been made already succeeds.
#include <algorithm>
#include <bit>
#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "commands/core/session.h"
#include "commands/script/function_catalogue.h"
#include "commands/script/scripting.h"
#include "types/rdb_payload.h"

namespace ashlar::redis::script_commands {
namespace {

// What the handlers share.
struct Functions {
  struct Running {
    Arguments arguments;
    std::chrono::steady_clock::time_point begun;
  };

  bool is_in_cluster() const { return scripting->table.is_for_cluster(); }

  std::shared_ptr<Scripting> scripting;
  CatalogueCache catalogues;
  Mutex mutex;
  std::list<Running> running ASHLAR_GUARDED_BY(mutex);  // oldest first
  FunctionCatalogue::Pointer with_imports ASHLAR_GUARDED_BY(mutex);
};

// Lists a call in Functions::running while it lives.
class RunningFunction {
 public:
  RunningFunction(Functions* functions, const Call& call) : functions_(*functions) {
    const Locked lock(functions_.mutex);
    position_ = functions_.running.insert(functions_.running.end(),
                                          {call.args, std::chrono::steady_clock::now()});
  }
  ~RunningFunction() {
    const Locked lock(functions_.mutex);
    functions_.running.erase(position_);
  }
  RunningFunction(const RunningFunction&) = delete;
  RunningFunction& operator=(const RunningFunction&) = delete;

 private:
  Functions& functions_;
  std::list<Functions::Running>::iterator position_;
};

Script script_of(const Library& library) {
  return {.code = std::string_view(library.code).substr(library.code.find('\n'))};
}

Status check_function_flags(const Functions& functions, const Call& call, uint8_t flags) {
  if ((flags & Function::kNoCluster) != 0 && functions.is_in_cluster()) {
    return command_error("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  }
  if ((flags & Function::kNoWrites) != 0) return {};
  if (call.session.write_refusal != nullptr) return *call.session.write_refusal;
  return call.command.has(kWrite) ? Status() : refuse_write_flag();
}

// Runs its code to find its functions, and gives it an id.
Status complete_library(Scripting& scripting, const Call& call, Library* library) {
  const Script script = script_of(*library);
  ScriptRun run{.call = call,
                .table = scripting.table,
                .log = scripting.log,
                .script = script,
                .library = library,
                .registered = &library->functions};
  ASHLAR_TRY_ASSIGN(const auto interpreter, scripting.interpreters.lease(call));
  ASHLAR_TRY(interpreter->list_functions(&run));
  library->id = random_number();
  return library->functions.empty() ? command_error("ERR No functions registered") : Status();
}

// Returns `stored` with the functions of its imported libraries, if they have been found already.
FunctionCatalogue::Pointer with_known_imports(Functions& functions,
                                              const FunctionCatalogue::Pointer& stored) {
  const Locked lock(functions.mutex);
  const FunctionCatalogue::Pointer known = functions.with_imports;
  return known != nullptr && known->stamp() == stored->stamp() ? known : stored;
}

Status name_import_in(const Status& failure) {
  if (!is_command_error(failure)) return failure;
  return command_error(
      "ERR an imported library cannot be loaded; remove it with FUNCTION DELETE: " +
      error_text(failure));
}

// Reads the catalogue, and runs the libraries that an import into the folder has left without
// functions. The next FUNCTION LOAD or RESTORE stores the result.
Result<FunctionCatalogue::Pointer> read_with_imports(Functions& functions, const Call& call) {
  ASHLAR_TRY_ASSIGN(const auto stored, functions.catalogues.read(call.store));
  if (!stored->has_imports()) return stored;
  if (auto known = with_known_imports(functions, stored); known != stored) return known;
  LibraryRecord record{stored->stamp(), stored->libraries()};
  for (auto& [name, library] : record.libraries) {
    if (!library.functions.empty()) continue;
    Status status = parse_library(library.code).status();
    if (status.ok()) status = complete_library(*functions.scripting, call, &library);
    if (is_command_error(status))
      status = command_error("ERR " + excerpt(name) + ": " + error_text(status));
    ASHLAR_TRY(name_import_in(status));
  }
  const auto completed = FunctionCatalogue::make(std::move(record));
  if (!completed.ok()) return name_import_in(completed.status());
  const Locked lock(functions.mutex);
  return functions.with_imports = *completed;
}

Status fcall(Functions& functions, Call& call) {
  ASHLAR_TRY_ASSIGN(const auto catalogue, read_with_imports(functions, call));
  const FunctionCatalogue::Entry* const entry = catalogue->find(call.args[1]);
  if (entry == nullptr) return command_error("ERR Function not found");
  ASHLAR_TRY_ASSIGN(const std::size_t keys, key_count(call, "ERR Bad number of keys provided"));
  ASHLAR_TRY(check_function_flags(functions, call, entry->function->flags));
  const Script script = script_of(*entry->library);
  ScriptRun run{.call = call,
                .table = functions.scripting->table,
                .log = functions.scripting->log,
                .script = script,
                .keys = call.args.subspan(3, keys),
                .values = call.args.subspan(3 + keys),
                .is_read_only = (entry->function->flags & Function::kNoWrites) != 0,
                .library = entry->library,
                .function = entry->function->name};
  ASHLAR_TRY_ASSIGN(const auto interpreter, functions.scripting->interpreters.lease(call));
  const RunningFunction running(&functions, call);
  return interpreter->execute(&run);
}

// False also for a function of an imported library that has not been run yet.
bool function_only_reads(Functions& functions, std::string_view name, Store& store) {
  const Result<FunctionCatalogue::Pointer> stored = functions.catalogues.read(store);
  if (!stored.ok()) return false;
  const FunctionCatalogue::Pointer catalogue = with_known_imports(functions, *stored);
  const FunctionCatalogue::Entry* const entry = catalogue->find(name);
  return entry != nullptr && (entry->function->flags & Function::kNoWrites) != 0;
}

Result<Library> parse_limited_library(std::string_view code) {
  if (code.size() <= kMaximumCatalogueBytes) return parse_library(code);
  return Status::too_large("a library has at most " + std::to_string(kMaximumCatalogueBytes) +
                           " bytes");
}

Status function_load(Functions& functions, Call& call) {
  for (const std::string_view option : call.args.subspan(2, call.args.size() - 3)) {
    if (!is_word(option, "replace")) {
      return command_error("ERR Unknown option given: " + excerpt(option));
    }
  }
  ASHLAR_TRY_ASSIGN(Library library, parse_limited_library(call.args.back()));
  ASHLAR_TRY_ASSIGN(const auto catalogue, read_with_imports(functions, call));
  call.reply.bulk(library.name);
  const auto old = catalogue->libraries().find(library.name);
  if (old != catalogue->libraries().end()) {
    const bool replaces = call.args.size() > 3;
    if (old->second.code == library.code && (replaces || functions.is_in_cluster())) return {};
    if (!replaces) return command_error("ERR Library '" + library.name + "' already exists");
  }
  ASHLAR_TRY(complete_library(*functions.scripting, call, &library));
  Libraries libraries = catalogue->libraries();
  Library& place = libraries[library.name];
  place = std::move(library);
  return store_libraries(call.store, *catalogue, std::move(libraries));
}

Status function_delete(Functions& functions, Call& call) {
  ASHLAR_TRY_ASSIGN(const auto catalogue, functions.catalogues.read(call.store));
  Libraries libraries = catalogue->libraries();
  call.reply.ok();
  if (libraries.erase(std::string(call.args[2])) > 0) {
    return store_libraries(call.store, *catalogue, std::move(libraries));
  }
  return functions.is_in_cluster() ? Status() : command_error("ERR Library not found");
}

Status refuse_further_arguments(const Call& call) {
  return command_error("ERR unknown subcommand or wrong number of arguments for '" +
                       excerpt(call.args[1]) + "'. Try FUNCTION HELP.");
}

Status function_flush(Functions& functions, Call& call) {
  if (call.args.size() > 3) return refuse_further_arguments(call);
  if (!has_valid_flush_mode(call.args)) {
    return command_error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  ASHLAR_TRY_ASSIGN(const auto catalogue, functions.catalogues.read(call.store));
  call.reply.ok();
  return catalogue->libraries().empty() ? Status() : store_libraries(call.store, *catalogue, {});
}

Status function_dump(Functions& functions, Call& call) {
  ASHLAR_TRY_ASSIGN(const auto catalogue, functions.catalogues.read(call.store));
  std::vector<std::string_view> codes;
  for (const auto& [name, library] : catalogue->libraries()) {
    ASHLAR_TRY(call.allowance().spend(1 + library.code.size() / 64));
    codes.emplace_back(library.code);
  }
  ASHLAR_TRY_ASSIGN(const std::string payload, rdb::dump_libraries(codes, &call.allowance()));
  call.reply.bulk(payload);
  return {};
}

Status function_restore(Functions& functions, Call& call) {
  if (call.args.size() > 4) return refuse_further_arguments(call);
  const std::string policy = call.args.size() == 4 ? to_lower(call.args[3]) : "append";
  if (policy != "append" && policy != "replace" && policy != "flush") {
    return command_error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  if (!rdb::payload_version(call.args[2])) {
    return command_error("ERR DUMP payload version or checksum are wrong");
  }
  ASHLAR_TRY_ASSIGN(const std::vector<std::string> codes,
                    rdb::read_libraries(call.args[2], kMaximumCatalogueBytes));
  ASHLAR_TRY_ASSIGN(const auto catalogue, read_with_imports(functions, call));
  Libraries libraries = policy == "flush" ? Libraries() : catalogue->libraries();
  for (const std::string& code : codes) {
    ASHLAR_TRY_ASSIGN(Library library, parse_library(code));
    Library& place = libraries[library.name];
    if (place.code == code && functions.is_in_cluster()) continue;
    if (!place.code.empty() && policy != "replace") {
      return command_error("ERR Library " + library.name + " already exists");
    }
    ASHLAR_TRY(complete_library(*functions.scripting, call, &library));
    place = std::move(library);
  }
  call.reply.ok();
  return store_libraries(call.store, *catalogue, std::move(libraries));
}

void reply_library(const Library& library, bool with_code, Reply& reply) {
  reply.map(with_code ? 4 : 3);
  reply.bulk("library_name");
  reply.bulk(library.name);
  for (const std::string_view text : {"engine", "LUA", "functions"}) reply.bulk(text);
  reply.array(library.functions.size());
  for (const Function& function : library.functions) {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(function.name);
    reply.bulk("description");
    function.description ? reply.bulk(*function.description) : reply.null();
    reply.bulk("flags");
    reply.set(std::popcount(function.flags & ((1U << kScriptFlags.size()) - 1)));
    for (std::size_t bit = 0; bit < kScriptFlags.size(); ++bit) {
      if ((function.flags & (1U << bit)) != 0) reply.status(kScriptFlags[bit]);
    }
  }
  if (!with_code) return;
  reply.bulk("library_code");
  reply.bulk(library.code);
}

Status function_list(Functions& functions, Call& call) {
  bool with_code = false;
  std::optional<std::string_view> pattern;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (is_word(call.args[i], "withcode") && !with_code) {
      with_code = true;
    } else if (is_word(call.args[i], "libraryname") && !pattern) {
      if (++i == call.args.size()) return command_error("ERR library name argument was not given");
      pattern = call.args[i];
    } else {
      return command_error("ERR Unknown argument " + excerpt(call.args[i]));
    }
  }
  ASHLAR_TRY_ASSIGN(const auto catalogue, read_with_imports(functions, call));
  const std::string lower_pattern = to_lower(pattern.value_or("*"));
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  for (const auto& [name, library] : catalogue->libraries()) {
    ASHLAR_TRY_ASSIGN(const bool matches,
                      matches_pattern(lower_pattern, to_lower(name), call.allowance()));
    if (!matches) continue;
    ASHLAR_TRY(call.allowance().spend(library.functions.size()));
    reply_library(library, with_code, call.reply);
    ++count;
  }
  call.reply.insert_array(begin, count);
  return {};
}

void reply_running_function(Functions& functions, const Call& call) {
  Reply& reply = call.reply;
  const Locked lock(functions.mutex);
  if (functions.running.empty()) return reply.null();
  const auto& [arguments, begun] = functions.running.front();
  const Arguments shown = call.session.hides_keys ? arguments.first(2) : arguments;
  reply.map(3);
  reply.bulk("name");
  reply.bulk(arguments[1]);
  reply.bulk("command");
  reply.array(shown.size());
  for (const std::string_view argument : shown) reply.bulk(argument);
  reply.bulk("duration_ms");
  reply.integer((std::chrono::steady_clock::now() - begun) / std::chrono::milliseconds(1));
}

Status function_stats(Functions& functions, Call& call) {
  Result<FunctionCatalogue::Pointer> read = read_with_imports(functions, call);
  // An imported library that cannot be loaded must not hide the running function.
  if (!read.ok() && is_command_error(read.status())) read = functions.catalogues.read(call.store);
  ASHLAR_TRY_ASSIGN(const auto catalogue, std::move(read));
  Reply& reply = call.reply;
  reply.map(2);
  reply.bulk("running_script");
  reply_running_function(functions, call);
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(static_cast<int64_t>(catalogue->libraries().size()));
  reply.bulk("functions_count");
  reply.integer(static_cast<int64_t>(catalogue->function_count()));
  return {};
}

Status function_kill(Functions& functions, Call& call) {
  return kill_scripts(*functions.scripting, call);
}

}  // namespace

void add_functions(CommandTable* table, const std::shared_ptr<Scripting>& scripting) {
  const auto functions = std::make_shared<Functions>();
  functions->scripting = scripting;
  const auto bound = [&functions](Status (*handler)(Functions&, Call&)) -> Handler {
    return [functions, handler](Call& call) { return handler(*functions, call); };
  };
  const auto only_reads = [functions](Arguments arguments, Store& store) {
    return function_only_reads(*functions, arguments[1], store);
  };
  constexpr CommandFlags kChange = kUsesLua | kWrite | kNoTransaction | kBroadcasts | kFiltersSlots;
  constexpr CommandFlags kListing = kNoScript | kWholeShard;
  constexpr ClusterPolicy kEverywhere = cluster_role(
      ClusterRole::kChangeFunctions, RequestPolicy::kAllShards, ResponsePolicy::kAllSucceeded);
  table->add(
      "scripting",
      {{"fcall",
        -3,
        kUsesLua | kWrite | kScript,
        "@scripting",
        keys_counted_at(2, use::kReadUpdate),
        bound(fcall),
        "Runs a function.",
        {},
        0,
        only_reads},
       {"fcall_ro", -3, kReadingScript, "@scripting", keys_counted_at(2, use::kRead), bound(fcall),
        "Runs a function that may not write."},
       {"function|load", -3, kChange, "@scripting", kNoKeys, bound(function_load),
        "Stores a library of functions.", kEverywhere, kFunctionFormat},
       {"function|delete", 3, kChange, "@scripting", kNoKeys, bound(function_delete),
        "Deletes a library.", kEverywhere},
       {"function|flush", -2, kChange, "@scripting", kNoKeys, bound(function_flush),
        "Deletes all libraries.", kEverywhere},
       {"function|restore", -3, kChange, "@scripting", kNoKeys, bound(function_restore),
        "Stores the libraries from FUNCTION DUMP.", kEverywhere, kFunctionFormat},
       {"function|dump", 2, kListing, "@scripting", kNoKeys, bound(function_dump),
        "Serializes all libraries in Redis's format.", cluster_role(ClusterRole::kListFunctions)},
       {"function|list", -2, kListing | kUnordered | kOffLoop, "@scripting", kNoKeys,
        bound(function_list), "Describes the libraries.",
        cluster_role(ClusterRole::kListFunctions)},
       {"function|stats", 2, kNoScript | kNondeterministic | kOffLoop, "@scripting", kNoKeys,
        bound(function_stats), "Shows the running function, and counts the libraries.",
        cluster_role(ClusterRole::kFunctionStatistics, RequestPolicy::kAllShards,
                     ResponsePolicy::kSpecial)},
       {"function|kill", 2, kNoScript, "@scripting", kNoKeys, bound(function_kill),
        "Stops the running function and undoes its writes.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kOneSucceeded)}});
}

}  // namespace ashlar::redis::script_commands
