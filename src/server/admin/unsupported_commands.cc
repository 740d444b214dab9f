// The commands of Redis that Ashlar lacks. ACL rules may name them.
#include <initializer_list>
#include <string_view>

#include "server/admin/admin_families.h"

namespace ashlar::redis::unsupported_commands {
namespace {

struct Missing {
  std::string_view names;  // separated by spaces
  std::string_view acl_categories;
};

// Clients that probe for a feature look for "unknown command".
void add_missing(CommandTable& table, std::string_view reason,
                 std::initializer_list<Missing> rows) {
  for (const Missing& row : rows) {
    for (const std::string_view name : split_words(row.names)) {
      table.add("", {{name, -1, kUnsupported, row.acl_categories}});
      table.set_refusal(name,
                        [reason](Call& call) { return unknown_command(call.args[0], reason); });
    }
  }
}

// Users files of Redis 8.8 and Valkey 9.1 may name these.
constexpr std::string_view kNewerCommands =
    "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
    "armset arnext arop arring arscan arseek arset client|capa client|import-source clusterscan "
    "cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots "
    "cluster|migration cluster|slot-stats cluster|syncslots commandlog|get commandlog|len "
    "commandlog|reset delex digest hotkeys|get hotkeys|reset hotkeys|start hotkeys|stop "
    "increx msetex script|show trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks "
    "vrandmember vrange vrem vsetattr vsim xackdel xcfgset xdelex xidmprecord xnack";

}  // namespace
}  // namespace ashlar::redis::unsupported_commands

namespace ashlar::redis {

void add_unsupported_commands(ServerState* state) {
  using unsupported_commands::add_missing;
  CommandTable& table = *state->commands;
  add_missing(table, "Ashlar replicates only to Ashlar, by a protocol of its own",
              {{"sync psync replconf", "@admin @dangerous"}});
  add_missing(table, "Ashlar has INFO, SLOWLOG, LATENCY and MONITOR for diagnosis",
              {{"debug", "@admin @dangerous"}});
  add_missing(table, "Ashlar compacts its files by itself; see ASH.COMPACT",
              {{"bgrewriteaof", "@admin @dangerous"}});
  add_missing(table, "Ashlar does not connect to other servers for a client; use DUMP and RESTORE",
              {{"migrate", "@keyspace @write @dangerous"}});
  add_missing(table, "Ashlar cannot swap databases",
              {{"swapdb", "@keyspace @write @fast @dangerous"}});
  table.reserve(
      "lolwut memory|malloc-stats module|load module|loadex module|unload "
      "restore-asking");
  table.reserve(unsupported_commands::kNewerCommands);
}

}  // namespace ashlar::redis
