#include "read/range_sources.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/epoch.h"
#include "memtable/memtable_test_support.h"

namespace ashlar {
namespace {

class SourcePoolTest : public testing::Test {
 protected:
  SourcePoolTest() {
    pool_.enable(true);
    show_new_view();
  }

  std::shared_ptr<const ReadView> make_view() {
    auto view = std::make_shared<ReadView>();
    view->active = memtable_.shared();
    auto version = std::make_shared<Version>();
    version->complete();
    view->version = std::move(version);
    return view;
  }
  void show(std::shared_ptr<const ReadView> view) {
    current_.store(view.get());
    view_ = std::move(view);
  }
  void show_new_view() { show(make_view()); }
  void set(const std::string& key, SequenceNumber sequence) {
    memtable_.add({key, sequence, "value", EntryKind::kSet, 0});
  }
  std::unique_ptr<RangeSources> take(SequenceNumber visible, bool reverse = false) {
    return pool_.take(*view_, visible, reverse);
  }
  static std::string keys_of(RangeSources* sources) {
    std::string keys;
    MergingIterator& entries = sources->entries();
    for (entries.seek_first(); entries.valid(); entries.next()) keys += entries.entry().key;
    return keys;
  }

  TestMemtable memtable_;
  std::atomic<const ReadView*> current_{nullptr};
  std::shared_ptr<const ReadView> view_;
  SourcePool pool_{current_};
};

TEST_F(SourcePoolTest, GivesAThreadWhatItLeft) {
  set("a", 1);
  auto sources = take(1);
  const RangeSources* const first = sources.get();
  pool_.put(std::move(sources));
  std::thread([&] { EXPECT_NE(take(1).get(), first); }).join();
  EXPECT_EQ(take(1).get(), first);
}

TEST_F(SourcePoolTest, TheyShowWhatIsThereByThen) {
  set("b", 1);
  auto sources = take(1);
  EXPECT_EQ(keys_of(sources.get()), "b");
  set("a", 2);
  set("c", 3);
  pool_.put(std::move(sources));
  sources = take(3);
  EXPECT_EQ(keys_of(sources.get()), "abc");
  pool_.put(std::move(sources));
  sources = take(2);
  EXPECT_EQ(keys_of(sources.get()), "ab");
}

TEST_F(SourcePoolTest, WhatWasLeftOfAnAscendingMemtableIsUsedWhileItIsOne) {
  set("b", 1);
  auto sources = take(1);
  const RangeSources* const first = sources.get();
  pool_.put(std::move(sources));
  set("c", 2);
  sources = take(2);
  EXPECT_EQ(sources.get(), first);
  EXPECT_EQ(keys_of(sources.get()), "bc");
  set("a", 3);
  EXPECT_FALSE(sources->renew(3));
  pool_.put(std::move(sources));
  EXPECT_EQ(keys_of(take(3).get()), "abc");
}

TEST_F(SourcePoolTest, WhatWasLeftOfAnEmptyMemtableIsNotUsedOnceItIsFilled) {
  auto sources = take(0);
  EXPECT_EQ(keys_of(sources.get()), "");
  pool_.put(std::move(sources));
  set("a", 1);
  EXPECT_EQ(keys_of(take(1).get()), "a");
}

TEST_F(SourcePoolTest, KeepsNothingOfAnotherView) {
  const std::weak_ptr<const ReadView> first = view_;
  pool_.put(take(0));
  auto in_use = take(0);
  pool_.put(take(0));
  show_new_view();
  EXPECT_FALSE(first.expired());
  pool_.free(view_.get());
  EXPECT_FALSE(first.expired());
  pool_.put(std::move(in_use));
  EXPECT_TRUE(first.expired());
}

TEST_F(SourcePoolTest, KeepsThoseOfTheCurrentView) {
  auto sources = take(0);
  const RangeSources* const first = sources.get();
  pool_.put(std::move(sources));
  pool_.free(view_.get());
  EXPECT_EQ(take(0).get(), first);
}

TEST_F(SourcePoolTest, KeepsOnlyForwardOnesMadeWhileItIsEnabled) {
  const std::weak_ptr<const ReadView> view = view_;
  pool_.put(take(0, true));
  pool_.enable(false);
  auto made_before = take(0);
  pool_.enable(true);
  pool_.put(std::move(made_before));
  view_.reset();
  EXPECT_TRUE(view.expired());
}

TEST_F(SourcePoolTest, ThreadsLeaveNothingBehindAChangeOfViews) {
  constexpr int kViews = 300;
  set("a", 1);
  std::atomic<bool> ended{false};
  RetireList retired;
  const auto read = [&] {
    while (!ended.load()) {
      std::unique_ptr<RangeSources> sources;
      {
        const EpochGuard guard;
        sources = pool_.take(*current_.load(std::memory_order_acquire), 1, false);
      }
      ASSERT_EQ(keys_of(sources.get()), "a");
      pool_.put(std::move(sources));
    }
  };
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; ++i) threads.emplace_back(read);
  std::vector<std::weak_ptr<const ReadView>> views;
  for (int i = 0; i < kViews; ++i) {
    views.emplace_back(view_);
    auto old = view_;
    retired.reserve();
    show_new_view();
    retired.retire([old = std::move(old)]() mutable { old.reset(); });
    pool_.free(view_.get());
    retired.collect();
  }
  ended.store(true);
  for (std::thread& thread : threads) thread.join();
  retired.collect();
  for (const auto& view : views) EXPECT_TRUE(view.expired());
}

// Without sleeping, unless the processor is somebody else's.
void wait_for(const std::atomic<int>& number, int wanted) {
  for (int spins = 0; number.load() < wanted; ++spins) {
    if (spins > 10'000) std::this_thread::yield();
  }
}

// One may have taken out, to look at it, what the other would have freed.
TEST_F(SourcePoolTest, TwoWhoFreeAtTheSameTimeLeaveNothing) {
  constexpr int kRounds = 10'000;
  std::atomic<int> begun{0};
  std::atomic<int> ended{0};
  std::thread other([&] {
    for (int round = 1; round <= kRounds; ++round) {
      wait_for(begun, round);
      pool_.free(current_.load());
      ended.store(round);
    }
  });
  int left = 0;
  for (int round = 1; round <= kRounds; ++round) {
    pool_.put(take(0));
    const std::weak_ptr<const ReadView> old = view_;
    auto next = make_view();
    begun.store(round);
    // Until the other is in the middle.
    for (int wait = 0; wait < round % 500; ++wait) ended.load();
    show(std::move(next));
    pool_.free(view_.get());
    wait_for(ended, round);
    left += old.expired() ? 0 : 1;
  }
  other.join();
  EXPECT_EQ(left, 0);
}

}  // namespace
}  // namespace ashlar
