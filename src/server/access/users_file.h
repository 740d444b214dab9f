// The users file: a line "user NAME RULE..." for each user, as in Redis's aclfile.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "commands/core/command_table.h"
#include "server/access/user.h"

namespace ashlar::redis {

inline constexpr std::size_t kMostUsers = 10'000;  // besides `default`
inline constexpr std::size_t kMostUsersFileBytes = std::size_t{4} << 20;

// Fails with kInvalidArgument: "PATH:LINE: problem". No message quotes what may be a secret. With
// `needs_passwords`, an enabled user without a password is an error.
Result<UserMap> parse_users(const CommandTable& table, std::string_view text,
                            const std::string& path, bool needs_passwords);
Result<UserMap> read_users_file(const CommandTable& table, const std::string& path,
                                bool needs_passwords);
// After a crash the file has either its old or its new content. It keeps its permissions.
Status write_users_file(const std::string& path, std::string_view text);

// Why an enabled user may not be without a password.
Status refuse_open_user();

}  // namespace ashlar::redis
