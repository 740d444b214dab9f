#include "server/run/write_fence.h"

#include <algorithm>
#include <utility>

#include "base/key_prefix.h"

namespace ashlar::redis {

WriteFence::WriteFence(const Client& client) {
  add_keys(client.database, *client.request().command, client.arguments_of(client.request()));
  if (!client.is_in_multi()) return;
  for (const QueuedCommand& queued : *client.queue) {
    const std::vector<std::string_view> arguments(queued.arguments.begin(), queued.arguments.end());
    add_keys(client.database, *queued.command, arguments);
  }
}

bool WriteFence::covers_any(std::span<const WriteSet::Write> writes) const {
  return std::ranges::any_of(
      writes, [this](const auto& write) { return ranges_.around(write.key).has_value(); });
}

bool WriteFence::overlaps(const WriteFence& other) const {
  const auto begins_within = [](const KeyRanges& inner, const KeyRanges& outer) {
    return std::ranges::any_of(
        inner, [&](const auto& range) { return outer.around(range.first).has_value(); });
  };
  return begins_within(ranges_, other.ranges_) || begins_within(other.ranges_, ranges_);
}

void WriteFence::add_keys(int database, const Command& command, Arguments arguments) {
  if (const KeySpec::FindPrefix find_prefix = command.keys[0].find_prefix) {
    if (const std::optional<std::string> prefix = find_prefix(arguments))
      add_range(database, *prefix, end_of_prefix(*prefix));
  }
  for (const std::size_t position : command.key_positions(arguments))
    add_range(database, arguments[position], std::string(arguments[position]) + '\0');
}

void WriteFence::add_range(int database, std::string_view from, std::string_view to) {
  constexpr std::size_t kMaximumFencedRanges = 16384;
  if (bounds_.size() >= kMaximumFencedRanges) return;
  for (StoredRange& range : stored_ranges_of(database, from, to)) {
    const StoredRange& kept = bounds_.emplace_back(std::move(range));
    ranges_.add(kept.from, kept.to);
  }
}

// With a time to wake, a client that has hung up keeps waiting.
void park_behind(Client& client, std::shared_ptr<const WriteFence> fence) {
  constexpr uint64_t kFencePollNs = 1'000'000'000;
  client.suspension.is_over = [fence = std::move(fence)] { return fence->is_lifted(); };
  client.suspension.wake_ns = steady_ns() + kFencePollNs;
  client.destination = Place::kParked;
}

}  // namespace ashlar::redis
