// The users of a server, and what each may do.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/mutex.h"
#include "commands/core/arguments.h"
#include "commands/core/command_table.h"
#include "server/access/denial_log.h"
#include "server/access/user.h"
#include "server/state/settings.h"

namespace ashlar::redis {

// The user `default` always exists. After a failure of any function nothing has changed.
//
// Threads: any.
class Users {
 public:
  // Rules name the commands of `table`, which must outlive every change of the users.
  explicit Users(const CommandTable& table) : table_(table) {}

  // From the password and the users file. Fails with kInvalidArgument, naming the line.
  static Result<std::shared_ptr<Users>> load(const CommandTable& table, const Settings& settings);
  // The same, and then calls the listener. Without a users file, only a changed password counts.
  Status reload(const Settings& settings);
  // Null: none. It must not call reload(), load_file() or save_file().
  void set_reload_listener(std::function<void()> listener);

  // ACL SETUSER, DELUSER, LOAD and SAVE, with their errors. The caller applies the change to the
  // open connections.
  Status set(std::string_view name, Arguments rules);
  Result<std::size_t> remove(Arguments names);
  Status load_file();
  Status save_file();

  // --- The users that a cluster shares, as the text of a users file ---
  // Whether the users file or the password file defines it. A shared user of that name is ignored.
  bool is_local(std::string_view name) const;
  // Replaces the shared users, and then calls the listener. One without a password that needs one
  // here is left out.
  Status set_shared(std::string_view text);
  // The text after `edit` has called set() or remove().
  Result<std::string> edit_shared(std::string_view text,
                                  const std::function<Status(Users&)>& edit) const;

  // Rises with every change. Read it before the users.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }
  std::shared_ptr<const UserMap> all() const;
  // Null if there is none.
  UserPointer find(std::string_view name) const;
  // Whether a new connection is logged in as `default` without a password.
  bool is_open() const { return find(kDefaultUser)->is_open(); }

  DenialLog& denials() { return denials_; }

 private:
  struct Source {
    std::string file;
    std::optional<PasswordHash> password;  // of `default`, from the password file
    bool needs_passwords = false;
  };

  Status read(const Source& source) ASHLAR_REQUIRES(file_mutex_);
  Status change_password(const Source& source) ASHLAR_REQUIRES(file_mutex_);
  // Gives the user the serial of its predecessor in `users_`, or a new one.
  UserPointer succeed(User user, bool ends_open_logins) ASHLAR_REQUIRES(mutex_);
  // Replaces those that are not local.
  void add_shared(UserMap* users) ASHLAR_REQUIRES(mutex_);
  void publish(UserMap users) ASHLAR_REQUIRES(mutex_);

  const CommandTable& table_;
  bool listens_remotely_ = false;  // constant
  DenialLog denials_;

  Mutex file_mutex_;  // is taken before mutex_, and held during I/O
  Source source_ ASHLAR_GUARDED_BY(file_mutex_);
  std::function<void()> listener_ ASHLAR_GUARDED_BY(file_mutex_);

  mutable Mutex mutex_;
  std::shared_ptr<const UserMap> users_ ASHLAR_GUARDED_BY(mutex_) = std::make_shared<UserMap>();
  std::optional<UserMap> shared_ ASHLAR_GUARDED_BY(mutex_);
  std::set<std::string, std::less<>> local_names_ ASHLAR_GUARDED_BY(mutex_);
  bool needs_passwords_ ASHLAR_GUARDED_BY(mutex_) = false;
  uint64_t last_serial_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // Every command reads it.
  alignas(64) std::atomic<uint64_t> version_{0};
};

}  // namespace ashlar::redis
