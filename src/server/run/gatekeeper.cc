#include "server/run/gatekeeper.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "server/access/client_description.h"
#include "server/access/rules.h"
#include "server/run/router.h"
#include "server/state/folder_claim.h"

namespace ashlar::redis {
namespace {

// A login that has not had its turn by then is refused without an answer to its password.
constexpr uint64_t kLongestLoginWaitMs = 20'000;

// For each Denial::Reason.
struct DenialTexts {
  std::string_view logged;
  std::string_view alone;
  std::string_view in_exec;
  std::string_view in_script;
};
constexpr std::array<DenialTexts, 4> kDenialTexts = {{
    {"command", "", "execute the command or subcommand", "run this command or subcommand"},
    {"key", "one of the keys used as arguments", "touch the specified keys",
     "access at least one of the keys mentioned in the command arguments"},
    {"key", "all of the keys that the command covers", "touch the specified keys",
     "access all of the keys that the command covers"},
    {"channel", "one of the channels used as arguments",
     "access one of the channels used as arguments",
     "publish to the channel mentioned in the command"},
}};

const DenialTexts& texts_of(const Denial& denial) {
  return kDenialTexts[static_cast<std::size_t>(denial.reason)];
}

constexpr uint64_t kFolderUserSerial = UINT64_MAX;

// Whoever may write the folder's files gets its data, but no control of the server.
UserPointer make_folder_user(const CommandTable& commands) {
  constexpr std::string_view kRules[] = {"~*",         "+@read",     "+@write",     "+@transaction",
                                         "-@admin",    "+ping",      "+info",       "+waitaof",
                                         "+ash.index", "+ash.stats", "+ash.verify", "+ash.compact",
                                         "+ash.flush", "+ash.size"};
  User user{.name = "(folder)", .serial = kFolderUserSerial, .is_enabled = true};
  for (const std::string_view& rule : kRules) {
    // A server without extensions lacks some of the commands.
    if (User wider = user; !apply_rules(commands, {&rule, 1}, &wider)) user = std::move(wider);
  }
  return std::make_shared<const User>(std::move(user));
}

// The newest state of the user that a client has logged in as; null if that login has ended.
UserPointer successor_of(const UserPointer& user, const Users& users) {
  if (user->serial == kFolderUserSerial) return user;
  const UserPointer newest = users.find(user->name);
  return newest != nullptr && newest->serial == user->serial ? newest : nullptr;
}

UserPointer user_of(const ClientRecord& record) {
  const Locked lock(record.mutex);
  return record.user;
}

bool may_keep_subscriptions(const Client& client, const User& user) {
  for (const SubscriptionKind kind : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : client.subscriptions[kind]) {
      if (!may_use_channel(user, name, kind == kPattern)) return false;
    }
  }
  return true;
}

// An unknown user takes as long as one with a password.
bool accepts_login(const UserPointer& user, std::string_view password) {
  static const User kNobody{.name = "", .passwords = {PasswordHash{}}};
  const User& tried = user != nullptr ? *user : kNobody;
  const bool has_password = tried.has_password(hash_password(password));
  return tried.is_enabled && (has_password || tried.needs_no_password);
}

}  // namespace

Gatekeeper::Gatekeeper(ServerState* state, PubSub* pubsub)
    : state_(*state),
      users_(*state->users),
      pubsub_(*pubsub),
      folder_user_(make_folder_user(*state->commands)) {
  ServerControls& controls = state->controls;
  controls.log_in = [this](const Call& call, std::string_view name, std::string_view password) {
    return log_in(client_of(call), name, password);
  };
  controls.log_out = [this](const Call& call) {
    Client& client = client_of(call);
    if (client.route.session != nullptr) client.route.session->reset();
    assign(client, nullptr);
    look_up_user(client);
  };
  controls.enforce_rules = [this](const Call& call) { enforce_rules(&client_of(call)); };
  users_.set_reload_listener([this] { enforce_rules(nullptr); });
}

Gatekeeper::~Gatekeeper() {
  users_.set_reload_listener(nullptr);
}

void Gatekeeper::assign(Client& client, UserPointer user) const {
  const bool is_restricted = user == nullptr || !user->is_unrestricted();
  const bool has_same_rules =
      user != nullptr && client.user != nullptr && user->selectors == client.user->selectors;
  if (client.transaction != nullptr && is_restricted && !has_same_rules) {
    client.transaction->has_outdated_permissions = true;
  }
  if (user != nullptr && !may_keep_subscriptions(client, *user)) client.is_closing = true;
  client.access = this;
  client.is_authenticated = user != nullptr;
  client.is_restricted = is_restricted;
  client.hides_keys = user == nullptr || !may_read_all_keys(*user);
  client.user = user;
  const Locked lock(client.record->mutex);
  client.record->user = std::move(user);
}

void Gatekeeper::look_up_user(Client& client) const {
  client.users_version = users_.version();
  if (client.route.is_internal()) return;
  if (client.user == nullptr) {
    if (client.record->local_address == kFolderAddress && !client.is_closing)
      return assign(client, folder_user_);
    UserPointer user = users_.find(kDefaultUser);
    return assign(client, user->is_open() && !client.is_closing ? std::move(user) : nullptr);
  }
  assign(client, successor_of(client.user, users_));
  if (client.user == nullptr) client.is_closing = true;
}

