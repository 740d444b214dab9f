// What hash and set commands share: listing, sampling, scanning and removing members.
//
// Each function stops with the error of Call::keep_going(), and with kCorruption if the members
// that it finds contradict the collection's size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "commands/core/call.h"
#include "types/collection.h"

namespace ashlar::redis::member_walks {

using Visit = Collection::VisitMember;

// Charges the allowance for holding one string of this length in a container.
Status charge_string(const Call& call, std::size_t bytes);

Status visit_all(const Call& call, Collection& collection, const Visit& visit);

// The count of HRANDFIELD and SRANDMEMBER. A negative one allows repeats.
Result<int64_t> sample_count_argument(std::string_view text);
// How many members visit_sample() visits.
uint64_t sample_size(const Collection& collection, int64_t count);
// `visit` must not change the collection. Unless `needs_values`, it may be given empty values.
Status visit_sample(const Call& call, Collection& collection, int64_t count, bool needs_values,
                    const Visit& visit);

// Replies with members. Up to kMaximumSorted of them come in ascending order if all are integers,
// as from a Redis intset.
class MemberList {
 public:
  static constexpr std::size_t kMaximumSorted = 512;

  explicit MemberList(Reply* reply) : reply_(*reply) {}
  void add(std::string_view name);
  // Writes what was held back, and returns the number of members. The caller writes the header.
  std::size_t finish();

 private:
  Reply& reply_;
  std::vector<int64_t> integers_;
  std::size_t count_ = 0;
};

// --- Handlers ---
// HDEL and SREM.
Status remove_members(Call& call, KeyType type);
// HLEN and SCARD.
Status count_members(Call& call, KeyType type);
// HEXISTS and SISMEMBER.
Status test_member(Call& call, KeyType type);
// HRANDFIELD and SRANDMEMBER without a count.
Status pick_member(Call& call, KeyType type);
// HSCAN and SSCAN.
Status scan_page(Call& call, KeyType type);

}  // namespace ashlar::redis::member_walks
