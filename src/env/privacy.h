// Keeps copies of a database from the users who cannot read the original.
#pragma once

#include <optional>
#include <string>

#include "env/env.h"

namespace ashlar {

// Who is shut out of a folder: its group, other users, both or nobody. Only the real file system
// has permissions, so with any other Env nobody is.
//
// Threads: any.
class Privacy {
 public:
  Privacy() = default;
  // Of a database, a backup or a node. Those who cannot read its CURRENT file are shut out too.
  static Privacy of(const Env& env, const std::string& folder);

  // The permission bits of those users.
  unsigned denied() const { return denied_; }
  // Takes the permissions of those users from a file or folder, and grants none. It does nothing
  // where the file system has no permissions, or the process does not own the file.
  void apply(const std::string& path) const;
  // Leaves a group's folder as it is.
  void apply_to_existing(const std::string& folder) const;
  void apply_to_entries(const std::string& folder) const;
  // Creates a folder, and applies this unless the folder was there.
  Status create_folder(Env& env, const std::string& path) const;
  // Adds an empty file from which of() learns it again in a copy that has lost its permissions.
  Status record(Env& env, const std::string& folder) const;

 private:
  unsigned denied_ = 0;  // permission bits
  std::optional<unsigned> group_;
};

}  // namespace ashlar
