// The stored form of the users and settings that all nodes share.
#pragma once

#include <string>
#include <vector>

#include "env/env.h"

namespace ashlar::cluster {

inline constexpr char kSharedSettingsFileName[] = "SHARED";

// One value in the meta group, of which each node has a copy in that file (FORMAT.md).
struct SharedRecord {
  struct Setting {
    bool operator==(const Setting&) const = default;

    std::string name;
    std::string value;
    uint64_t version = 0;  // of the record that has last set it
  };

  std::string encode() const;
  static Result<SharedRecord> decode(std::string_view bytes);

  uint64_t version = 0;  // each change adds 1
  std::string users{};   // as in a users file
  std::vector<Setting> settings{};
};

// An empty record if there is no such file.
Result<SharedRecord> read_shared_record(Env& env, const std::string& path);
// Does nothing if there is no such file. Only its owner may read the copy.
Status copy_shared_settings(Env& env, const std::string& from, const std::string& to);

}  // namespace ashlar::cluster
