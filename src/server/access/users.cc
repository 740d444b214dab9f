#include "server/access/users.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "commands/core/errors.h"
#include "server/access/rules.h"
#include "server/access/users_file.h"

namespace ashlar::redis {
namespace {

// Without a password, and therefore open.
User all_powerful_default(const CommandTable& table) {
  constexpr std::array<std::string_view, 5> kRules = {"on", "nopass", "~*", "&*", "+@all"};
  User user{.name = std::string(kDefaultUser)};
  const bool is_refused = apply_rules(table, kRules, &user).has_value();
  ASHLAR_CHECK(!is_refused);
  return user;
}

Status no_users_file() {
  return command_error(
      "ERR This Redis instance is not configured to use an ACL file. Start the server with "
      "--users-file.");
}

}  // namespace

Result<std::shared_ptr<Users>> Users::load(const CommandTable& table, const Settings& settings) {
  auto users = std::make_shared<Users>(table);
  // Only a restart changes the addresses.
  users->listens_remotely_ = settings.remote_address().has_value();
  ASHLAR_TRY(users->reload(settings));
  return users;
}

Status Users::reload(const Settings& settings) {
  Source source{settings.users_file, std::nullopt,
                listens_remotely_ && !settings.allows_remote_without_password};
  if (!settings.password.empty()) source.password = hash_password(settings.password);
  const Locked lock(file_mutex_);
  const bool keeps_users = source.file.empty() && source_.file.empty() && version() != 0;
  ASHLAR_TRY(keeps_users ? change_password(source) : read(source));
  source_ = std::move(source);
  if (listener_) listener_();
  return {};
}

void Users::set_reload_listener(std::function<void()> listener) {
  const Locked lock(file_mutex_);
  listener_ = std::move(listener);
}

Status Users::read(const Source& source) {
  UserMap users;
  if (!source.file.empty()) {
    ASHLAR_TRY_ASSIGN(users, read_users_file(table_, source.file, source.needs_passwords));
  }
  UserPointer& listed = users[std::string(kDefaultUser)];
  User user = listed != nullptr ? *listed : all_powerful_default(table_);
  if (source.password) {
    user.needs_no_password = false;
    if (!user.has_password(*source.password)) user.passwords.push_back(*source.password);
  } else if (listed == nullptr && !source.file.empty()) {
    user = {.name = user.name};
  }
  if (source.needs_passwords && user.is_open()) return refuse_open_user();
  listed = std::make_shared<const User>(std::move(user));
  const Locked lock(mutex_);
  local_names_.clear();
  for (auto& [name, each] : users) {
    each = succeed(*each, true);
    if (source.password || !source.file.empty()) local_names_.insert(name);
  }
  needs_passwords_ = source.needs_passwords;
  add_shared(&users);
  publish(std::move(users));
  return {};
}

Status Users::change_password(const Source& source) {
  const Locked lock(mutex_);
  UserMap users = *users_;
  if (source.password != source_.password) {
    User user = *users[std::string(kDefaultUser)];
    user.needs_no_password = !source.password;
    user.passwords.clear();
    if (source.password) user.passwords.push_back(*source.password);
    users[std::string(kDefaultUser)] = succeed(std::move(user), true);
  }
  const auto is_open = [](const auto& entry) { return entry.second->is_open(); };
  if (source.needs_passwords && std::ranges::any_of(users, is_open)) return refuse_open_user();
  needs_passwords_ = source.needs_passwords;
  local_names_.clear();
  if (source.password) local_names_.emplace(kDefaultUser);
  add_shared(&users);
  publish(std::move(users));
  return {};
}

bool Users::is_local(std::string_view name) const {
  const Locked lock(mutex_);
  return local_names_.contains(name);
}

void Users::add_shared(UserMap* users) {
  if (!shared_) return;
  for (auto each = users->begin(); each != users->end();) {
    const bool stays = each->first == kDefaultUser || local_names_.contains(each->first);
    each = stays ? std::next(each) : users->erase(each);
  }
  for (const auto& [name, user] : *shared_) {
    if (!local_names_.contains(name) && !(needs_passwords_ && user->is_open()))
      (*users)[name] = succeed(*user, false);
  }
}

Status Users::set_shared(std::string_view text) {
  ASHLAR_TRY_ASSIGN(UserMap shared, parse_users(table_, text, "the shared users", false));
  const Locked outer(file_mutex_);
  {
    const Locked lock(mutex_);
    shared_ = std::move(shared);
    UserMap users = *users_;
    add_shared(&users);
    publish(std::move(users));
  }
  if (listener_) listener_();
  return {};
}

Result<std::string> Users::edit_shared(std::string_view text,
                                       const std::function<Status(Users&)>& edit) const {
  ASHLAR_TRY_ASSIGN(UserMap before, parse_users(table_, text, "the shared users", false));
  before.emplace(kDefaultUser, std::make_shared<const User>(all_powerful_default(table_)));
  Users draft(table_);
  {
    const Locked own(mutex_);
    const Locked lock(draft.mutex_);
    draft.needs_passwords_ = needs_passwords_;
    draft.publish(std::move(before));
  }
  ASHLAR_TRY(edit(draft));
  std::string edited;
  const std::shared_ptr<const UserMap> after = draft.all();
  for (const auto& [name, user] : *after) edited += user->describe() + "\n";
  ASHLAR_TRY(parse_users(table_, edited, "the shared users", false).status());
  return edited;
}

UserPointer Users::succeed(User user, bool ends_open_logins) {
  const auto found = users_->find(user.name);
  const bool keeps_logins =
      found != users_->end() && user.is_enabled &&
      !(ends_open_logins && found->second->needs_no_password && !user.needs_no_password);
  user.serial = keeps_logins ? found->second->serial : ++last_serial_;
  return std::make_shared<const User>(std::move(user));
}

void Users::publish(UserMap users) {
  users_ = std::make_shared<const UserMap>(std::move(users));
  version_.fetch_add(1, std::memory_order_release);
}

Status Users::set(std::string_view name, Arguments rules) {
  if (!is_user_name(name)) {
    return command_error(name.empty() || name.size() > kMostUserNameBytes
                             ? "ERR Usernames must have 1 to " +
                                   std::to_string(kMostUserNameBytes) + " bytes"
                             : "ERR Usernames can't contain spaces or null characters");
  }
  const Locked lock(mutex_);
  UserMap users = *users_;
  UserPointer& listed = users[std::string(name)];
  if (listed == nullptr && users.size() > kMostUsers + 1) {
    return command_error("ERR there may be at most " + std::to_string(kMostUsers) + " users");
  }
  User user = listed != nullptr ? *listed : User{.name = std::string(name)};
  if (const std::optional<RuleError> error = apply_rules(table_, rules, &user)) {
    if (error->rule.empty()) return command_error("ERR " + error->problem);
    return command_error("ERR Error in ACL SETUSER modifier '" + censor_rule(error->rule) +
                         "': " + error->problem);
  }
  if (needs_passwords_ && user.is_open()) return refuse_open_user();
  listed = succeed(std::move(user), false);
  publish(std::move(users));
  return {};
}

Result<std::size_t> Users::remove(Arguments names) {
  if (std::ranges::count(names, kDefaultUser) > 0) {
    return command_error("ERR The 'default' user cannot be removed");
  }
  const Locked lock(mutex_);
  UserMap users = *users_;
  for (const std::string_view name : names) {
    if (const auto found = users.find(name); found != users.end()) users.erase(found);
  }
  const std::size_t removed = users_->size() - users.size();
  publish(std::move(users));
  return removed;
}

Status Users::load_file() {
  const Locked lock(file_mutex_);
  return source_.file.empty() ? no_users_file() : read(source_);
}

Status Users::save_file() {
  const Locked lock(file_mutex_);
  if (source_.file.empty()) return no_users_file();
  const std::shared_ptr<const UserMap> users = all();
  std::string text;
  for (const auto& [name, user] : *users) {
    if (const Locked inner(mutex_); shared_ && !local_names_.contains(name)) continue;
    User saved = *user;
    // Otherwise it would stay valid after the password file has changed.
    if (name == kDefaultUser && source_.password) std::erase(saved.passwords, *source_.password);
    text += saved.describe() + "\n";
  }
  const Status status = write_users_file(source_.file, text);
  if (status.ok()) return {};
  return command_error(
      "ERR There was an error trying to save the ACLs: " + std::string(status.message()) +
      "; the next reload or restart undoes the unsaved changes");
}

std::shared_ptr<const UserMap> Users::all() const {
  const Locked lock(mutex_);
  return users_;
}

UserPointer Users::find(std::string_view name) const {
  const Locked lock(mutex_);
  const auto found = users_->find(name);
  return found == users_->end() ? nullptr : found->second;
}

}  // namespace ashlar::redis
