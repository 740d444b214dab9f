// Sends the parts of one command to the shards that own some slots, and collects the replies.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "cluster/front/cluster_view.h"
#include "commands/core/call.h"
#include "query/call_check.h"

namespace ashlar::cluster {

// A command runs on each shard that has some of the given slots. If a shard is split before it has
// run its part, that goes to both halves, so every slot is covered exactly once.
//
// Threads: the command's own, of a RequestPool.
class FanOut {
 public:
  using Ranges = std::vector<SlotRange>;
  using WordsOfShard = std::function<Words(const SlotRange&)>;

  struct Answer {
    GroupId group = 0;
    SlotRange slots;  // those of the shard that were asked for
    redis::ReplyValue reply{};
    std::size_t bytes = 0;  // charged to the command's allowance until release()
  };

  FanOut(const ClusterView* view, const redis::Call* call) : view_(*view), call_(*call) {}

  // For a command that may run twice. The answers are in the order of their slots.
  Result<std::vector<Answer>> read(const Ranges& ranges, const Words& command) const;
  Result<std::vector<Answer>> read_each(const Ranges& ranges, const WordsOfShard& command) const;
  // Runs once on each shard. Fails with UNCERTAIN if only some shards have made their change. A
  // shard that replies with 0 has made none.
  Result<std::vector<Answer>> write(const Ranges& ranges, const WordsOfShard& command) const;
  void release(const Answer& answer) const;
  // Asks the shards of each prefix. This object must outlive the result.
  MatchProbe probe() const;

  // The number of shards, as far as this node knows; at least 1.
  std::size_t count_shards(const SlotRange& range) const;
  // The slots whose master this node is; after READONLY on a replica, those of its master. Waits
  // briefly for elections in which this node takes part.
  Result<Ranges> own_slots() const;
  // For a single call to the ShardClient that may run twice.
  CallOptions repeatable_options() const;

 private:
  struct Part;

  Status send(Ranges ranges, const WordsOfShard& command, bool is_repeatable,
              std::vector<Answer>* answers) const;
  // `common` has the options of all parts.
  void run(std::span<Part> parts, const WordsOfShard& command, const CallOptions& common) const;
  std::size_t free_bytes() const;

  const ClusterView& view_;
  const redis::Call& call_;
};

// `words` followed by `arguments`.
Words with_arguments(Words words, redis::Arguments arguments);
// The command, in a form that makes a shard keep to the keys that the call's user may read.
Words with_visible_keys(const redis::Call& call, Words command);
int64_t sum_of_numbers(const std::vector<FanOut::Answer>& answers);
Status unexpected_reply();

}  // namespace ashlar::cluster
