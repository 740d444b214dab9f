#include "server/access/users_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/try.h"
#include "env/posix/posix_env.h"
#include "server/access/rules.h"

namespace ashlar::redis {
namespace {

// Only rules for commands and patterns are quoted: any other word may be a misplaced password.
Status describe_rule_error(const RuleError& error) {
  if (error.rule.empty()) return Status::invalid_argument(error.problem);
  const bool is_quoted = error.rule.find_first_of("+-~%&(") == 0;
  const std::string quoted = is_quoted ? " '" + censor_rule(error.rule) + "'" : "";
  return Status::invalid_argument("rule " + std::to_string(error.position + 1) + quoted + ": " +
                                  error.problem);
}

Status parse_user_line(const CommandTable& table, std::string_view line, bool needs_passwords,
                       UserMap* users) {
  const std::vector<std::string_view> words = split_words(line);
  if (words.empty() || words[0].starts_with('#')) return {};
  if (words[0] != "user" || words.size() < 2) {
    return Status::invalid_argument("a line must have the form: user NAME RULE...");
  }
  if (!is_user_name(words[1])) {
    return Status::invalid_argument("a user's name has at most " +
                                    std::to_string(kMostUserNameBytes) +
                                    " bytes, and no control characters");
  }
  if (users->contains(words[1])) return Status::invalid_argument("an earlier line has this user");
  if (words[1] != kDefaultUser && users->size() - users->count(kDefaultUser) == kMostUsers) {
    return Status::invalid_argument("there may be at most " + std::to_string(kMostUsers) +
                                    " users");
  }
  const Arguments rules = Arguments(words).subspan(2);
  if (std::ranges::any_of(rules, [](auto rule) { return rule.find_first_of("<>") == 0; })) {
    return Status::invalid_argument(
        "the file must not hold a password in clear text; write '#' and its SHA-256, which "
        "`printf %s 'PASSWORD' | sha256sum` prints");
  }
  User user{.name = std::string(words[1])};
  if (const auto error = apply_rules(table, rules, &user)) return describe_rule_error(*error);
  if (needs_passwords && user.is_open()) return refuse_open_user();
  users->emplace(words[1], std::make_shared<const User>(std::move(user)));
  return {};
}

// Creates it with the permissions of `original`, before it has any content.
Status write_successor(const std::string& path, const std::string& original,
                       std::string_view text) {
  struct stat old{};
  const bool exists = ::stat(original.c_str(), &old) == 0;
  // Unlike a later chmod(), this leaves no time in which others could open it.
  const int created = ::open(path.c_str(), O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (created < 0) return Status::io_error("cannot create '" + path + "': " + std::strerror(errno));
  ::close(created);
  ASHLAR_TRY_ASSIGN(const auto file, real_env()->open_file(path, {.mode = OpenMode::kReadWrite}));
  // If it cannot have the old group, it stays private.
  // chown() is called only if needed, since a service's system call filter may forbid it.
  if (exists && ((old.st_uid == ::geteuid() && old.st_gid == ::getegid()) ||
                 ::chown(path.c_str(), old.st_uid, old.st_gid) == 0 || old.st_gid == ::getegid() ||
                 ::chown(path.c_str(), ::geteuid(), old.st_gid) == 0)) {
    ::chmod(path.c_str(), old.st_mode & ACCESSPERMS);
  }
  ASHLAR_TRY(file->write(0, text));
  return file->sync();
}

}  // namespace

Result<UserMap> parse_users(const CommandTable& table, std::string_view text,
                            const std::string& path, bool needs_passwords) {
  UserMap users;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const Status status = parse_user_line(table, line, needs_passwords, &users);
    if (status.ok()) continue;
    return Status::invalid_argument(path + ":" + std::to_string(number) + ": " +
                                    std::string(status.message()));
  }
  return users;
}

Result<UserMap> read_users_file(const CommandTable& table, const std::string& path,
                                bool needs_passwords) {
  std::error_code error;
  const uintmax_t bytes = std::filesystem::file_size(path, error);
  const auto refusal = [&](std::string_view reason) {
    return Status::invalid_argument("cannot read the users file '" + path +
                                    "': " + std::string(reason));
  };
  if (error) return refusal(error.message());
  if (bytes > kMostUsersFileBytes) {
    return refusal("it has more than " + std::to_string(kMostUsersFileBytes) + " bytes");
  }
  const Result<std::string> text = read_file(*real_env(), path, kMostUsersFileBytes);
  return text.ok() ? parse_users(table, *text, path, needs_passwords)
                   : refusal(text.status().message());
}

Status write_users_file(const std::string& path, std::string_view text) {
  if (text.size() > kMostUsersFileBytes) {
    return Status::too_large("the users file may have at most " +
                             std::to_string(kMostUsersFileBytes) + " bytes");
  }
  Env& env = *real_env();
  std::error_code error;
  // A symbolic link stays, and its target is replaced.
  const std::string target = std::filesystem::weakly_canonical(path, error).string();
  if (error) return Status::io_error("cannot find '" + path + "': " + error.message());
  const std::string successor = target + ".new";
  remove_if_possible(env, successor);
  Status status = write_successor(successor, target, text);
  if (status.ok()) status = env.rename(successor, target);
  if (status.ok()) return env.sync_folder(std::string(parent_folder(target)));
  remove_if_possible(env, successor);
  return status;
}

Status refuse_open_user() {
  return Status::invalid_argument(
      "an enabled user needs a password, because the server listens beyond loopback; or set "
      "--allow-remote-without-password");
}

}  // namespace ashlar::redis
