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

// `Members` is Collection, or Hash after count_expired().
template <typename Members>
Status visit_all(const Call& call, Members& collection, const Visit& visit);

// The count of HRANDFIELD and SRANDMEMBER. A negative one allows repeats.
Result<int64_t> sample_count_argument(std::string_view text);
// How many members visit_sample() visits.
template <typename Members>
uint64_t sample_size(const Members& collection, int64_t count);
// `visit` must not change the collection. Unless `needs_values`, it may be given empty values.
template <typename Members>
Status visit_sample(const Call& call, Members& collection, int64_t count, bool needs_values,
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

// Replies with one random member, or null.
template <typename Members>
Status reply_random_member(const Call& call, Members& collection);

// --- Handlers ---
// SREM.
Status remove_members(Call& call, KeyType type);
// SCARD and ZCARD.
Status count_members(Call& call, KeyType type);
// SISMEMBER.
Status test_member(Call& call, KeyType type);
// SRANDMEMBER and ZRANDMEMBER without a count.
Status pick_member(Call& call, KeyType type);
// HSCAN and SSCAN.
Status scan_page(Call& call, KeyType type);

// Visits the members of `set` until `visit` returns false, and prefetches their records in
// `others`.
using VisitWhile = std::function<Result<bool>(std::string_view name, std::string_view value)>;
Status visit_for_lookups(Collection& set, std::span<Collection* const> others,
                         const VisitWhile& visit);

}  // namespace ashlar::redis::member_walks
