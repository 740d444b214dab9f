#include "tools/migrate/marker.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"

namespace ashlar::tools::migrate {
namespace {

constexpr int kMarkerLines = 3;
constexpr uint64_t kEntryValueMask = (uint64_t{1} << 20) - 1;
// The value bits of an intent are 0.
constexpr uint64_t kDeletionBits = 1;

LedgerEntry intent_of(LedgerEntry entry) {
  return entry & ~kEntryValueMask;
}

}  // namespace

LedgerEntry entry_of_intent(redis::Key key) {
  return intent_of(hash_key(static_cast<char>(key.database) + std::string(key.name)));
}

LedgerEntry entry_of_deletion(redis::Key key) {
  return entry_of_intent(key) | kDeletionBits;
}

LedgerEntry entry_of_value(redis::Key key, const KeyDigest& digest) {
  const uint64_t value = digest.content + static_cast<uint64_t>(digest.type);
  return entry_of_intent(key) | std::max(value & kEntryValueMask, kDeletionBits + 1);
}

LedgerEntry entry_of_deadline(redis::Key key, double expires_at_ms) {
  key.database += redis::kDatabaseCount;
  if (expires_at_ms == 0) return entry_of_deletion(key);
  return entry_of_value(key, {.content = hash_key(std::to_string(expires_at_ms))});
}

Marker Marker::parse(std::string_view bytes) {
  std::size_t at = 0;
  for (int line = 0; line < kMarkerLines; ++line, ++at) {
    at = bytes.find('\n', at);
    if (at == std::string_view::npos) return {std::string(bytes), std::nullopt};
  }
  const std::string_view header = bytes.substr(0, at);
  LedgerEntries entries;
  for (; at + sizeof(LedgerEntry) <= bytes.size(); at += sizeof(LedgerEntry))
    entries.push_back(load<LedgerEntry>(bytes.data() + at));
  return {std::string(header), std::move(entries)};
}

std::string encode_entries(std::span<const LedgerEntry> entries) {
  std::string bytes;
  for (const LedgerEntry entry : entries) append_fixed(&bytes, entry);
  return bytes;
}

void keep_latest_entries(LedgerEntries* entries) {
  std::ranges::reverse(*entries);
  std::ranges::stable_sort(*entries, {}, intent_of);
  entries->erase(std::ranges::unique(*entries, {}, intent_of).begin(), entries->end());
  std::erase_if(*entries,
                [](LedgerEntry entry) { return (entry & kEntryValueMask) == kDeletionBits; });
}

bool has_entry(const LedgerEntries& sorted, LedgerEntry value) {
  return std::ranges::binary_search(sorted, value) ||
         std::ranges::binary_search(sorted, intent_of(value));
}

std::optional<LedgerEntry> find_value(const LedgerEntries& sorted, LedgerEntry entry) {
  const auto found = std::ranges::upper_bound(sorted, intent_of(entry));
  if (found == sorted.end() || intent_of(*found) != intent_of(entry)) return std::nullopt;
  return *found;
}

}  // namespace ashlar::tools::migrate
