// The commands of Redis that Ashlar lacks. Each answers an error that says what is missing.
#include <initializer_list>
#include <string>

#include "base/check.h"
#include "server/admin/admin_families.h"

namespace ashlar::redis::unsupported_commands {
namespace {

using Names = std::initializer_list<std::string_view>;

// kNoMulti makes EXEC fail as a whole, as it does after an unknown command.
void add(CommandTable& table, Names names, const Handler& handler) {
  for (const std::string_view name : names) {
    ASHLAR_CHECK(table.find(name) == nullptr);
    table.add(kUnsupportedGroup, {{name, -1, kNoMulti | kSecret, kNoKeys, handler}});
  }
}

// Clients that probe for a feature look for "unknown command".
void add_missing(CommandTable& table, std::string_view reason, Names names) {
  add(table, names, [reason](Call& call) {
    return command_error("ERR unknown command '" + excerpt(call.args[0]) + "', " +
                         std::string(reason));
  });
}

Status refuse_cluster(Call& /*call*/) {
  return command_error("ERR This instance has cluster support disabled");
}

}  // namespace
}  // namespace ashlar::redis::unsupported_commands

namespace ashlar::redis {

void add_unsupported_commands(ServerState* state) {
  namespace run = unsupported_commands;
  CommandTable& table = *state->commands;
  if (state->router == nullptr)
    run::add(table, {"cluster", "readonly", "readwrite", "asking"}, run::refuse_cluster);
  run::add_missing(table, "Ashlar replicates only to Ashlar, by a protocol of its own",
                   {"sync", "psync", "replconf"});
  run::add_missing(table, "Ashlar has only INFO and SLOWLOG for diagnosis",
                   {"debug", "monitor", "latency"});
  run::add_missing(table, "Ashlar compacts its files by itself; see ASH.COMPACT", {"bgrewriteaof"});
  run::add_missing(table, "Ashlar does not read or write the RDB format",
                   {"dump", "restore", "migrate"});
  run::add_missing(table, "Ashlar cannot swap databases", {"swapdb"});
  run::add_missing(table, "Ashlar has no bit fields", {"bitfield", "bitfield_ro"});
  run::add_missing(table, "Ashlar has no HyperLogLogs", {"pfadd", "pfcount", "pfmerge"});
  run::add_missing(table, "Ashlar has no geospatial commands",
                   {"geoadd", "geodist", "geohash", "geopos", "georadius", "georadius_ro",
                    "georadiusbymember", "georadiusbymember_ro", "geosearch", "geosearchstore"});
}

}  // namespace ashlar::redis
