#include "cluster/gateway/admission.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>

namespace ashlar::cluster::admission_test {

using Queue = AdmissionQueue;
using Batches = std::vector<Queue::Batch>;

Queue::Demand script(std::vector<LockId> slots) {
  return {std::move(slots), true};
}
Queue::Demand write(std::vector<LockId> slots, std::size_t bytes = 0) {
  return {std::move(slots), true, Queue::kMaximumBatchUnits, bytes};
}
Queue::Demand read(std::vector<LockId> slots) {
  return {std::move(slots), false, Queue::kMaximumBatchUnits};
}
std::vector<LockId> slots_from(LockId first, std::size_t count) {
  std::vector<LockId> slots(count);
  std::iota(slots.begin(), slots.end(), first);
  return slots;
}

class Admission : public testing::Test {
 protected:
  // Whether the unit begins at once.
  bool arrive(Queue::Demand demand) {
    demand.arrival_ns = now_ns_;
    queue_.add(++last_, std::move(demand));
    return queue_.admit(now_ns_) == Batches{{last_}};
  }
  Batches finish(Queue::Ticket first) {
    queue_.finish(first);
    return queue_.admit(now_ns_);
  }

  Queue queue_;
  Queue::Ticket last_ = 0;
  uint64_t now_ns_ = 1;
};

TEST_F(Admission, ReadsShareASlotButDoNotPassAWaitingWrite) {
  EXPECT_TRUE(arrive(read({1})));
  EXPECT_TRUE(arrive(read({1})));
  EXPECT_FALSE(arrive(script({1})));
  EXPECT_FALSE(arrive(read({1})));
  EXPECT_TRUE(arrive(write({2})));
  queue_.remove(3);
  EXPECT_EQ(queue_.admit(now_ns_), Batches{{4}});
}

TEST_F(Admission, TheUnitsOfAHotSlotShareBatchesInTheirOrder) {
  for (const auto& each : {write({1, 2}), write({1, 3}), read({1}), script({1}), write({1})})
    arrive(each);
  EXPECT_EQ(finish(1), (Batches{{2, 3}}));
  EXPECT_EQ(finish(2), Batches{{4}});
  EXPECT_EQ(finish(4), Batches{{5}});
}

TEST_F(Admission, ABatchIsLimitedInUnitsBytesAndSlots) {
  for (const auto& [demand, units] : {std::pair{write({1}), Queue::kMaximumBatchUnits},
                                      {write({1}, Queue::kMaximumBatchBytes / 3), 3},
                                      {write(slots_from(0, Queue::kMaximumBatchSlots / 2)), 2}}) {
    queue_ = {};
    last_ = 0;
    while (last_ < 200) arrive(demand);
    EXPECT_EQ(finish(1).at(0).size(), units);
  }
}

TEST_F(Admission, AFreedPlaceTakesTheBacklog) {
  for (LockId slot = 0; slot < Queue::kMaximumBatches + 2; ++slot)
    EXPECT_EQ(arrive(write({slot})), slot < Queue::kMaximumBatches);
  EXPECT_EQ(finish(1), (Batches{{last_ - 1, last_}}));
}

TEST_F(Admission, OnlyWideWritesWaitForTheSlotBudget) {
  EXPECT_TRUE(arrive(write(slots_from(0, Queue::kWideSlotBudget))));
  EXPECT_FALSE(arrive(write(slots_from(1000, 10))));
  EXPECT_TRUE(arrive(read(slots_from(2000, 10))));
  EXPECT_TRUE(arrive(write(slots_from(3000, 2))));
  EXPECT_EQ(finish(1), Batches{{2}});
}

TEST_F(Admission, AStalledBatchDelaysOnlyItsOwnSlots) {
  EXPECT_TRUE(arrive(script(slots_from(0, Queue::kWideSlotBudget))));
  EXPECT_FALSE(arrive(write({1, 1000})));
  EXPECT_FALSE(arrive(write(slots_from(1000, 10))));
  now_ns_ += Queue::kStallNs;
  EXPECT_EQ(queue_.admit(now_ns_), Batches{{3}});
  EXPECT_EQ(finish(3), Batches{});
  EXPECT_EQ(finish(1), Batches{{2}});
}

TEST_F(Admission, OverlappingSlowReadsDoNotStarveAWrite) {
  EXPECT_TRUE(arrive(read({1})));
  EXPECT_FALSE(arrive(script({1})));
  now_ns_ += 2 * Queue::kStallNs;
  EXPECT_TRUE(arrive(read({1})));
  EXPECT_EQ(finish(1), Batches{});
  now_ns_ += Queue::kStallNs;
  EXPECT_FALSE(arrive(read({1})));
  EXPECT_EQ(finish(3), Batches{{2}});
}

TEST_F(Admission, AUnitThatComesAgainKeepsItsRank) {
  while (last_ < 3) arrive(script({1}));
  EXPECT_EQ(finish(1), Batches{{2}});
  queue_.add(1, script({1}));
  EXPECT_EQ(finish(2), Batches{{1}});
}

TEST_F(Admission, AReadThatComesAgainWaitsForItsOwnBatch) {
  EXPECT_TRUE(arrive(read({1})));
  queue_.add(1, read({1}));
  EXPECT_EQ(queue_.admit(now_ns_), Batches{});
  EXPECT_EQ(finish(1), Batches{{1}});
}

TEST_F(Admission, OnlyASmallBatchWaitsForItsClients) {
  EXPECT_EQ(Queue::finish_delay_ms(8, 16'000'000), 2U);
  EXPECT_EQ(Queue::finish_delay_ms(8, Queue::kStallNs), 5U);
  EXPECT_EQ(Queue::finish_delay_ms(1, Queue::kStallNs), 0U);
  EXPECT_EQ(Queue::finish_delay_ms(Queue::kMaximumBatchUnits, Queue::kStallNs), 0U);
}

bool conflict(const Queue::Demand& one, const Queue::Demand& other) {
  return (one.writes || other.writes) &&
         std::ranges::find_first_of(one.slots, other.slots) != one.slots.end();
}

// [ADMIT-1]
TEST_F(Admission, RandomUnitsAllRunAndConflictingOnesInOrder) {
  std::mt19937 random(1);
  std::map<Queue::Ticket, Queue::Demand> unfinished;
  Batches running;
  while (last_ < 2000 || !running.empty()) {
    if (last_ < 2000 && (running.empty() || random() % 2 == 0)) {
      const Queue::Demand demand{slots_from(random() % 100, 1 + random() % 8), random() % 3 != 0,
                                 1 + random() % 8};
      unfinished[++last_] = demand;
      queue_.add(last_, demand);
    } else {
      std::swap(running[random() % running.size()], running.back());
      queue_.finish(running.back().front());
      for (const Queue::Ticket ticket : running.back()) ASSERT_EQ(unfinished.erase(ticket), 1U);
      running.pop_back();
    }
    for (const Queue::Batch& batch : queue_.admit(now_ns_)) {
      const auto is_in_order = [&](Queue::Ticket ticket) {
        const auto own = unfinished.find(ticket);
        return batch.size() <= own->second.batch_units &&
               std::all_of(unfinished.begin(), own, [&](const auto& older) {
                 return std::ranges::count(batch, older.first) == 1 ||
                        !conflict(older.second, own->second);
               });
      };
      ASSERT_TRUE(std::ranges::all_of(batch, is_in_order));
      running.push_back(batch);
    }
  }
  EXPECT_TRUE(unfinished.empty());
}

TEST_F(Admission, TheUnitsOfABatchHaveAShardInCommon) {
  EXPECT_TRUE(arrive(script({1, 2, 3, 4})));
  LockId slot = 0;
  for (const std::vector<int>& shards : {std::vector{1, 2}, {2, 3}, {1, 3}, {2, 4}}) {
    Queue::Demand demand = write({++slot});
    demand.shards = shards;
    EXPECT_FALSE(arrive(demand));
  }
  EXPECT_EQ(finish(1), (Batches{{2, 3, 5}, {4}}));
}

TEST(Backlog, NeedsALongWaitAndOtherRequests) {
  EXPECT_FALSE(is_in_backlog(100'000'000, 1000));
  EXPECT_FALSE(is_in_backlog(10'000'000'000, 15));
  EXPECT_TRUE(is_in_backlog(1'000'000'000, 16));
}

}  // namespace ashlar::cluster::admission_test
