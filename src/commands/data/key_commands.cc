// The commands that test, delete, move and copy keys of any type.
#include "commands/data/key_commands.h"

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/families.h"
#include "types/collection.h"

namespace ashlar::redis::key_commands {
namespace {

Status del(Call& call) {
  int64_t deleted = 0;
  ReadAhead ahead(call.args.size() - 1, [&](std::size_t i) {
    call.store.probe(call.key(1 + i), false);
    call.store.probe_put(call.key(1 + i), {});
  });
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, call.store.exists(call.key(i)));
    if (!found) continue;
    ASHLAR_TRY(call.store.erase(call.key(i)));
    notify(call, kGenericEvent, "del", call.key(i));
    ++deleted;
  }
  call.reply.integer(deleted);
  return {};
}

Status exists(Call& call) {
  int64_t count = 0;
  auto ahead = keys_ahead(call, call.args.subspan(1), false);
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, call.store.exists(call.key(i)));
    count += found;
  }
  call.reply.integer(count);
  return {};
}

Status type(Call& call) {
  Object object;
  ASHLAR_TRY(call.store.describe(call.key(1), &object));
  call.reply.status(to_string(object.type));
  return {};
}

struct Transfer {
  Key from;
  Key to;
  bool replaces = false;
  bool keeps_source = false;
};
enum class Outcome { kDone, kNoSource, kTargetExists };

Result<Outcome> transfer(Store& store, const Transfer& asked) {
  Object object;
  ASHLAR_TRY(store.load_entry(asked.from, &object));
  if (!object.exists()) return Outcome::kNoSource;
  if (!asked.replaces) {
    ASHLAR_TRY_ASSIGN(const bool occupied, store.exists(asked.to));
    if (occupied) return Outcome::kTargetExists;
  }
  if (asked.from == asked.to) return Outcome::kDone;
  if (object.type == KeyType::kString && !object.is_chunked) {
    // The source goes first, so that a unique index never sees the document twice.
    if (!asked.keeps_source) ASHLAR_TRY(store.erase(asked.from));
    ASHLAR_TRY(store.put(asked.to, object));
    return Outcome::kDone;
  }
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, asked.from, object));
  ASHLAR_TRY(asked.keeps_source ? collection.copy_to(asked.to) : collection.move_to(asked.to));
  return Outcome::kDone;
}

template <bool kReplaces>
Status rename_key(Call& call) {
  ASHLAR_TRY_ASSIGN(const Outcome outcome,
                    transfer(call.store, {call.key(1), call.key(2), kReplaces}));
  if (outcome == Outcome::kNoSource) return command_error("ERR no such key");
  if (outcome == Outcome::kDone && call.args[1] != call.args[2]) {
    notify(call, kGenericEvent, "rename_from");
    notify(call, kGenericEvent, "rename_to", call.key(2));
  }
  kReplaces ? call.reply.ok() : call.reply.integer(outcome == Outcome::kDone);
  return {};
}

Status move_or_copy(const Call& call, const Transfer& asked) {
  if (asked.from == asked.to)
    return command_error("ERR source and destination objects are the same");
  ASHLAR_TRY_ASSIGN(const Outcome outcome, transfer(call.store, asked));
  if (outcome == Outcome::kDone) {
    if (!asked.keeps_source) notify(call, kGenericEvent, "move_from");
    notify(call, kGenericEvent, asked.keeps_source ? "copy_to" : "move_to", asked.to);
  }
  call.reply.integer(outcome == Outcome::kDone);
  return {};
}

Status move_key(Call& call) {
  ASHLAR_TRY_ASSIGN(const int database, database_argument(call.args[2]));
  return move_or_copy(call, {call.key(1), {database, call.args[1]}});
}

Status copy_key(Call& call) {
  Transfer asked{.from = call.key(1), .to = call.key(2), .keeps_source = true};
  for (std::size_t i = 3; i < call.args.size(); ++i) {
    if (is_word(call.args[i], "replace")) {
      asked.replaces = true;
    } else if (is_word(call.args[i], "db") && i + 1 < call.args.size()) {
      ASHLAR_TRY_ASSIGN(asked.to.database, database_argument(call.args[++i]));
    } else {
      return syntax_error();
    }
  }
  return move_or_copy(call, asked);
}

Status refuse_move_in_cluster(Arguments /*args*/) {
  return not_in_cluster("MOVE");
}

Status check_copy_in_cluster(Arguments args) {
  for (std::size_t i = 3; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "db") && args[i + 1] != "0") {
      return not_in_cluster("Copying to another database");
    }
  }
  return {};
}

std::vector<CommandSpec> specs() {
  return {
      {"del", -2, kWrite, "@keyspace", key_range(1, -1, use::kRemove), del, "Deletes keys.",
       cluster_tips(RequestPolicy::kMultiShard, ResponsePolicy::kSum)},
      {"unlink", -2, kWrite, "@keyspace @fast", key_range(1, -1, use::kRemove), del,
       "Deletes keys.", cluster_tips(RequestPolicy::kMultiShard, ResponsePolicy::kSum)},
      {"exists", -2, kRead, "@keyspace @fast", key_range(1, -1, use::kInspect), exists,
       "Counts the given keys that exist.",
       cluster_tips(RequestPolicy::kMultiShard, ResponsePolicy::kSum)},
      {"touch", -2, kRead, "@keyspace @fast", key_range(1, -1, use::kInspect), exists,
       "Counts the given keys that exist.",
       cluster_tips(RequestPolicy::kMultiShard, ResponsePolicy::kSum)},
      {"type", 2, kRead, "@keyspace @fast", key_at(1, use::kInspect), type,
       "Returns the type of a key."},
      {"rename", 3, kWrite, "@keyspace", key_at(1, use::kReadDelete) + key_at(2, use::kOverwrite),
       rename_key<true>, "Renames a key, replacing the target."},
      {"renamenx", 3, kWrite, "@keyspace @fast",
       key_at(1, use::kReadDelete) + key_at(2, use::kCreate), rename_key<false>,
       "Renames a key if the target is absent."},
      {"move", 3, kWrite, "@keyspace @fast", key_at(1, use::kReadUpdate), move_key,
       "Moves a key to another database.", cluster_check(refuse_move_in_cluster)},
      {"copy", -3, kWrite, "@keyspace", key_at(1, use::kRead) + key_at(2, use::kOverwrite),
       copy_key, "Copies a key.", cluster_check(check_copy_in_cluster)},
  };
}

}  // namespace
}  // namespace ashlar::redis::key_commands

namespace ashlar::redis {

void add_key_commands(CommandTable* table) {
  table->add("generic", key_commands::specs());
  key_commands::add_expiry_commands(table);
  key_commands::add_database_commands(table);
  key_commands::add_object_commands(table);
  key_commands::add_dump_commands(table);
  key_commands::add_sort_commands(table);
}

}  // namespace ashlar::redis
