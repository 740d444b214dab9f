// Which keys and channels a command uses, and how. Routing, access control and COMMAND read this.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "commands/core/arguments.h"

namespace ashlar::redis {

// The flags of Redis's key specifications.
using KeyFlags = uint32_t;
enum KeyFlag : KeyFlags {
  kKeyReadOnly = 1U << 0,
  kKeyReadWrite = 1U << 1,
  kKeyOverwritten = 1U << 2,
  kKeyRemoved = 1U << 3,
  kKeyAccess = 1U << 4,  // the value is returned or copied
  kKeyUpdate = 1U << 5,
  kKeyInsert = 1U << 6,
  kKeyDelete = 1U << 7,
  kNotKey = 1U << 8,  // a shard channel, which clients route like a key
};

// What a command does with a key.
namespace use {
inline constexpr KeyFlags kInspect = kKeyReadOnly;  // learns only existence, type or size
inline constexpr KeyFlags kRead = kKeyReadOnly | kKeyAccess;
inline constexpr KeyFlags kInsert = kKeyReadWrite | kKeyInsert;  // only adds to the value
inline constexpr KeyFlags kUpdate = kKeyReadWrite | kKeyUpdate;
inline constexpr KeyFlags kDelete = kKeyReadWrite | kKeyDelete;  // removes a part of the value
inline constexpr KeyFlags kReadUpdate = kUpdate | kKeyAccess;
inline constexpr KeyFlags kReadDelete = kDelete | kKeyAccess;
inline constexpr KeyFlags kCreate = kKeyOverwritten | kKeyInsert;  // only if the key is absent
inline constexpr KeyFlags kOverwrite = kKeyOverwritten | kKeyUpdate;
inline constexpr KeyFlags kRemove = kKeyRemoved | kKeyDelete;  // removes the whole key
}  // namespace use

// The positions first, first + step, ... below `end`.
struct KeyPositions {
  std::size_t first = 0;
  std::size_t end = 0;
  std::size_t step = 1;
};

// Declarations make these with the functions below.
struct KeySpec {
  enum class Search : unsigned char { kNone, kRange, kCounted, kKeyword, kOption, kPrefix };
  // The ACL rules that apply. Only keys have a slot, because messages reach every node.
  enum class Resource : unsigned char { kNone, kKey, kChannel, kChannelPattern };
  // Returns 0 if the option is absent. With Search::kKeyword, where the search begins.
  using FindPosition = std::size_t (*)(Arguments arguments);
  // Returns nullopt only for arguments that the handler refuses.
  using FindPrefix = std::optional<std::string> (*)(Arguments arguments);
  using FindFlags = KeyFlags (*)(Arguments arguments);

  // Accepts any number of arguments. The result is empty for Search::kPrefix.
  KeyPositions positions(Arguments arguments) const;
  KeyFlags flags_for(Arguments arguments) const {
    return find_flags == nullptr ? flags : find_flags(arguments);
  }

  Search search = Search::kNone;
  Resource resource = Resource::kNone;
  KeyFlags flags = 0;
  int first = 0;  // where the search begins
  int last = 0;   // negative: counted from the end
  int step = 1;
  std::string_view keyword{};
  FindPosition find_position = nullptr;
  FindPrefix find_prefix = nullptr;
  FindFlags find_flags = nullptr;
};

using KeySpecs = std::array<KeySpec, 2>;
// Also for a command whose handler keeps to Call::visible_keys(), such as SCAN.
inline constexpr KeySpecs kNoKeys{};

// Joins two single specifications, such as those of a source and a destination.
inline KeySpecs operator+(const KeySpecs& left, const KeySpecs& right) {
  ASHLAR_CHECK(left[1].search == KeySpec::Search::kNone &&
               right[1].search == KeySpec::Search::kNone);
  return {left[0], right[0]};
}

// --- Keys among the arguments ---

// `narrow` is for a use that depends on options; `flags` then is the widest use.
KeySpecs key_at(int position, KeyFlags flags, KeySpec::FindFlags narrow = nullptr);
KeySpecs key_range(int first, int last, KeyFlags flags, int step = 1);
// The argument at `position` gives the number of keys that follow it.
KeySpecs keys_counted_at(int position, KeyFlags flags);
// The keyword, in lower case, is at `first` or later. Keys follow it, then as many other arguments.
KeySpecs keys_after(std::string_view keyword, int first, KeyFlags flags);
KeySpecs key_in_option(KeySpec::FindPosition find, KeyFlags flags);

// --- Keys that a command covers without naming them ---

KeySpecs all_keys(KeyFlags flags);
KeySpecs keys_with_prefix(KeySpec::FindPrefix find, KeyFlags flags);
// For keys_with_prefix().
std::optional<std::string> first_argument(Arguments arguments);

// --- Channels ---

KeySpecs channel_range(int first, int last, KeyFlags flags = 0,
                       KeySpec::Resource resource = KeySpec::Resource::kChannel);
inline constexpr KeySpecs kAllChannels{
    KeySpec{KeySpec::Search::kPrefix, KeySpec::Resource::kChannel}};

}  // namespace ashlar::redis
