// The value of kMarkerKey: who has claimed a target, and what they have written to it. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/migrate/key_digest.h"

namespace ashlar::tools::migrate {

// 44 bits of a hash of a key's name and database, and below them 20 bits of a hash of its value.
// The value's hash leaves out what changes without a writer or may not arrive: expiry times, fields
// that expire, and consumer groups.
using LedgerEntry = uint64_t;
using LedgerEntries = std::vector<LedgerEntry>;

// The digest has kHorizonOfLastingFields.
LedgerEntry entry_of_value(redis::Key key, const KeyDigest& digest);
// Stands for any value of the key.
LedgerEntry entry_of_intent(redis::Key key);
LedgerEntry entry_of_deletion(redis::Key key);
// A key's expiry time has an entry of its own, as the value of a key in a database that does not
// exist. It tells a key that was deleted from one that has expired. 0 cancels an earlier one.
LedgerEntry entry_of_deadline(redis::Key key, double expires_at_ms);

// Three lines, and then the entries in the order of their writes, each in 8 bytes, little-endian.
struct Marker {
  // Accepts any bytes.
  static Marker parse(std::string_view bytes);

  std::string header;
  // Releases up to 0.4.0 write no entries, and do not end the third line.
  std::optional<LedgerEntries> entries;
};

std::string encode_entries(std::span<const LedgerEntry> entries);
// Keeps the last entry of each key, unless that is a deletion.
void keep_latest_entries(LedgerEntries* entries);
// Whether `sorted` has the value's entry, or an intent for its key.
bool has_entry(const LedgerEntries& sorted, LedgerEntry value);
// The first entry of the same key as `entry`, unless it is an intent or there is none.
std::optional<LedgerEntry> find_value(const LedgerEntries& sorted, LedgerEntry entry);

}  // namespace ashlar::tools::migrate
