// Applies the users and their rules to clients: logins, each command, and changes of the rules.
#pragma once

#include <optional>
#include <string_view>

#include "server/access/login_throttle.h"
#include "server/access/permissions.h"
#include "server/access/users.h"
#include "server/run/client.h"
#include "server/run/pubsub.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// [SRV-5] Every command of a client, also inside EXEC or a script and after a wait, is checked
//         against the newest rules. A cluster's nodes have no user and no limits; the node that
//         coordinates a command checks it.
//
// Threads: any, each with a client that it holds.
class Gatekeeper final : public AccessGuard {
 public:
  // Sets the controls for logins and rules.
  Gatekeeper(ServerState* state, PubSub* pubsub);
  ~Gatekeeper() override;
  Gatekeeper(const Gatekeeper&) = delete;
  Gatekeeper& operator=(const Gatekeeper&) = delete;

  // Brings the client's user up to date. Closes a client that has lost its login or a channel.
  void refresh(Client& client) const {
    if (client.users_version != users_.version()) [[unlikely]]
      look_up_user(client);
  }
  // NOPERM, for a client that is restricted.
  Status check(const Client& client, const Command& command, Arguments arguments) const;

  Status check_nested(const Call& outer, const Command& command,
                      Arguments arguments) const override;
  bool permits(const Session& session, const Command& command, Arguments arguments) const override;
  KeyFilter visible_keys(const Call& call) const override;

 private:
  Result<bool> log_in(Client& client, std::string_view name, std::string_view password);
  void look_up_user(Client& client) const;
  void assign(Client& client, UserPointer user) const;
  void enforce_rules(Client* caller) const;
  bool is_still_permitted(const ClientRecord& record) const;
  void log_denial(const Client& client, const Denial& denial, std::string_view context) const;
  void log_refusal(const Client& client, DenialLog::Entry entry) const;

  ServerState& state_;
  Users& users_;
  PubSub& pubsub_;
  const UserPointer folder_user_;
  LoginThrottle throttle_;
};

}  // namespace ashlar::redis
