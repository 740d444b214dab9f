// One level of the tree of key prefixes. Large counts are estimated, except under a key pattern
// that is not a prefix and inside a gateway's transaction, where every key is read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "commands/core/call.h"

namespace ashlar::web {

// The keys that begin with `name`, or the one key `name`.
struct KeyBranch {
  std::string name;
  uint64_t keys = 0;
  bool is_exact = true;
  bool is_nested = false;  // a key that was counted has a separator after `name`
};

// Each key with the level's prefix is in one branch. A branch's name ends at the first separator
// after the prefix. If that gives too many branches, there is one for each next byte instead, whose
// name is as much of that as all its keys share. So a level has at most 257.
struct KeyLevel {
  bool is_by_byte = false;
  std::vector<KeyBranch> branches{};  // in the order of their names
};

struct KeyTreePlace {
  std::string_view prefix;
  char separator = ':';
};

// Covers the keys of the call's database that its user may read. Errors are those of the Store.
Result<KeyLevel> read_key_level(const redis::Call& call, const KeyTreePlace& place);
// The level of the keys of several shards together.
KeyLevel merge_key_levels(std::vector<KeyLevel> levels, const KeyTreePlace& place);

}  // namespace ashlar::web
