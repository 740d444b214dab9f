// Long keys and many range deletions under the smallest memory budget.
// ASHLAR_SHRINK divides the size of the three largest cases.
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <optional>
#include <string>

#include "ashlar/database.h"
#include "base/base_test_support.h"
#include "support/temporary_folder.h"

namespace ashlar {
namespace {

int shrunk(int count) {
  return count / static_cast<int>(environment_number("ASHLAR_SHRINK", 1));
}

class MetadataMemory : public testing::Test {
 protected:
  static constexpr std::size_t kBudget = Options::kMinimumMemoryBudget;

  void SetUp() override {
    malloc_trim(0);
    std::ofstream("/proc/self/clear_refs") << "5";  // resets VmHWM
    resident_at_start_ = status_bytes("VmHWM:");
    reopen();
  }
  void reopen(std::size_t budget = kBudget) {
    database_.reset();
    Options options;
    options.memory_budget = budget;
    options.durability = Durability::kProcess;
    database_ = Database::open(folder_ / "db", options).value();
  }
  void expect_peak_within_twice_the_budget() const {
    // A sanitizer replaces the allocator, and its own memory would be measured.
    if (mallinfo2().arena == 0) return;
    constexpr std::size_t kSmallProgramBytes = std::size_t{4} << 20;
    EXPECT_LE(status_bytes("VmHWM:") - resident_at_start_, 2 * kBudget - kSmallProgramBytes);
  }
  void expect_sound() const {
    const Result<VerifyReport> report = database_->verify();
    ASSERT_TRUE(report.ok()) << report.status().to_string();
    EXPECT_TRUE(report->problems.empty()) << report->problems.front();
  }

  // The keys sort as their numbers do.
  static std::string key(int64_t number, std::size_t bytes = 10, bool shared_prefix = false) {
    const std::string digits = std::to_string(1'000'000'000 + number);
    const std::string padding(bytes - digits.size(), 'x');
    return shared_prefix ? padding + digits : digits + padding;
  }
  static int64_t shuffled(int64_t i, int64_t count) { return i * 1'000'003 % count; }

  void check_long_keys(int count, std::size_t bytes, bool shared_prefix, bool ascending) {
    for (int i = 0; i < count; ++i) {
      const int64_t number = ascending ? i : shuffled(i, count);
      ASSERT_TRUE(database_->set(key(number, bytes, shared_prefix), std::to_string(number)).ok());
    }
    ASSERT_TRUE(database_->compact().ok());
    reopen();
    int seen = 0;
    for (auto&& [found, value] : database_->range("", "")) {
      ASSERT_TRUE(found == key(seen, bytes, shared_prefix)) << seen;
      ASSERT_EQ(value, std::to_string(seen++));
    }
    EXPECT_EQ(seen, count);
    for (int i = 0; i < count; i += 29) {
      ASSERT_EQ(database_->get(key(i, bytes, shared_prefix)).value_or(""), std::to_string(i));
    }
    expect_sound();
    expect_peak_within_twice_the_budget();
  }

  // Range i is [4i, 4i + 2). Of every 16th, one key inside it and the one at its end are set.
  void fill_for_ranges(int count, std::size_t bytes) {
    for (int i = 0; i < count; i += 16) {
      ASSERT_TRUE(database_->set(key(4 * i + 1, bytes), "deleted").ok());
      ASSERT_TRUE(database_->set(key(4 * i + 2, bytes), "kept").ok());
    }
  }
  Status delete_range(int64_t i, std::size_t bytes) {
    return database_->del_range(key(4 * i, bytes), key(4 * i + 2, bytes));
  }
  void expect_only_kept(int count) const {
    int seen = 0;
    for (auto&& [found, value] : database_->range("", "")) {
      ASSERT_EQ(value, "kept") << seen;
      ++seen;
    }
    EXPECT_EQ(seen, (count + 15) / 16);
  }

  TemporaryFolder folder_;
  std::unique_ptr<Database> database_;

 private:
  static std::size_t status_bytes(std::string_view field) {
    std::ifstream status("/proc/self/status");
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with(field)) return std::stoul(line.substr(field.size())) << 10;
    }
    ADD_FAILURE() << "no " << field;
    return 0;
  }

