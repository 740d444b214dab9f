#include "table/maplet_seek.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "table/settled_reader.h"
#include "table/table_test_support.h"

namespace ashlar {
namespace {

class MapletSeekTest : public testing::Test, public TableTestBase {
 protected:
  static std::string key(int number) { return "key" + std::to_string(1'000'000 + number); }

  // Of the even numbers below `end`; each entry's value begins with its key.
  void build_table(int end, std::size_t padding = 0) {
    std::vector<TestEntry> entries;
    for (int i = 0; i < end; i += 2) {
      entries.push_back({key(i), 0, key(i).append(i % 90 + padding, 'v')});
    }
    table_ = open(build(entries));
    ASSERT_TRUE(table_->make_resident().ok());
  }
  // Empty if the record was not found.
  std::string_view value_at(std::string_view from) {
    seek_.begin(*table_, table_->image().data(), from);
    if (seek_.find_record() == nullptr) return {};
    const auto place = seek_.confirm(from);
    return place ? place->leaf.record(place->slot).value : std::string_view();
  }
  // How many of a thousand ranges make a seek.
  int seeks_where_absent(unsigned percent) {
    std::mt19937 random(percent);
    int seeks = 0;
    for (int i = 0; i < 1000; ++i) {
      if (!seek_.is_worth_trying()) continue;
      ++seeks;
      value_at(key(2 * i + (random() % 100 < percent ? 1 : 0)));
    }
    return seeks;
  }
  // An absent key, with this beginning, for which the maplet names a record.
  std::string mistaken_key(const std::string& beginning) const {
    for (int i = 0;; ++i) {
      std::string absent = beginning + std::to_string(1'000'000 + i);
      if (table_->likely_offset(hash_key(absent)) != 0) return absent;
    }
  }

  std::shared_ptr<Table> table_;
  MapletSeek seek_;
};

TEST_F(MapletSeekTest, FindsMostKeysThatAreThere) {
  build_table(10'000);
  int found = 0;
  for (int i = 0; i < 10'000; i += 2) {
    const std::string_view value = value_at(key(i));
    found += value.empty() ? 0 : 1;
    ASSERT_TRUE(value.empty() || value.starts_with(key(i))) << i;
  }
  EXPECT_GT(found, 4500);
}

TEST_F(MapletSeekTest, TakesNoOtherKeyWithTheSameFingerprint) {
  build_table(2);  // all of its only key is the leaf's prefix
  EXPECT_EQ(value_at(key(0)), key(0));
  for (const std::string& absent : {mistaken_key(key(0)), mistaken_key("ke?"), mistaken_key("")}) {
    EXPECT_EQ(value_at(absent), "") << absent;
  }
}

TEST_F(MapletSeekTest, LeavesWideLeavesToOthers) {
  build_table(2, 2 * kPageBytes);
  ASSERT_NE(table_->likely_offset(hash_key(key(0))), 0u);
  EXPECT_EQ(value_at(key(0)), "");
}

TEST_F(MapletSeekTest, FindsNothingWhereAForgedMapletLeadsAstray) {
  constexpr std::size_t kPositions = 2 * kSlotsPerBucket;  // in a bucket, behind the fingerprints
  constexpr uint32_t kLastPosition = 0xffffff;
  build_table(6);
  const std::size_t right = table_->likely_offset(hash_key(key(0)));
  char* const bucket = const_cast<char*>(table_->image().data()) +
                       std::size_t{table_->pages().header().maplet_page} * kPageBytes;
  for (uint32_t position = 0; position < table_->image_bytes() / kPositionUnit; ++position) {
    store(bucket + kPositions, position);
    ASSERT_EQ(value_at(key(0)), position * kPositionUnit == right ? key(0) : "") << position;
  }
  store(bucket + kPositions, kLastPosition);
  EXPECT_EQ(value_at(key(0)), "");
}

TEST_F(MapletSeekTest, StandsAsideWhileKeysAreAbsentButNotForSomeOfThem) {
  build_table(10'000);
  EXPECT_EQ(seeks_where_absent(30), 1000);
  const int of_absent = seeks_where_absent(100);
  EXPECT_GT(of_absent, 0);
  EXPECT_LT(of_absent, 50);
  EXPECT_GT(seeks_where_absent(0), 900);
}

TEST_F(MapletSeekTest, AReaderGoesOnByFencesWhereverItFails) {
  build_table(2000);
  SettledReader reader;
  const auto first_from = [&](const std::string& from) {
    EXPECT_TRUE(reader.open(*table_, 10));
    for (int step = 0; step <= TableCursor::kLastSeekStep; ++step) {
      EXPECT_TRUE(reader.seek_step(step, from));
    }
    Entry entry;
    return reader.look(&entry) ? std::string(entry.key) : "";
  };
  EXPECT_EQ(first_from(mistaken_key(key(500))), key(502));
  for (int i = 0; i < 1998; ++i) ASSERT_EQ(first_from(key(i)), key(i + i % 2));
  for (int i = 1; i < 1998; i += 2) ASSERT_EQ(first_from(key(i)), key(i + 1));
  EXPECT_EQ(first_from(key(1999)), "");
}

}  // namespace
}  // namespace ashlar
