// That searches find what they should is tested with the table, among keys of many shapes; here,
// that they need not look into leaves for it.
#include "table/format/leaf_groups.h"

#include <gtest/gtest.h>

#include "base/coding.h"
#include "table/format/fences.h"
#include "table/storage/table_file.h"
#include "table/table_test_support.h"

namespace ashlar {
namespace {

class LeafGroupsTest : public testing::Test, protected TableTestBase {
 protected:
  std::unique_ptr<const LeafGroups> find(const std::vector<TestEntry>& entries) {
    build(entries, {}, Compression::kNone, true);
    file = TableFile::open(env, path, &budget).value();
    return LeafGroups::find(file->header(), image.data(), &budget);
  }
  // The first page with the key's fence, counted here one by one.
  uint32_t first_page_like(std::string_view key) const {
    const TableHeader& header = file->header();
    const uint64_t wanted = order_prefix64(key.substr(header.prefix.size()));
    const char* const fences = image.data() + std::size_t{header.fence_page} * kPageBytes;
    uint32_t number = 0;
    while (fence_at(fences, number) < wanted) ++number;
    return number + 1;
  }

  std::unique_ptr<TableFile> file;
};

std::string digits(std::size_t number) {
  const std::string text = std::to_string(number);
  return std::string(8 - text.size(), '0') + text;
}

TEST_F(LeafGroupsTest, LeaveOneLeafAtMostToLookInto) {
  std::vector<TestEntry> entries;
  for (const std::string kind :
       {"customers/europe/", "orders/europe/berlin/", "orders/europe/rome/"}) {
    for (std::size_t i = 0; i < 3000; ++i) entries.push_back({kind + digits(i), 1, "value"});
  }
  put_in_order(&entries);
  const auto groups = find(entries);
  ASSERT_NE(groups, nullptr);
  for (const TestEntry& entry : entries) {
    uint32_t from = 0;
    uint32_t to = 0;
    ASSERT_TRUE(groups->narrow(entry.key, first_page_like(entry.key), &from, &to)) << entry.key;
    ASSERT_LE(to - from, 1u) << entry.key;
  }
}

TEST_F(LeafGroupsTest, AreNotMadeWhereFencesDiffer) {
  std::vector<TestEntry> entries;
  for (std::size_t i = 0; i < 3000; ++i) entries.push_back({"customers/" + digits(i), 1, "value"});
  EXPECT_EQ(find(entries), nullptr);
}

TEST_F(LeafGroupsTest, MemoryIsCountedAndReturned) {
  std::vector<TestEntry> entries;
  for (std::size_t i = 0; i < 3000; ++i) {
    entries.push_back({(i % 2 == 0 ? "a/long/path/" : "b/long/path/") + digits(i), 1, "value"});
  }
  put_in_order(&entries);
  auto groups = find(entries);
  ASSERT_NE(groups, nullptr);
  const std::size_t with = budget.used();
  groups.reset();
  EXPECT_LT(budget.used(), with);
}

}  // namespace
}  // namespace ashlar