  std::size_t resident_at_start_ = 0;
};

TEST_F(MetadataMemory, LongKeysInRandomOrder) {
  check_long_keys(shrunk(3000), 60'000, false, false);
}

TEST_F(MetadataMemory, LongestKeysWithASharedPrefixInAscendingOrder) {
  check_long_keys(shrunk(2000), 65'536, true, true);
}

TEST_F(MetadataMemory, ManyRangeDeletions) {
  const int count = shrunk(320'000);
  fill_for_ranges(count, 10);
  for (int i = 0; i < count; ++i) ASSERT_TRUE(delete_range(shuffled(i, count), 10).ok()) << i;
  expect_only_kept(count);
  reopen();
  expect_only_kept(count);
  expect_sound();
  expect_peak_within_twice_the_budget();
}

TEST_F(MetadataMemory, NestedRangeDeletions) {
  constexpr int kCount = 20'000;
  ASSERT_TRUE(database_->set(key(int64_t{2} * kCount), "outside").ok());
  ASSERT_TRUE(database_->set(key(kCount), "inside").ok());
  for (int i = 0; i < kCount; ++i) {
    ASSERT_TRUE(database_->del_range(key(i), key(2 * kCount - i)).ok()) << i;
  }
  EXPECT_EQ(database_->count().value(), 1u);
  expect_peak_within_twice_the_budget();
}

TEST_F(MetadataMemory, RangeDeletionsWithLongBounds) {
  constexpr int kCount = 600;
  fill_for_ranges(kCount, 60'000);
  for (int i = 0; i < kCount; ++i) ASSERT_TRUE(delete_range(shuffled(i, kCount), 60'000).ok()) << i;
  expect_only_kept(kCount);
  expect_sound();
  expect_peak_within_twice_the_budget();
}

TEST_F(MetadataMemory, RangeDeletionsThatASnapshotNeedsAreRefusedBeyondTheLimit) {
  constexpr int kCount = 4000;
  constexpr std::size_t kBytes = 2000;
  fill_for_ranges(kCount, kBytes);
  const uint64_t keys = database_->count().value();
  std::optional<Snapshot> snapshot = database_->snapshot();
  int done = 0;
  Status status;
  while (done < kCount && (status = delete_range(done, kBytes)).ok()) ++done;
  ASSERT_TRUE(status.is(StatusCode::kTooLarge)) << status.to_string();
  EXPECT_NE(status.message().find("snapshot"), std::string::npos) << status.to_string();
  EXPECT_GT(static_cast<std::size_t>(done) * 2 * kBytes, kBudget / 5);

  // Nothing is deleted by a refused call, in a transaction either, and other writes go on.
  Transaction transaction = database_->begin();
  ASSERT_TRUE(transaction.del_range(key(0), "").ok());
  EXPECT_TRUE(transaction.commit().is(StatusCode::kTooLarge));
  EXPECT_TRUE(database_->set("other", "value").ok());
  EXPECT_TRUE(database_->del("other").ok());
  EXPECT_EQ(database_->count().value(), keys - static_cast<uint64_t>(done + 15) / 16);
  EXPECT_EQ(database_->count({}, {.snapshot = &*snapshot}).value(), keys);

  snapshot.reset();
  for (; done < kCount; ++done) ASSERT_TRUE(delete_range(done, kBytes).ok()) << done;
  expect_only_kept(kCount);
  expect_peak_within_twice_the_budget();
}

TEST_F(MetadataMemory, MoreRangeTombstonesThanTheLimitAreOpenedCountedAndDropped) {
  constexpr int kCount = 6000;
  constexpr std::size_t kBytes = 2000;
  reopen(16 * kBudget);
  fill_for_ranges(kCount, kBytes);
  {
    const Snapshot snapshot = database_->snapshot();
    for (int i = 0; i < kCount - 1; ++i) ASSERT_TRUE(delete_range(i, kBytes).ok()) << i;
    ASSERT_TRUE(database_->compact().ok());
  }
  database_.reset();
  Options options;
  options.memory_budget = kBudget;
  options.read_only = true;
  database_ = Database::open(folder_ / "db", options).value();
  EXPECT_GT(database_->statistics().memory_used, 2 * kBytes * (kCount - 1));
  expect_only_kept(kCount);

  reopen();
  ASSERT_TRUE(delete_range(kCount - 1, kBytes).ok());
  ASSERT_TRUE(database_->wait_for_background().ok());
  EXPECT_LE(database_->statistics().memory_used, kBudget);
  expect_only_kept(kCount);
}

}  // namespace
}  // namespace ashlar
