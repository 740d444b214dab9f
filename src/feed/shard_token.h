// The token of a change feed on a cluster's shard.
//
// [FEED-1] A new shard continues the sequence and the WAL of the shard that it was split from, and
//          shards are never merged. So a sequence at which one shard had a range of slots names the
//          same state of those slots in every shard that has some of them now.
// [FEED-2] A feed shows only the slots that its shard has now. For the slots that a split has
//          taken, its tokens keep the sequence at which it stopped showing them. The new shard
//          continues there, so each change is shown once, and those of one key in order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "feed/token.h"

namespace ashlar {

class ShardToken {
 public:
  // The slots are below 16,384, and both ends are included.
  ShardToken(uint64_t cluster, int first_slot, int last_slot, FeedPoint point);
  // Nullopt unless the text is such a token of that cluster.
  static std::optional<ShardToken> parse(std::string_view text, uint64_t cluster);

  // The token with which a shard of these slots continues; nullopt if this one does not cover them.
  std::optional<ShardToken> narrowed_to(int first_slot, int last_slot) const;
  FeedPoint point() const { return parts_.back().point; }
  // The text of the token once its shard's feed has reached `point`.
  std::string text_at(FeedPoint point) const;

 private:
  struct Part {
    int first_slot = 0;
    int last_slot = 0;
    FeedPoint point;
  };

  explicit ShardToken(uint64_t cluster) : cluster_(cluster) {}
  std::string text_of(const Part& part, FeedPoint point) const;

  uint64_t cluster_;
  // Adjacent ranges, the highest first. The last one is the shard's own.
  std::vector<Part> parts_;
};

}  // namespace ashlar
