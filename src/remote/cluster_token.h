// The token of a change feed over all shards of a cluster.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::remote {

// The text is the first shard's token, and then ",SLOT:TOKEN" for each other shard, with its first
// slot. The servers check the shards' tokens.
class ClusterToken {
 public:
  static Result<ClusterToken> parse(std::string_view text);

  // A shard that is new to this token gets the token of the shard that it was split from [FEED-2].
  const std::string& of_shard(int first_slot) const;
  void set(int first_slot, std::string token);
  std::string text() const;
  // Whether the feed of that shard, or of any, has shown only a part of a commit.
  bool is_inside_commit(int first_slot) const;
  bool is_inside_commit() const;

 private:
  std::map<int, std::string> by_first_slot_{{0, ""}};
};

// The sum of the sequences of a token's shards. A server's token counts as that of one shard.
uint64_t sequence_in(std::string_view token);

}  // namespace ashlar::remote
