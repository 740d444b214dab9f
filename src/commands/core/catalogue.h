// What access control knows about each command of Ashlar and of Redis: its categories, and which
// keys or channels it needs. Unlike the CommandTable it exists without a server and is the same in
// every mode, so one users file is valid everywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace ashlar::redis {

// A set of indexes of category_names().
using Categories = uint32_t;

// Without "@", in the order of Redis's ACL CAT.
std::span<const std::string_view> category_names();
// By a name in any case; nullopt if there is none.
std::optional<Categories> find_category(std::string_view name);

// A set of two bits. A command that only learns a key's existence, type or size needs either.
enum KeyAccess : unsigned char { kAnyAccess, kReadAccess, kWriteAccess, kFullAccess };

// Which keys or channels a command needs.
enum class AccessScope : unsigned char {
  kArguments,    // those at its KeyPositions, if any
  kPrefix,       // all keys that start with its first argument
  kRange,        // all keys from its first argument up to its second
  kFeedPrefix,   // all keys under the PREFIX of ASH.CHANGES
  kIndexPrefix,  // all keys under the PREFIX of ASH.INDEX CREATE
  kAll,          // all keys
  kAllAndChannels,
  kFiltered,  // none: its handler keeps to Call::visible_keys()
  kChannel,   // its first argument
  kChannels,
  kChannelPatterns,
};

inline constexpr std::size_t kMostCatalogueEntries = 512;

struct CatalogueEntry {
  std::string_view name;
  std::size_t index = 0;
  Categories categories = 0;
  AccessScope scope = AccessScope::kArguments;
  KeyAccess first_key = kAnyAccess;
  KeyAccess other_keys = kAnyAccess;
};

// The first entry has no name. It stands for any command that is not listed, which therefore is
// @admin and needs full access to all keys.
const std::vector<CatalogueEntry>& command_catalogue();
// By a name in lower case, such as "client|kill"; null if there is none.
const CatalogueEntry* find_in_catalogue(std::string_view name);

}  // namespace ashlar::redis
