// What one transaction has fetched from the shards, whose locks or snapshots keep it true.
#pragma once

#include <map>
#include <string>
#include <unordered_map>

#include "cluster/commit/messages.h"

namespace ashlar::cluster {

// Threads: one at a time.
class FetchedRows {
 public:
  // A string may lack its value.
  struct Row : StoredRow {
    bool has_value = true;
  };

  // The results are null if there is none, and last until the next trim() or clear(). `key` is that
  // of a client's key, or of a record with the shard's own collection id.
  const Row* find(int shard, std::string_view key) const;
  const Response* find_batch(int shard, const Request& scan) const;
  void add(int shard, StoredRow row, bool has_value);
  void add_batch(int shard, const Request& scan, const Response& batch);

  std::size_t bytes() const { return bytes_; }
  // Those that have come since the last trim().
  std::size_t recent_bytes() const { return bytes_ - kept_bytes_; }
  // Keeps only the heads and the deadlines of expiring keys, which must not seem to expire later.
  void trim();
  void clear() { *this = {}; }

 private:
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  std::map<int, std::unordered_map<std::string, Row, Hash, std::equal_to<>>> rows_;
  std::map<std::pair<int, std::string>, Response> batches_;
  std::size_t bytes_ = 0;
  std::size_t kept_bytes_ = 0;
};

}  // namespace ashlar::cluster
