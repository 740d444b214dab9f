#include "feed/shard_token.h"

#include <algorithm>

namespace ashlar {
namespace {

// A part is written as a plain token. Its epoch holds the low bits of the cluster's id, the first
// slot and the last slot.
constexpr int kTokenSlotBits = 14;
constexpr uint64_t kTokenSlotMask = (uint64_t{1} << kTokenSlotBits) - 1;
constexpr char kPartSeparator = '.';

uint64_t epoch_of_slots(uint64_t cluster, int first_slot, int last_slot) {
  const uint64_t high = cluster << kTokenSlotBits | static_cast<uint64_t>(first_slot);
  return high << kTokenSlotBits | static_cast<uint64_t>(last_slot);
}

}  // namespace

ShardToken::ShardToken(uint64_t cluster, int first_slot, int last_slot, FeedPoint point)
    : cluster_(cluster), parts_{{first_slot, last_slot, point}} {}

std::optional<ShardToken> ShardToken::parse(std::string_view text, uint64_t cluster) {
  ShardToken token(cluster);
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(kPartSeparator, begin), text.size());
    const Result<FeedToken> plain = FeedToken::parse(text.substr(begin, end - begin));
    if (!plain.ok()) return std::nullopt;
    const auto first = static_cast<int>(plain->epoch >> kTokenSlotBits & kTokenSlotMask);
    const auto last = static_cast<int>(plain->epoch & kTokenSlotMask);
    const bool is_adjacent = token.parts_.empty() || token.parts_.back().first_slot == last + 1;
    if (plain->epoch != epoch_of_slots(cluster, first, last) || first > last || !is_adjacent)
      return std::nullopt;
    token.parts_.push_back({first, last, plain->point});
    begin = end + 1;
  }
  return token;
}

// [FEED-2] A shard keeps its first slot, so the slots below it belong to another feed.
std::optional<ShardToken> ShardToken::narrowed_to(int first_slot, int last_slot) const {
  const auto part = std::ranges::find_if(parts_, [&](const Part& each) {
    return each.first_slot <= first_slot && last_slot <= each.last_slot;
  });
  if (part == parts_.end()) return std::nullopt;
  ShardToken narrowed(cluster_);
  narrowed.parts_.assign(parts_.begin(), part);
  if (last_slot < part->last_slot)
    narrowed.parts_.push_back({last_slot + 1, part->last_slot, part->point});
  narrowed.parts_.push_back({first_slot, last_slot, part->point});
  return narrowed;
}

std::string ShardToken::text_of(const Part& part, FeedPoint point) const {
  return FeedToken{epoch_of_slots(cluster_, part.first_slot, part.last_slot), point}.text();
}

std::string ShardToken::text_at(FeedPoint point) const {
  std::string text;
  for (std::size_t i = 0; i + 1 < parts_.size(); ++i)
    text.append(text_of(parts_[i], parts_[i].point)).push_back(kPartSeparator);
  return text + text_of(parts_.back(), point);
}

}  // namespace ashlar
