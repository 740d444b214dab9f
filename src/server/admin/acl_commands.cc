// ACL and its subcommands.
#include <openssl/rand.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "base/hex.h"
#include "server/access/client_description.h"
#include "server/access/permissions.h"
#include "server/access/users.h"
#include "server/admin/admin_families.h"

namespace ashlar::redis::acl_commands {
namespace {

constexpr int64_t kDefaultLogCount = 10;
constexpr int64_t kDefaultPasswordBits = 256;
constexpr int64_t kMostPasswordBits = 4096;

// For the subcommands with one optional argument.
Status check_optional_argument(const Call& call) {
  if (call.args.size() <= 3) return {};
  return command_error("ERR unknown subcommand or wrong number of arguments for '" +
                       excerpt(call.args[1]) + "'. Try ACL HELP.");
}

void reply_field(Reply& reply, std::string_view name, std::string_view text) {
  reply.bulk(name);
  reply.bulk(text);
}

// --- Users ---

Status whoami(ServerState& state, Call& call) {
  const auto client = state.clients.find(call.session.id);
  client != nullptr ? call.reply.bulk(user_name_of(*client)) : call.reply.null();
  return {};
}

template <bool kWithRules>
Status list(ServerState& state, Call& call) {
  const auto users = state.users->all();
  call.reply.array(users->size());
  for (const auto& [name, user] : *users) {
    ASHLAR_TRY(call.keep_going());
    call.reply.bulk(kWithRules ? user->describe() : name);
  }
  return {};
}

void reply_selector(Reply& reply, const Selector& selector) {
  reply_field(reply, "commands", selector.describe_commands());
  reply_field(reply, "keys", selector.describe_keys());
  reply_field(reply, "channels", selector.describe_channels());
}

Status getuser(ServerState& state, Call& call) {
  Reply& reply = call.reply;
  const UserPointer user = state.users->find(call.args[2]);
  if (user == nullptr) {
    reply.null();
    return {};
  }
  reply.map(6);
  reply.bulk("flags");
  reply.set(user->flags().size());
  for (const std::string_view flag : user->flags()) reply.bulk(flag);
  reply.bulk("passwords");
  reply.array(user->passwords.size());
  for (const PasswordHash& hash : user->passwords) reply.bulk(to_hex(hash));
  reply_selector(reply, user->selectors.front());
  reply.bulk("selectors");
  reply.array(user->selectors.size() - 1);
  for (const Selector& selector : std::span(user->selectors).subspan(1)) {
    reply.map(3);
    reply_selector(reply, selector);
  }
  return {};
}

Status setuser(ServerState& state, Call& call) {
  ASHLAR_TRY(state.users->set(call.args[2], call.args.subspan(3)));
  state.controls.enforce_rules(call);
  call.reply.ok();
  return {};
}

Status deluser(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(const std::size_t removed, state.users->remove(call.args.subspan(2)));
  state.controls.enforce_rules(call);
  call.reply.integer(static_cast<int64_t>(removed));
  return {};
}

Status load(ServerState& state, Call& call) {
  ASHLAR_TRY(state.users->load_file());
  state.controls.enforce_rules(call);
  call.reply.ok();
  return {};
}

Status save(ServerState& state, Call& call) {
  ASHLAR_TRY(state.users->save_file());
  call.reply.ok();
  return {};
}

// --- Help for writing rules ---

Status cat(ServerState& state, Call& call) {
  ASHLAR_TRY(check_optional_argument(call));
  std::vector<std::string_view> names(category_names().begin(), category_names().end());
  if (call.args.size() == 3) {
    const Categories category = find_category(call.args[2]).value_or(0);
    if (category == 0) return command_error("ERR Unknown category '" + excerpt(call.args[2]) + "'");
    names.clear();
    for_each_command(*state.commands, [&](const Command& command) {
      if (command.is_listed() && (command.categories & category) != 0)
        names.push_back(command.name);
    });
  }
  call.reply.array(names.size());
  for (const std::string_view name : names) call.reply.bulk(name);
  return {};
}

Status genpass(Call& call) {
  ASHLAR_TRY(check_optional_argument(call));
  ASHLAR_TRY_ASSIGN(const int64_t bits,
                    call.args.size() == 3 ? integer_argument(call.args[2]) : kDefaultPasswordBits);
  if (bits < 1 || bits > kMostPasswordBits) {
    return command_error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to " +
        std::to_string(kMostPasswordBits));
  }
  std::vector<unsigned char> bytes(static_cast<std::size_t>(bits + 7) / 8);
  if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1) {
    return command_error("ERR OpenSSL has no random numbers");
  }
  call.reply.bulk(to_hex(bytes).substr(0, static_cast<std::size_t>(bits + 3) / 4));
  return {};
}

