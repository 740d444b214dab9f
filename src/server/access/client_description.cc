#include "server/access/client_description.h"

#include <algorithm>

#include "commands/core/command.h"
#include "server/access/user.h"

namespace ashlar::redis {
namespace {

ClientRecord::Labels labels_of(const ClientRecord& client) {
  const Locked lock(client.mutex);
  return client.labels;
}

std::string flags_of(const ClientRecord& client) {
  std::string flags;
  if (client.is_monitor) flags += 'O';
  if (type_of(client) == ClientType::kPubSub) flags += 'P';
  if (type_of(client) == ClientType::kReplica) flags += 'S';
  if (type_of(client) == ClientType::kPrimary) flags += 'M';
  if (client.queued_commands >= 0) flags += 'x';
  if (client.is_blocked) flags += 'b';
  if (client.tracking != 0) flags += 't';
  if ((client.tracking & kHasBrokenRedirect) != 0) flags += 'R';
  if ((client.tracking & kTracksPrefixes) != 0) flags += 'B';
  if (client.is_unix) flags += 'U';
  return flags.empty() ? "N" : flags;
}

uint64_t seconds_since(uint64_t then_ns) {
  const uint64_t now_ns = steady_ns();
  return (now_ns - std::min(then_ns, now_ns)) / 1'000'000'000;
}

}  // namespace

ClientType type_of(const ClientRecord& client) {
  if (client.kind == ClientRecord::Kind::kReplica) return ClientType::kReplica;
  if (client.kind == ClientRecord::Kind::kPrimary) return ClientType::kPrimary;
  const bool is_subscribed = client.channels + client.patterns + client.shard_channels > 0;
  return is_subscribed ? ClientType::kPubSub : ClientType::kNormal;
}

std::string user_name_of(const ClientRecord& client) {
  const Locked lock(client.mutex);
  return client.user != nullptr ? client.user->name : std::string(kDefaultUser);
}

std::string describe_client(const ClientRecord& client, const Session* own,
                            const Command* running) {
  const bool is_caller = own != nullptr;
  const Command* command = is_caller ? running : client.last_command.load();
  const uint64_t active_ns = std::max(client.active_ns.load(), client.connected_ns);
  const ClientRecord::Labels labels = labels_of(client);
  std::string line;
  const auto text = [&](std::string_view name, std::string_view value) {
    line.append(name).append("=").append(value).append(" ");
  };
  const auto number = [&](std::string_view name, auto value) { text(name, std::to_string(value)); };
  number("id", client.id);
  text("addr", client.address);
  text("laddr", client.local_address);
  number("fd", client.descriptor);
  text("name", labels.name);
  number("age", seconds_since(client.connected_ns));
  number("idle", is_caller ? 0 : seconds_since(active_ns));
  text("flags", flags_of(client));
  number("db", is_caller ? own->database : client.database.load());
  number("sub", client.channels.load());
  number("psub", client.patterns.load());
  number("ssub", client.shard_channels.load());
  number("multi", client.queued_commands.load());
  number("qbuf", client.input_bytes.load());
  // Clients expect these fields, which describe buffers that this server does not have.
  line += "qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 ";
  number("omem", client.output_bytes.load());
  number("tot-mem", client.memory_bytes.load());
  text("events", !is_caller && client.output_bytes > 0 ? "rw" : "r");
  text("cmd", command != nullptr ? command->name : "NULL");
  text("user", user_name_of(client));
  number("redir", client.shown_redirect_id());
  number("resp", is_caller ? static_cast<int>(own->protocol) : client.protocol.load());
  text("lib-name", labels.library_name);
  text("lib-ver", labels.library_version);
  number("txn", client.is_in_transaction ? 1 : 0);
  number("watch", is_caller ? own->watches.size() : client.watches.load());
  line.pop_back();
  return line;
}

}  // namespace ashlar::redis
