// Limits the bytes that are under way on a link to what it delivers in a short time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace ashlar::cluster {

// [FLOW-1] No more is under way than the link has delivered in the last 100 ms and a round trip,
//          plus two small parts. Heartbeats, votes and reports bypass the window, so they wait no
//          longer than that, however much the network buffers.
//
// Threads: one at a time.
class FlowWindow {
 public:
  static constexpr std::size_t kMinimumPartBytes = std::size_t{8} << 10;
  static constexpr std::size_t kMaximumPartBytes = std::size_t{32} << 10;
  // So much may always be under way.
  static constexpr std::size_t kMinimumBytes = 2 * kMinimumPartBytes;

  explicit FlowWindow(uint64_t round_trip_ns = 0);

  // Both count from the start.
  uint64_t sent_bytes() const { return sent_bytes_; }
  uint64_t delivered_bytes() const { return delivered_bytes_; }
  uint64_t bytes_under_way() const { return sent_bytes_ - delivered_bytes_; }
  bool has_room(uint64_t now_ns) const { return bytes_under_way() < size(now_ns); }
  // How much to send for one acknowledgement.
  std::size_t part_bytes(uint64_t now_ns) const;

  void note_sent(uint64_t bytes) { sent_bytes_ += bytes; }
  // The peer has received `total_bytes` since the start. False if that is old or impossible.
  bool note_delivered(uint64_t total_bytes, uint64_t now_ns);
  // The link is down, so nothing is under way.
  void note_loss() { delivered_bytes_ = sent_bytes_; }
  // Of an otherwise idle link.
  void note_round_trip(uint64_t duration_ns);

 private:
  bool is_old(uint64_t time_ns, uint64_t now_ns) const;
  uint64_t size(uint64_t now_ns) const;

  uint64_t sent_bytes_ = 0;
  uint64_t delivered_bytes_ = 0;
  // The recent acknowledgements: when each came, and delivered_bytes_ before it.
  std::deque<std::pair<uint64_t, uint64_t>> deliveries_;
  uint64_t round_trip_ns_;
};

}  // namespace ashlar::cluster
