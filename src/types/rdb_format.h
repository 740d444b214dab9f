// Redis's serialization format (RDB), as in its dump files and in the payloads of DUMP.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::redis::rdb {

// The byte before a value, which gives its type and encoding.
enum class Type : unsigned char {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetWithTextScores = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kListZiplist = 10,
  kIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStreamWithCounters = 19,
  kSetListpack = 20,
  kStreamWithActiveTimes = 21,
  kValkeyHashWithDeadlines = 22,
  kHashWithDeadlines = 24,
  kHashListpackWithDeadlines = 25,
  kStreamWithProducers = 26,
  kStreamWithReleases = 27,
  kArray = 28,
};

// The byte before the code of a function library.
inline constexpr unsigned char kLibraryOpcode = 245;

inline constexpr unsigned kRedis5Version = 9;
inline constexpr unsigned kRedis70Version = 10;
inline constexpr unsigned kRedis74Version = 12;
inline constexpr unsigned kRedis88Version = 14;
// From here on, the types above 21 are Valkey's own.
inline constexpr unsigned kValkey9Version = 80;

// The flags of an entry in a stream's listpack.
inline constexpr int64_t kEntryIsDeleted = 1;
inline constexpr int64_t kEntryHasMasterFields = 2;

}  // namespace ashlar::redis::rdb
