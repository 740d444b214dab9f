// What the files of the sorted-set commands share.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "types/sorted_set.h"

namespace ashlar::redis::sorted_set_commands {

std::vector<CommandSpec> range_specs();
std::vector<CommandSpec> pop_specs();
std::vector<CommandSpec> algebra_specs();

// Writes an array of members whose number is not known beforehand.
class ScoredReply {
 public:
  enum Shape : unsigned char {
    kNames,
    kFlat,    // name, score, name, score
    kNested,  // [name, score], [name, score]
  };
  // Of a command that has the option WITHSCORES.
  static Shape shape_of(const Call& call, bool with_scores) {
    if (!with_scores) return kNames;
    return call.reply.is_resp3() ? kNested : kFlat;
  }

  ScoredReply(const Call& call, Shape shape)
      : call_(call), start_(call.reply.position()), shape_(shape) {}

  // Returns the error of Call::keep_going().
  Status add(std::string_view name, double score) {
    ++members_;
    if (shape_ == kNested) call_.reply.array(2);
    call_.reply.bulk(name);
    if (shape_ != kNames) call_.reply.real(score);
    return call_.keep_going();
  }
  SortedSet::Visit visitor() {
    return [this](std::string_view name, double score) { return add(name, score); };
  }
  void finish() { call_.reply.insert_array(start_, shape_ == kFlat ? 2 * members_ : members_); }

 private:
  const Call& call_;
  const std::size_t start_;
  const Shape shape_;
  std::size_t members_ = 0;
};

// ZADD with these options and pairs of a score and a name.
Status add_members(Call& call, Arguments arguments);

// Replaces the key with the members that produce(visit) visits, each once, and replies with their
// number. Sets that were opened before stay readable, also one at that key.
template <typename Produce>
Status store_members(Call& call, Key key, std::string_view event, const Produce& produce) {
  ASHLAR_TRY_ASSIGN(SortedSet result, SortedSet::replace(call.store, key));
  ASHLAR_TRY(
      produce([&](std::string_view name, double score) { return result.add_absent(name, score); }));
  call.reply.integer(static_cast<int64_t>(result.size()));
  ASHLAR_TRY(notify_replacement(call, kSortedSetEvent, event, key, result.size()));
  return result.save();
}

}  // namespace ashlar::redis::sorted_set_commands
