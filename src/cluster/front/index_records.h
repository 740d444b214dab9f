// The cluster's indexes as the meta group stores them, and as the shards report them.
//
// The key "index:NAME" of the meta group holds
//
//   stamp (8) | action (1) | is_done (1) | IndexDefinition::to_text()
//
// The record of a dropped index stays, so that a late copy of the index is not adopted.
// The definition of a unique index that has failed has the error as its message.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/index.h"
#include "cluster/link/shard_client.h"
#include "commands/core/call.h"

namespace ashlar::cluster {

struct IndexRecord {
  enum class Action : unsigned char { kCreate, kRebuild, kDrop };

  // With a new stamp.
  static IndexRecord make(Action action, std::string_view name, IndexOptions options);
  static Result<IndexRecord> decode(std::string_view bytes);
  std::string encode() const;
  // The index came with the shards, and was not asked for in this cluster.
  bool is_adopted() const { return stamp % 2 == 0; }

  uint64_t stamp = 0;  // random and not 0, and even if it is adopted; tells one change from another
  Action action = Action::kCreate;
  bool is_done = false;  // every shard has taken the action
  std::string name;
  IndexOptions options;
  std::string failure{};  // of a unique index, as an error reply; the shards then drop it
};

// Reads and writes are linearizable.
//
// Threads: those of the ShardClient.
class IndexRecords {
 public:
  IndexRecords(ShardClient* client, CallOptions options)
      : client_(*client), options_(std::move(options)) {}

  Result<std::optional<IndexRecord>> find(std::string_view name) const;
  Result<std::map<std::string, IndexRecord>> all() const;
  // False if the stored record does not have the expected stamp; 0 expects none. It may be
  // repeated.
  Result<bool> replace(uint64_t expected_stamp, const IndexRecord& record) const;

 private:
  ShardClient& client_;
  const CallOptions options_;
};

// Whether this node's replica of the meta group records an index with a collation.
Result<bool> has_collated_index(const Database& meta);

// The handler of `ASH.META INDEX expected-stamp record`, which replace() sends.
Status replace_index_record(redis::Call& call);

// From the reply of ASH.INDEX LIST.
Result<std::vector<IndexInfo>> parse_index_list(const redis::ReplyValue& reply);
// The ASH.INDEX CREATE that defines it on a shard, without waiting for the build.
Words create_command(const IndexRecord& record);

}  // namespace ashlar::cluster
