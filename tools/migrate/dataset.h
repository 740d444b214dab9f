// The keys of a server or a folder, as one side of a live import or of a comparison.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/backend/backend.h"
#include "tools/migrate/key_count.h"
#include "tools/migrate/key_reader.h"

namespace ashlar::tools::migrate {

using Names = std::vector<std::string>;

// The key that marks a target while an import fills it. It is never copied or compared.
inline constexpr std::string_view kMarkerKey = "ashlar:import";

struct Overview {
  std::set<int> databases{};  // all that have keys, and perhaps others
  uint64_t keys = 0;          // an estimate; 0 for a folder
  // Changes with a restart, a failover or a move of slots. An Ashlar cluster hides all three.
  std::string incarnation{};
  // Changes with each SWAPDB.
  std::string swaps{};
  ServerKind kind = ServerKind::kAshlar;
  std::vector<client::Url> servers{};  // that hold the keys
  std::set<int> denied_databases{};    // as in Survey
  // Of a Redis: its maxmemory-policy if that lets it evict keys, and how many it has evicted.
  std::string eviction_policy{};
  uint64_t evicted_keys = 0;
};

// It covers the one database that it was made for, or else the first 16. It can be used on after a
// failure.
//
// Threads: one.
class Dataset {
 public:
  // Gives the next names, and nullopt at the end. As with SCAN, it lists each key that exists
  // throughout at least once. It is of no use after a failure, and must not outlive the dataset.
  using Scan = std::function<Result<std::optional<Names>>()>;
  using Visit = std::function<Status(CopiedKey& key)>;

  virtual ~Dataset() = default;

  virtual Result<Overview> inspect() = 0;
  // Of the servers that the last inspect() has found.
  virtual Scan scan(int database) = 0;
  // Visits those of the keys that exist, unless it adds them to `unread`.
  virtual Status read(int database, std::span<const std::string> names, const Visit& visit) = 0;
  // The names that are not known to exist.
  virtual Result<Names> find_missing(int database, Names names) = 0;
  // Up to `bytes` of a string. Empty if the key is no string.
  virtual Result<std::string> read_range(redis::Key key, uint64_t offset, uint64_t bytes) = 0;
  // As count_keys(), for the servers of scan(). A folder keeps no count, and gives 0.
  virtual Result<KeyCount> count() = 0;

  LeftOut unread;
  LeftOut unlisted;  // see note_unlisted_keys()
  // While it is set, read() may join pages of different moments, as described at KeyReader.
  KeyReader::Postpone postpone;
};

// `db` must outlive the result.
std::unique_ptr<Dataset> make_folder_dataset(const Database& db, std::optional<int> only_database);

}  // namespace ashlar::tools::migrate
