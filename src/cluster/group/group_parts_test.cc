// The parts of the group layer that need no database. The simulation tests them together.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "cluster/group/disk_health.h"
#include "cluster/group/node_context.h"
#include "cluster/group/peer_flow.h"
#include "cluster/group/sync_gate.h"

namespace ashlar::cluster {
namespace {

constexpr uint64_t kOneMsInNs = 1'000'000;

bool is_held(SyncGate& gate, raft::MessageType type) {
  raft::OutgoingMessage outgoing{{.type = type}};
  return gate.hold(&outgoing);
}

// [RAFT-6]
TEST(SyncGate, OnlyAVoteHoldsBackHeartbeats) {
  SyncGate gate(5);
  gate.note_staged(1, 6, false);
  EXPECT_FALSE(is_held(gate, raft::MessageType::kHeartbeatResponse));
  EXPECT_TRUE(is_held(gate, raft::MessageType::kAppendResponse));
  gate.note_staged(2, 6, true);
  EXPECT_TRUE(is_held(gate, raft::MessageType::kHeartbeatResponse));
  EXPECT_TRUE(is_held(gate, raft::MessageType::kVoteResponse));
  EXPECT_EQ(gate.release(1).size(), 1U);
  EXPECT_EQ(gate.release(2).size(), 2U);
  EXPECT_FALSE(is_held(gate, raft::MessageType::kAppendResponse));
}

// [RAFT-7]
TEST(SyncGate, ACommitWaitsForTheEntryThatReplacedAWrittenOne) {
  SyncGate gate(5);
  gate.note_commit(3);
  gate.note_staged(1, 7, false);
  gate.note_overwrite(5);
  gate.note_staged(2, 5, true);
  gate.note_commit(5);
  gate.release(1);
  EXPECT_EQ(gate.commit(), 3U);
  EXPECT_EQ(gate.durable_index(), 4U);
  gate.release(2);
  EXPECT_EQ(gate.commit(), 5U);
}

TEST(DiskHealth, IsSlowOnlyIfAllSmallWritesAre) {
  DiskHealth health;
  uint64_t now_ns = 0;
  const auto is_slow_after = [&](int writes, uint64_t each_ms, uint64_t bytes) {
    for (int i = 0; i < writes; ++i) {
      health.begin_write(now_ns, bytes);
      health.end_write(now_ns += each_ms * kOneMsInNs);
    }
    return health.is_slow();
  };
  EXPECT_FALSE(is_slow_after(1, 20'000, 100));
  EXPECT_FALSE(is_slow_after(50, 1000, 50 << 20));
  EXPECT_FALSE(is_slow_after(10, 300, 100));
  EXPECT_TRUE(is_slow_after(10, 300, 100));
  EXPECT_TRUE(is_slow_after(100, 10, 100));
  EXPECT_FALSE(is_slow_after(500, 10, 100));
}

TEST(DiskHealth, TellsAHangFromAPauseOfTheProcess) {
  DiskHealth health;
  health.begin_write(0, 100);
  uint64_t now_ns = 60'000 * kOneMsInNs;
  health.tick(now_ns);
  EXPECT_FALSE(health.hangs());
  for (int late_ticks = 0; late_ticks < 7; ++late_ticks) health.tick(now_ns += 3 * kTickNs);
  EXPECT_TRUE(health.hangs());
  health.end_write(now_ns);
  EXPECT_FALSE(health.hangs());
}

TEST(MemoryShares, TheReplicasOfANodeShareAllOfIt) {
  const MemoryShares shares(std::size_t{4} << 30);
  const std::array<SlotRange, 3> held{{{}, {0, 255}, {1024, 1535}}};
  const auto total = [&](const SlotRange& slots) {
    return static_cast<double>(shares.of_shard(slots) + shares.extra_for(slots, held));
  };
  const auto all = static_cast<double>(shares.all_shards_bytes);
  EXPECT_NEAR(total(held[1]), all / 3, 1000);
  EXPECT_NEAR(total(held[2]), 2 * all / 3, 1000);
  EXPECT_EQ(shares.extra_for(held[0], held), 0U);
}

// A link with an endless buffer, and the peer behind it.
class BufferedLink final : public GroupDriver {
 public:
  BufferedLink(uint64_t ns_per_byte, uint64_t round_trip_ms)
      : ns_per_byte_(ns_per_byte), round_trip_ns_(round_trip_ms * kOneMsInNs) {}

  void run_for(uint64_t milliseconds) {
    for (; milliseconds > 0; --milliseconds, now_ns_ += kOneMsInNs) {
      for (; !packets_.empty() && packets_.front().due_ns <= now_ns_; packets_.pop_front()) {
        if (packets_.front().type == replication::Type::kMark) {
          flow.take_echo(packets_.front().payload);
        } else if (const auto parcel = assembler_.add(packets_.front().payload)) {
          arrived.emplace_back(parcel->body.data);
        }
      }
      if (now_ns_ % kTickNs == 0) flow.tick();
      flow.pump();
    }
  }

  PeerFlow flow{this, 2, 0};
  std::vector<std::string> arrived;
  uint64_t longest_queue_ns = 0;
  bool is_cut = false;

 private:
  struct Sent {
    uint64_t due_ns;
    replication::Type type;
    std::string payload;
  };

  bool send(NodeId /*to*/, replication::Type type,
            std::initializer_list<std::string_view> parts) override {
    std::string payload;
    for (const std::string_view part : parts) payload.append(part);
    idle_ns_ = std::max(idle_ns_, now_ns_) + payload.size() * ns_per_byte_;
    longest_queue_ns = std::max(longest_queue_ns, idle_ns_ - now_ns_);
    if (!is_cut) packets_.push_back({idle_ns_ + round_trip_ns_, type, std::move(payload)});
    return true;
  }
  uint64_t now_ns() override { return now_ns_; }
  void run(Job /*job*/) override {}
  bool post(std::function<void()> /*event*/) override { return false; }
  void send_snapshot(std::shared_ptr<Replica> /*replica*/, const Envelope& /*envelope*/) override {}
  void deliver_publication(std::string_view /*payload*/) override {}

  const uint64_t ns_per_byte_;
  const uint64_t round_trip_ns_;
  uint64_t now_ns_ = kTickNs;
  uint64_t idle_ns_ = 0;
  std::deque<Sent> packets_;
  ParcelAssembler assembler_;
};

std::string numbered_bytes(std::size_t size) {
  std::string bytes;
  while (bytes.size() < size) bytes += std::to_string(bytes.size());
  return bytes;
}

// [FLOW-1]
TEST(PeerFlow, FillsASlowLinkButNotItsBuffer) {
  const std::string value = numbered_bytes(3'000'000);
  BufferedLink link(1000, 1);
  link.flow.publish({.data = value});
  link.run_for(3100);
  EXPECT_TRUE(link.arrived == std::vector{value});
  EXPECT_LT(link.longest_queue_ns, 250 * kOneMsInNs);
}

TEST(PeerFlow, SendsSmallerPartsOnAVerySlowLink) {
  const std::string value = numbered_bytes(300'000);
  BufferedLink link(16'000, 1);
  link.flow.publish({.data = value});
  link.run_for(5000);
  EXPECT_TRUE(link.arrived == std::vector{value});
  EXPECT_LT(link.longest_queue_ns, 450 * kOneMsInNs);
}

TEST(PeerFlow, OpensItsWindowOnALongLink) {
  const std::string value = numbered_bytes(3'000'000);
  BufferedLink link(10, 20);
  link.flow.publish({.data = value});
  link.run_for(250);
  EXPECT_TRUE(link.arrived == std::vector{value});
}

TEST(PeerFlow, DropsAParcelThatLostPartsAndGoesOn) {
  const std::string broken(1'000'000, 'x');
  const std::string whole = numbered_bytes(100'000);
  BufferedLink link(1000, 1);
  link.flow.publish({.data = broken});
  link.flow.publish({.data = whole});
  for (const bool is_cut : {false, true, true, false, false, false, false, false}) {
    link.is_cut = is_cut;
    link.run_for(200);
  }
  EXPECT_TRUE(link.arrived == std::vector{whole});
}

}  // namespace
}  // namespace ashlar::cluster
