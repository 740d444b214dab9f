#include "types/key.h"

#include <utility>

#include "base/job_keys.h"
#include "base/key_prefix.h"

namespace ashlar::redis {
namespace {

std::string database_prefix(int database) {
  return std::string(kDatabasePrefix) + static_cast<char>(database);
}

}  // namespace

std::string_view to_string(KeyType type) {
  switch (type) {
    case KeyType::kHash:
      return "hash";
    case KeyType::kList:
      return "list";
    case KeyType::kSet:
      return "set";
    case KeyType::kSortedSet:
      return "zset";
    case KeyType::kStream:
      return "stream";
    case KeyType::kNone:
      return "none";
    case KeyType::kString:
      break;
  }
  return "string";  // also for the type in the head of a chunked one
}

std::string_view stored_key(Key key, std::string* buffer) {
  if (key.database != 0 || key.name.empty()) {
    return buffer->assign(kDatabasePrefix)
        .append(1, static_cast<char>(key.database))
        .append(key.name);
  }
  return begins_with_escape(key.name) ? buffer->assign(1, '\xff').append(key.name) : key.name;
}

std::optional<Key> key_of_stored(std::string_view stored) {
  if (!is_system_key(stored)) return Key{0, user_key(stored)};
  const std::size_t at = kDatabasePrefix.size();
  if (!stored.starts_with(kDatabasePrefix) || stored.size() == at) return std::nullopt;
  const int database = static_cast<unsigned char>(stored[at]);
  if (database >= kDatabaseCount) return std::nullopt;
  return Key{database, stored.substr(at + 1)};
}

std::vector<StoredRange> stored_ranges_of(int database, std::string_view from,
                                          std::string_view to) {
  std::vector<StoredRange> ranges;
  if (!to.empty() && from >= to) return ranges;
  const std::string prefix = database_prefix(database);
  if (database != 0) {
    ranges.push_back({prefix + std::string(from),
                      to.empty() ? end_of_prefix(prefix) : prefix + std::string(to)});
    return ranges;
  }
  if (from.empty()) ranges.push_back({prefix, end_of_prefix(prefix)});
  StoredRanges cut = stored_ranges(from, to);
  if (cut.has_below) ranges.push_back(std::move(cut.below));
  if (cut.has_behind) ranges.push_back(std::move(cut.behind));
  return ranges;
}

std::vector<StoredRange> shown_ranges_of(int database, std::string_view from, std::string_view to) {
  if (database != 0 || !crosses_job_keys(from, to)) return stored_ranges_of(database, from, to);
  std::vector<StoredRange> ranges;
  for (const StoredRange& part : without_job_keys(from, to))
    ranges.append_range(stored_ranges_of(database, part.from, part.to));
  return ranges;
}

}  // namespace ashlar::redis