Result<bool> Gatekeeper::log_in(Client& client, std::string_view name, std::string_view password) {
  const uint64_t version = users_.version();
  UserPointer user = users_.find(name);
  const bool is_correct = accepts_login(user, password);
  const std::string& address = client.record->address;
  const LoginThrottle::Verdict verdict =
      throttle_.judge({address, name, password, is_correct, client.has_failed_login}, steady_ns());
  if (verdict.retry_ns != 0) {
    Suspension& suspension = client.suspension;
    suspension.begin(kLongestLoginWaitMs);
    if (suspension.has_timed_out()) return try_again("too many failed logins from this address");
    suspension.wake_ns = verdict.retry_ns;
    suspension.is_over = [] { return false; };
    return false;
  }
  if (verdict.begins_pauses) {
    state_.log(LogLevel::kWarning, "failed logins are throttled", {{"address", address}});
  }
  if (is_correct) {
    client.users_version = version;
    assign(client, std::move(user));
    return true;
  }
  client.has_failed_login = true;
  const std::string command = to_upper(client.request().command->name);
  // An unknown name may be a password in the wrong place.
  log_refusal(client,
              {"auth", "toplevel", command, user != nullptr ? user->name : "(unknown)", ""});
  return command_error("WRONGPASS invalid username-password pair or user is disabled.");
}

Status Gatekeeper::check(const Client& client, const Command& command, Arguments arguments) const {
  const std::optional<Denial> denial = find_denial(*client.user, command, arguments);
  if (!denial) return {};
  log_denial(client, *denial, client.is_in_multi() ? "multi" : "toplevel");
  return command_error("NOPERM this user has no permissions to " +
                       (denial->reason == Denial::Reason::kCommand
                            ? "run the '" + denial->object + "' command"
                            : "access " + std::string(texts_of(*denial).alone)));
}

Status Gatekeeper::check_nested(const Call& outer, const Command& command,
                                Arguments arguments) const {
  Client& client = client_of(outer);
  refresh(client);
  if (!client.is_restricted) return {};
  if (client.user == nullptr) return command_error("NOAUTH Authentication required.");
  const std::optional<Denial> denial = find_denial(*client.user, command, arguments);
  if (!denial) return {};
  const bool is_exec = outer.command.has(kRunsQueue);
  if (!client.nested_calls.is_muted()) log_denial(client, *denial, is_exec ? "multi" : "lua");
  if (!is_exec) {
    return command_error("ERR The user executing the script can't " +
                         std::string(texts_of(*denial).in_script));
  }
  return command_error(
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
      "call. This command is no longer allowed for the following reason: no permission to " +
      std::string(texts_of(*denial).in_exec));
}

bool Gatekeeper::permits(const Session& session, const Command& command,
                         Arguments arguments) const {
  const UserPointer& user = static_cast<const Client&>(session).user;
  return user != nullptr && !find_denial(*user, command, arguments);
}

KeyFilter Gatekeeper::visible_keys(const Call& call) const {
  const UserPointer& user = client_of(call).user;
  return user != nullptr ? readable_keys(*user, call.command, call.args)
                         : KeyFilter(std::vector<std::string>());
}

// Clients that send nothing, such as subscribers and replicas, would not notice a change.
void Gatekeeper::enforce_rules(Client* caller) const {
  const auto close = [&](const ClientRecord& record) {
    // The caller gets its reply first.
    if (!record.is_changing_users && (caller == nullptr || record.id != caller->id)) record.kill();
  };
  for (const auto& record : state_.clients.all()) {
    if (!is_still_permitted(*record)) close(*record);
  }
  pubsub_.silence([&](uint64_t client_id, SubscriptionKind kind, std::string_view name) {
    const std::shared_ptr<ClientRecord> record = state_.clients.find(client_id);
    const UserPointer known = record != nullptr ? user_of(*record) : nullptr;
    const UserPointer user = known != nullptr ? successor_of(known, users_) : nullptr;
    if (user != nullptr && may_use_channel(*user, name, kind == kPattern)) return false;
    if (record != nullptr) close(*record);
    return true;
  });
  if (state_.router != nullptr) state_.router->note_new_rules();
  if (caller != nullptr) refresh(*caller);
}

bool Gatekeeper::is_still_permitted(const ClientRecord& record) const {
  const UserPointer known = user_of(record);
  if (known == nullptr) return true;
  const UserPointer user = successor_of(known, users_);
  const bool is_replica = record.kind == ClientRecord::Kind::kReplica;
  if (user == nullptr || (!is_replica && !record.is_monitor)) return user != nullptr;
  const Command& command = is_replica ? *state_.replica_command : *state_.monitor_command;
  return !find_denial(*user, command, Arguments(&command.name, 1));
}

void Gatekeeper::log_denial(const Client& client, const Denial& denial,
                            std::string_view context) const {
  log_refusal(client, {texts_of(denial).logged, context, denial.object, client.user->name, ""});
}

void Gatekeeper::log_refusal(const Client& client, DenialLog::Entry entry) const {
  entry.client = describe_client(*client.record, &client, client.request().command);
  entry.time_ns = steady_ns();
  users_.denials().add(std::move(entry), state_.tunables.denial_log_length);
}

}  // namespace ashlar::redis
