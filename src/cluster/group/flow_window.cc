#include "cluster/group/flow_window.h"

#include <algorithm>

namespace ashlar::cluster {
namespace {

// A link may become slow at any moment, so the window is no larger than a fast one needs.
constexpr uint64_t kLocalWindowBytes = uint64_t{384} << 10;
constexpr uint64_t kRoundTripNsPerWindowByte = 20;
constexpr uint64_t kQueueingNs = 100'000'000;
constexpr uint64_t kMaximumRoundTripNs = 300'000'000;
constexpr uint64_t kRoundTripStepNs = 1'000'000;
constexpr uint64_t kPartsPerWindow = 4;

}  // namespace

FlowWindow::FlowWindow(uint64_t round_trip_ns)
    : round_trip_ns_(std::min(round_trip_ns, kMaximumRoundTripNs)) {}

bool FlowWindow::is_old(uint64_t time_ns, uint64_t now_ns) const {
  return time_ns + kQueueingNs + round_trip_ns_ < now_ns;
}

// [FLOW-1]
uint64_t FlowWindow::size(uint64_t now_ns) const {
  const auto recent = std::ranges::partition_point(
      deliveries_, [&](const auto& delivery) { return is_old(delivery.first, now_ns); });
  const uint64_t delivered = recent == deliveries_.end() ? 0 : delivered_bytes_ - recent->second;
  return std::min<uint64_t>(kMinimumBytes + delivered,
                            kLocalWindowBytes + round_trip_ns_ / kRoundTripNsPerWindowByte);
}

std::size_t FlowWindow::part_bytes(uint64_t now_ns) const {
  return std::clamp<uint64_t>(size(now_ns) / kPartsPerWindow, kMinimumPartBytes, kMaximumPartBytes);
}

bool FlowWindow::note_delivered(uint64_t total_bytes, uint64_t now_ns) {
  if (total_bytes <= delivered_bytes_ || total_bytes > sent_bytes_) return false;
  while (!deliveries_.empty() && is_old(deliveries_.front().first, now_ns)) deliveries_.pop_front();
  deliveries_.emplace_back(now_ns, std::exchange(delivered_bytes_, total_bytes));
  return true;
}

// One late acknowledgement must not open the window.
void FlowWindow::note_round_trip(uint64_t duration_ns) {
  round_trip_ns_ =
      std::min({duration_ns, 2 * round_trip_ns_ + kRoundTripStepNs, kMaximumRoundTripNs});
}

}  // namespace ashlar::cluster
