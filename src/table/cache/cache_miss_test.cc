#include "table/cache/cache_miss.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <thread>

#include "env/posix/posix_env.h"
#include "table/table_test_support.h"
#include "table/values/value_file.h"

namespace ashlar {
namespace {

// Real files, on a system whose memory is full.
class CacheMissTest : public testing::Test {
 protected:
  static constexpr int kRecords = 2000;
  static constexpr int kFarApart = 100;

  void SetUp() override {
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    records_.set_capacity(std::size_t{64} << 20);
  }
  ~CacheMissTest() override {
    process_cache_admission().note_memory(0, 0);
    std::filesystem::remove_all(folder_);
  }

  std::string path() const { return folder_ + "/file"; }
  static std::string key_of(int i) { return "key" + std::to_string(10'000 + i); }
  static std::string value_of(int i) { return key_of(i) + std::string(500, 'v'); }

  // Where the system lets reads pass its cache at all; and nothing once that has the file.
  void expect_to_find_what_passed(const File& file, const std::function<void(int)>& read) {
    std::string all(file.size().value(), '\0');
    file.advise(0, all.size(), File::Advice::kNotNeeded);
    const bool can_pass = file.is_uncached(all.size() / 2, 1);
    process_cache_admission().note_memory(uint64_t{1} << 40, 0);
    const auto is_found_the_second_time = [&](int i) {
      const uint64_t hits = records_.statistics().hits;
      // A new thread does not look how full memory really is.
      for (int time = 0; time < 2; ++time) std::thread(read, i).join();
      return records_.statistics().hits > hits;
    };
    for (int i = kRecords / 4 * 3; i < kRecords; i += kFarApart) {
      EXPECT_EQ(is_found_the_second_time(i), can_pass) << i;
    }
    ASSERT_TRUE(file.read(0, all.data(), all.size()).ok());
    for (int i = 0; i < kRecords / 4; i += kFarApart) {
      EXPECT_FALSE(is_found_the_second_time(i)) << i;
    }
  }

  std::string folder_ = testing::TempDir() + "/ashlar_miss_XXXXXX";
  MemoryBudget budget_{std::size_t{1} << 30};
  ValueCache records_{&budget_};
};

TEST_F(CacheMissTest, AValueThatPassedTheSystemsCacheIsNotReadAgain) {
  const auto builder =
      ValueFileBuilder::create(*real_env(), path(), 1, false, &budget_, Compression::kNone).value();
  std::vector<ValuePointer> pointers;
  for (int i = 0; i < kRecords; ++i) {
    pointers.push_back(builder->add(key_of(i), value_of(i)).value());
  }
  const ValueFileSummary summary = builder->finish().value();
  const auto values =
      ValueFile::open(*real_env(), path(), summary, &budget_, {}, &records_).value();
  expect_to_find_what_passed(values->file(), [&](int i) {
    std::string value;
    EXPECT_TRUE(values->read(pointers[static_cast<std::size_t>(i)], key_of(i), &value).ok());
    EXPECT_EQ(value, value_of(i));
  });
}

TEST_F(CacheMissTest, NorIsAnEntryOfATable) {
  const auto builder =
      TableBuilder::create(
          *real_env(), path(),
          {.file_number = 1, .compression = Compression::kNone, .budget = &budget_})
          .value();
  std::vector<TestEntry> entries;
  for (int i = 0; i < kRecords; ++i) {
    entries.push_back({key_of(i), 1, value_of(i)});
    ASSERT_TRUE(builder->add(entries.back().view()).ok());
  }
  const TableSummary summary = builder->finish().value();
  PageCache pages(&budget_, TableTestBase::kCacheBytes);
  const auto table =
      Table::open(*real_env(), path(), summary, &pages, &budget_, {}, &records_).value();
  expect_to_find_what_passed(table->file(),
                             [&](int i) { expect_lookup(*table, entries, key_of(i), 1); });
}

}  // namespace
}  // namespace ashlar
