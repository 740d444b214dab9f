#include "env/privacy.h"

#include <sys/stat.h>

#include <array>
#include <utility>
#include <vector>

#include "base/try.h"
#include "env/posix/posix_env.h"

namespace ashlar {
namespace {

constexpr std::array<std::pair<unsigned, const char*>, 2> kPrivacyRecords{
    {{S_IRWXG, "HIDDEN-FROM-GROUP"}, {S_IRWXO, "HIDDEN-FROM-OTHERS"}}};

// Whether the folder is set up for its group: it has the setgid bit, or gives that group more than
// it gives everyone.
bool is_for_group(const std::string& folder) {
  struct stat state{};
  if (::stat(folder.c_str(), &state) != 0 || !S_ISDIR(state.st_mode)) return false;
  return (state.st_mode & S_ISGID) != 0 || (state.st_mode >> 3U & ~state.st_mode & S_IRWXO) != 0;
}

}  // namespace

Privacy Privacy::of(const Env& env, const std::string& folder) {
  Privacy privacy;
  struct stat state{};
  if (&env != real_env() || ::stat(folder.c_str(), &state) != 0) return privacy;
  privacy.group_ = state.st_gid;
  struct stat file{};
  if (::stat(join_path(folder, "CURRENT").c_str(), &file) != 0) file.st_mode = 0777;
  for (const auto& [users, record] : kPrivacyRecords) {
    const bool may_read = (state.st_mode & users & (S_IXGRP | S_IXOTH)) != 0 &&
                          (file.st_mode & users & (S_IRGRP | S_IROTH)) != 0;
    if (!may_read || real_env()->is_name_taken(join_path(folder, record))) privacy.denied_ |= users;
  }
  return privacy;
}

void Privacy::apply(const std::string& path) const {
  struct stat state{};
  if (denied_ == 0 || ::stat(path.c_str(), &state) != 0) return;
  // The members of another group are other users to the original, unless the place is theirs.
  const bool denies_group = (denied_ & S_IRWXO) != 0 && group_ != state.st_gid &&
                            !is_for_group(std::string(parent_folder(path)));
  const unsigned denied = denied_ | (denies_group ? S_IRWXG : 0);
  if ((state.st_mode & denied) != 0) ::chmod(path.c_str(), state.st_mode & 07777 & ~denied);
}

void Privacy::apply_to_existing(const std::string& folder) const {
  if (!is_for_group(folder)) apply(folder);
}

void Privacy::apply_to_entries(const std::string& folder) const {
  if (denied_ == 0) return;
  const auto entries = real_env()->list(folder).value_or(std::vector<DirectoryEntry>());
  for (const DirectoryEntry& entry : entries) apply(join_path(folder, entry.name));
}

Status Privacy::create_folder(Env& env, const std::string& path) const {
  const bool is_new = denied_ != 0 && !env.is_name_taken(path);
  ASHLAR_TRY(env.create_folder(path));
  if (is_new) apply(path);
  return {};
}

Status Privacy::record(Env& env, const std::string& folder) const {
  for (const auto& [users, record] : kPrivacyRecords) {
    if ((denied_ & users) == 0) continue;
    ASHLAR_TRY(env.open_file(join_path(folder, record), {.mode = OpenMode::kCreate}).status());
  }
  return {};
}

}  // namespace ashlar