std::string explain_denial(const Denial& denial) {
  const std::string quoted = " the '" + denial.object + "' ";
  switch (denial.reason) {
    case Denial::Reason::kCommand:
      return "run" + quoted + "command";
    case Denial::Reason::kKey:
      return "access" + quoted + "key";
    case Denial::Reason::kKeys:
      return "access" + quoted + "keys";
    case Denial::Reason::kChannel:
      return "access" + quoted + "channel";
  }
  return {};
}

Status dryrun(ServerState& state, Call& call) {
  const UserPointer user = state.users->find(call.args[2]);
  if (user == nullptr) return command_error("ERR User '" + excerpt(call.args[2]) + "' not found");
  const Arguments arguments = call.args.subspan(3);
  const Command* const command = state.commands->resolve(arguments);
  if (command == nullptr || !command->is_listed()) {
    return command_error("ERR Command '" + excerpt(arguments[0]) + "' not found");
  }
  if (!command->accepts_count(arguments.size())) return arity_error(command->name);
  const std::optional<Denial> denial = find_denial(*user, *command, arguments);
  denial ? call.reply.bulk("This user has no permissions to " + explain_denial(*denial))
         : call.reply.ok();
  return {};
}

void reply_denial(Reply& reply, const DenialLog::Entry& entry) {
  const uint64_t age_ms = (steady_ns() - entry.time_ns) / 1'000'000;
  reply.map(10);
  reply.bulk("count");
  reply.integer(static_cast<int64_t>(entry.count));
  reply_field(reply, "reason", entry.reason);
  reply_field(reply, "context", entry.context);
  reply_field(reply, "object", entry.object);
  reply_field(reply, "username", entry.user);
  reply.bulk("age-seconds");
  reply.real(static_cast<double>(age_ms) / 1000);
  reply_field(reply, "client-info", entry.client);
  reply.bulk("entry-id");
  reply.integer(entry.id);
  reply.bulk("timestamp-created");
  reply.integer(entry.created_ms);
  reply.bulk("timestamp-last-updated");
  reply.integer(entry.updated_ms);
}

Status log(ServerState& state, Call& call) {
  ASHLAR_TRY(check_optional_argument(call));
  if (call.args.size() == 3 && is_word(call.args[2], "reset")) {
    state.users->denials().clear();
    call.reply.ok();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const int64_t count,
                    call.args.size() == 3 ? integer_argument(call.args[2]) : kDefaultLogCount);
  auto entries = state.users->denials().entries();
  entries.resize(static_cast<std::size_t>(std::clamp<int64_t>(count, 0, std::ssize(entries))));
  call.reply.array(entries.size());
  for (const DenialLog::Entry& entry : entries) reply_denial(call.reply, entry);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::acl_commands

namespace ashlar::redis {

void add_acl_commands(ServerState* state) {
  namespace run = acl_commands;
  constexpr CommandFlags kInspects = kAdmin | kNoScript;
  // A change cannot be undone. It runs outside a batch, and in an EXEC where that is not cut short.
  constexpr CommandFlags kChanges = kInspects | kAfterBatch | kSlow | kSecret;
  constexpr CommandFlags kUsesFile = kInspects | kSlow | kNoMulti | kNoTransaction;
  state->commands->add(
      "server",
      {
          {"acl|whoami", 2, kNoScript, "", kNoKeys, with_state(state, run::whoami),
           "Names this connection's user."},
          {"acl|users", 2, kInspects, "", kNoKeys, with_state(state, run::list<false>),
           "Lists the names of the users."},
          {"acl|list", 2, kInspects, "", kNoKeys, with_state(state, run::list<true>),
           "Lists the users with their rules."},
          {"acl|getuser", 3, kInspects, "", kNoKeys, with_state(state, run::getuser),
           "Describes a user."},
          {"acl|setuser", -3, kChanges, "", kNoKeys, with_state(state, run::setuser),
           "Creates a user, or applies rules to one.", cluster_role(ClusterRole::kSetUser)},
          {"acl|deluser", -3, kChanges, "", kNoKeys, with_state(state, run::deluser),
           "Deletes users, and closes their connections.", cluster_role(ClusterRole::kDeleteUsers)},
          {"acl|load", 2, kUsesFile, "", kNoKeys, with_state(state, run::load),
           "Replaces the users by those of the users file.", cluster_role(ClusterRole::kUsersFile)},
          {"acl|save", 2, kUsesFile, "", kNoKeys, with_state(state, run::save),
           "Writes the users to the users file.", cluster_role(ClusterRole::kUsersFile)},
          {"acl|cat", -2, kNoScript, "", kNoKeys, with_state(state, run::cat),
           "Lists the categories, or the commands of one."},
          {"acl|genpass", -2, kNoScript, "", kNoKeys, run::genpass, "Gives a random password."},
          {"acl|dryrun", -4, kInspects | kSecret, "", kNoKeys, with_state(state, run::dryrun),
           "Tells whether a user may run a command."},
          {"acl|log", -2, kInspects, "", kNoKeys, with_state(state, run::log),
           "Gives the recent refusals, or forgets them."},
      });
}

}  // namespace ashlar::redis
