#include "remote/cluster_token.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "feed/token.h"
#include "resp/hash_slot.h"
#include "resp/numbers.h"

namespace ashlar::remote {
namespace {

// A shard's own position is the last part of its token.
FeedPoint point_of_shard(std::string_view token) {
  return FeedToken::parse(token.substr(token.find_last_of(".:") + 1)).value_or(FeedToken()).point;
}

}  // namespace

Result<ClusterToken> ClusterToken::parse(std::string_view text) {
  ClusterToken token;
  int64_t next_slot = redis::kHashSlots;
  for (std::size_t comma = text.rfind(','); comma != std::string_view::npos;
       comma = text.rfind(',')) {
    const std::string_view part = text.substr(comma + 1);
    const std::size_t colon = part.find(':');
    const int64_t slot = redis::parse_integer(part.substr(0, colon)).value_or(0);
    if (comma == 0 || slot <= 0 || slot >= next_slot || colon >= part.size() - 1)
      return Status::invalid_argument("that is not the token of a cluster's change feed");
    token.set(static_cast<int>(slot), std::string(part.substr(colon + 1)));
    next_slot = slot;
    text = text.substr(0, comma);
  }
  token.set(0, std::string(text));
  return token;
}

const std::string& ClusterToken::of_shard(int first_slot) const {
  return std::prev(by_first_slot_.upper_bound(first_slot))->second;
}

void ClusterToken::set(int first_slot, std::string token) {
  by_first_slot_[first_slot] = std::move(token);
}

std::string ClusterToken::text() const {
  std::string text;
  for (const auto& [slot, token] : by_first_slot_) {
    if (slot != 0) text.append(",").append(std::to_string(slot)).append(":");
    text.append(token);
  }
  return text;
}

bool ClusterToken::is_inside_commit(int first_slot) const {
  return point_of_shard(of_shard(first_slot)).is_inside();
}

bool ClusterToken::is_inside_commit() const {
  return std::ranges::any_of(
      by_first_slot_, [](const auto& shard) { return point_of_shard(shard.second).is_inside(); });
}

uint64_t sequence_in(std::string_view token) {
  uint64_t sum = 0;
  for (std::size_t comma = 0; comma != std::string_view::npos; token.remove_prefix(comma + 1)) {
    comma = token.find(',');
    sum += point_of_shard(token.substr(0, comma)).sequence;
  }
  return sum;
}

}  // namespace ashlar::remote
