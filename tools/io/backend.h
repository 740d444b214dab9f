// What commands need of a database, which is either a folder or a server.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "types/elements.h"

namespace ashlar::tools {

// A collection, a key of the databases 1 to 15, or the empty key. It is valid during one visit.
struct ServerKey {
  redis::Key key;
  redis::KeyType type = redis::KeyType::kNone;
  uint64_t expires_at_ms = 0;  // 0: never
  uint64_t size = 0;           // a string's bytes, or a collection's elements
  std::string value{};         // of a string
  // Of a collection, as redis::for_each_element().
  std::function<Result<std::optional<redis::StreamHistory>>(const redis::VisitElement& visit)>
      for_each_element{};
};

// Writes such keys. The functions mean the same as in redis::BulkWriter.
class KeyWriter {
 public:
  virtual ~KeyWriter() = default;

  virtual Status put_string(redis::Key key, std::string_view value, uint64_t expires_at_ms) = 0;
  virtual Status begin(redis::Key key, redis::KeyType type, uint64_t expires_at_ms) = 0;
  virtual Status add(const redis::Element& element) = 0;
  virtual Status finish(const std::optional<redis::StreamHistory>& history) = 0;
  virtual Status commit() = 0;
  virtual uint64_t committed_keys() const = 0;
  virtual uint64_t pending_keys() const = 0;
};

// The functions mean the same as in ChangeFeed.
class Feed {
 public:
  virtual ~Feed() = default;

  virtual Result<std::optional<ChangeSet>> next(std::chrono::milliseconds timeout) = 0;
  virtual std::string token() const = 0;
  virtual void interrupt() = 0;
};

// A function without a comment means the same as in Database, and has the same errors.
//
// Ownership: what it returns must be gone before it is.
// Threads:   one, except that create_index() may run beside indexes() and drop_index().
class Backend {
 public:
  using VisitEntry = std::function<Status(std::string_view key, std::string_view value,
                                          std::optional<uint64_t> expires_at_ms)>;
  // Returns whether to go on.
  using VisitServerKey = std::function<Result<bool>(const ServerKey& key)>;
  // A server reads only one of ServerKey::size and ServerKey::for_each_element.
  enum class Detail : unsigned char { kSize, kElements };

  virtual ~Backend() = default;

  virtual Status set(std::string_view key, std::string_view value,
                     std::chrono::milliseconds ttl) = 0;
  virtual Result<PinnedValue> get(std::string_view key) = 0;
  virtual Result<bool> exists(std::string_view key, const ReadOptions& options) = 0;
  // Returns how many of the keys there were.
  virtual Result<uint64_t> del(const std::set<std::string>& keys) = 0;
  virtual Result<int64_t> increment(std::string_view key, int64_t delta) = 0;
  virtual Result<bool> compare_and_set(std::string_view key,
                                       std::optional<std::string_view> expected,
                                       std::optional<std::string_view> desired) = 0;
  virtual Status update(std::string_view key, const Update& update) = 0;
  virtual Result<std::optional<std::chrono::milliseconds>> ttl(std::string_view key) = 0;
  virtual Status persist(std::string_view key) = 0;
  virtual Status expire(std::string_view key, std::chrono::system_clock::time_point at) = 0;

  // Reads that name it are no part of the open transaction. On a server they see the newest commit.
  virtual Snapshot snapshot() = 0;
  virtual EntryRange range(std::string_view from, std::string_view to,
                           const RangeOptions& options) = 0;
  virtual KeyRange keys(std::string_view prefix, const RangeOptions& options) = 0;
  virtual Result<uint64_t> count(std::string_view prefix) = 0;
  virtual Status del_range(std::string_view from, std::string_view to) = 0;

  virtual DocumentRange find(std::string_view prefix, std::string_view filter,
                             const QueryOptions& options) = 0;
  virtual Result<uint64_t> count_where(std::string_view prefix, std::string_view filter,
                                       const QueryOptions& options) = 0;
  // Outside the open transaction. Fails if `most_documents` documents do not settle it.
  virtual Result<bool> has_match(std::string_view prefix, std::string_view filter,
                                 uint64_t most_documents) = 0;
  virtual JsonRange distinct(std::string_view prefix, std::string_view field,
                             std::string_view filter, const QueryOptions& options) = 0;
  virtual JsonRange group(std::string_view prefix, const Grouping& grouping,
                          std::string_view filter, const QueryOptions& options) = 0;
  virtual Result<uint64_t> update_where(std::string_view prefix, std::string_view filter,
                                        std::string_view update, const QueryOptions& options) = 0;
  virtual Result<uint64_t> delete_where(std::string_view prefix, std::string_view filter,
                                        const QueryOptions& options) = 0;
  // A server fills in only the form that `as_json` asks for.
  virtual Result<Explanation> explain(std::string_view prefix, std::string_view filter,
                                      const QueryOptions& options, bool as_json) = 0;

  virtual Status create_index(std::string_view name, const IndexOptions& options) = 0;
  virtual Status drop_index(std::string_view name) = 0;
  virtual Result<std::vector<IndexInfo>> indexes() = 0;

  virtual Status begin_transaction(const TransactionOptions& options) = 0;
  virtual Status commit() = 0;
  virtual Status rollback() = 0;
  virtual Status savepoint(std::string_view name) = 0;
  virtual Status rollback_to(std::string_view name) = 0;

  // For export: the entries with their expiry times, and then the other keys.
  virtual Status for_each_entry(std::string_view prefix, const VisitEntry& visit) = 0;
  virtual Status for_each_server_key(std::string_view prefix, Detail detail,
                                     const VisitServerKey& visit) = 0;
  // Also true if a search of `most_keys` keys does not settle it.
  virtual bool may_have_server_keys(std::string_view from, std::string_view to,
                                    uint64_t most_keys) = 0;

  // For import. A batch has only sets, and is durable after sync().
  virtual uint64_t most_batch_bytes() = 0;
  virtual Result<std::vector<bool>> find_existing(const Batch& batch) = 0;
  virtual Status write(const Batch& batch) = 0;
  // Overwrites nothing, and returns which entries it wrote. If a key exists, other entries may be
  // left out too. The keys are distinct, and the entries do not expire.
  virtual Result<std::vector<bool>> insert(const Batch& batch) = 0;
  virtual Result<std::unique_ptr<KeyWriter>> open_key_writer() = 0;
  virtual Status sync() = 0;
  // Spares later openings the replay of a large import.
  virtual Status flush() = 0;

  virtual Result<std::unique_ptr<Feed>> changes(const ChangeOptions& options) = 0;
  virtual Result<Statistics> statistics() = 0;
  // It checks the collections too.
  virtual Result<VerifyReport> verify(const Progress& progress) = 0;
  virtual Status compact() = 0;
};

}  // namespace ashlar::tools
