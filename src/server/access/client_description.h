// How CLIENT LIST and ACL LOG show a client.
#pragma once

#include <string>

#include "commands/core/session.h"
#include "server/state/client_registry.h"

namespace ashlar::redis {

enum class ClientType : unsigned char { kNormal, kPubSub, kReplica, kPrimary };

ClientType type_of(const ClientRecord& client);
// `default` before a login, as in Redis.
std::string user_name_of(const ClientRecord& client);

// One line, without its end. A record does not show a running command yet, so a caller that
// describes itself passes its session and command. Otherwise both are null.
std::string describe_client(const ClientRecord& client, const Session* own, const Command* running);

}  // namespace ashlar::redis
