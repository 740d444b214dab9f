// What commands need beyond the public API, which differs between a folder and a server.
#pragma once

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

// What answers at a URL. kAshlar is a single server or a node's client port; kRedis includes
// Valkey.
enum class ServerKind : unsigned char { kAshlar, kGateway, kRedis };

// Is in the name under which a server builds a large collection.
inline constexpr std::string_view kScratchInfix = ":ashlar-import:";

// Writes such keys. The functions mean the same as in redis::BulkWriter.
class KeyWriter {
 public:
  virtual ~KeyWriter() = default;

  virtual Status put_string(redis::Key key, std::string_view value, uint64_t expires_at_ms) = 0;
  virtual Status put_range(redis::Key key, uint64_t offset, std::string_view bytes) = 0;
  // kUnsupported or kTooLarge if the database refuses it.
  virtual Status put_library(std::string_view code) = 0;
  virtual Status erase(redis::Key key) = 0;
  virtual Status begin(redis::Key key, redis::KeyType type, uint64_t expires_at_ms) = 0;
  // Whether the group records of a stream must come before its entries, and not after them.
  virtual bool takes_groups_first() const { return false; }
  // Whether add() may be given group records for the open stream. The user may lack the right.
  virtual Result<bool> accepts_groups() { return true; }
  // Whether add() may be given expiry times for the fields of the open hash. The user may lack the
  // right, and Redis before 7.4 lacks the command.
  virtual Result<bool> accepts_field_deadlines() { return true; }
  virtual Status add(const redis::Element& element) = 0;
  virtual Status finish(const std::optional<redis::StreamHistory>& history) = 0;
  virtual Status commit() = 0;
  virtual uint64_t committed_keys() const = 0;
  virtual uint64_t pending_keys() const = 0;
};

// Ownership: the database must outlive it, and what it returns must be gone before it is.
// Threads:   one.
class Backend {
 public:
  using VisitEntry = std::function<Status(std::string_view key, std::string_view value,
                                          std::optional<uint64_t> expires_at_ms)>;
  // Returns whether to go on.
  using VisitServerKey = std::function<Result<bool>(const ServerKey& key)>;
  // A server reads only one of ServerKey::size and ServerKey::for_each_element.
  enum class Detail : unsigned char { kSize, kElements };

  explicit Backend(Database& database) : db_(database) {}
  virtual ~Backend() = default;

  Database& db() const { return db_; }

  // Returns how many of the keys there were.
  virtual Result<uint64_t> del(const std::set<std::string>& keys) = 0;
  // A server fills in only the form that `as_json` asks for.
  virtual Result<Explanation> explain(std::string_view prefix, std::string_view filter,
                                      const QueryOptions& options, bool as_json) = 0;

  // Runs `read`, whose calls see the keys with that prefix at one moment. kConflict if they did
  // not.
  virtual Status in_one_snapshot(std::string_view /*prefix*/, const std::function<Status()>& read) {
    return read();
  }
  // For export: the entries with their expiry times, and then the other keys.
  virtual Status for_each_entry(std::string_view prefix, const VisitEntry& visit) = 0;
  virtual Status for_each_server_key(std::string_view prefix, Detail detail,
                                     const VisitServerKey& visit) = 0;
  // The codes of the function libraries; none if the user may not list them.
  virtual Result<std::vector<std::string>> libraries() = 0;
  // Visits the names in [from, to) that ranges of the selected database skip: those of collections,
  // and the empty key. They come in ascending order, until `visit` returns false.
  virtual Status for_each_skipped_name(std::string_view from, std::string_view to,
                                       const std::function<bool(std::string_view)>& visit) = 0;
  // Whether one of the databases 1 to 15 is known to have a key in [from, to).
  virtual bool has_other_databases(std::string_view from, std::string_view to) = 0;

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

 protected:
  Database& db_;
};

}  // namespace ashlar::tools
