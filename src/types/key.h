// The keys of Redis's numbered databases, and where they are stored (docs/internals/FORMAT.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/key_space.h"

namespace ashlar::redis {

inline constexpr int kDatabaseCount = 16;

// The values are those of a head's first byte.
enum class KeyType : unsigned char {
  kNone = 0,
  kHash = 1,
  kList = 2,
  kSet = 3,
  kSortedSet = 4,
  kStream = 5,
  kString = 255,  // has no head
};

// As TYPE answers: "none", "string", "hash", "list", "set", "zset" or "stream".
std::string_view to_string(KeyType type);

struct Key {
  int database = 0;
  std::string_view name;

  friend bool operator==(const Key&, const Key&) = default;
};

// Prefixes of the server's system keys.
inline constexpr std::string_view kMemberPrefix{"\xff\xff\x02", 3};    // id, hash of name, name
inline constexpr std::string_view kItemPrefix{"\xff\xff\x03", 3};      // id, item key
inline constexpr std::string_view kOwnerPrefix{"\xff\xff\x04", 3};     // id
inline constexpr std::string_view kDatabasePrefix{"\xff\xff\x05", 3};  // database, name

// Database 0 is the embedded key space. The others, and the empty name, are under kDatabasePrefix.
// Returns a view of the name or of *buffer.
std::string_view stored_key(Key key, std::string* buffer);
// The inverse, with a view of `stored`; nullopt for any other system key.
std::optional<Key> key_of_stored(std::string_view stored);

// The stored ranges that hold the names in [from, to) of a database, in ascending order of names.
// An empty `to` means no end.
std::vector<StoredRange> stored_ranges_of(int database, std::string_view from, std::string_view to);
// As stored_ranges_of(), without the records of jobs; see base/job_keys.h.
std::vector<StoredRange> shown_ranges_of(int database, std::string_view from, std::string_view to);

}  // namespace ashlar::redis
