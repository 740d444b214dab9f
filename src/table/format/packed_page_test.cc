#include "table/format/packed_page.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

#include "base/value_pointer.h"
#include "table/format/leaf.h"
#include "table/format/leaf_writer.h"
#include "table/format/table_format.h"

namespace ashlar {
namespace {

constexpr uint64_t kFileNumber = 5;

// The entries' leaves, sealed.
std::vector<std::string> leaves_of(const std::vector<EntryView>& entries) {
  std::vector<std::string> pages;
  std::vector<LeafWriter::Placed> placed;
  LeafWriter writer;
  std::string written;
  const auto end_leaf = [&] {
    writer.write(&written, &placed);
    for (std::size_t at = 0; at < written.size(); at += kPageBytes) {
      pages.push_back(written.substr(at, kPageBytes));
      seal_page(pages.back().data(), kFileNumber, pages.size());
    }
  };
  for (const EntryView& entry : entries) {
    if (writer.try_add(entry, 0, false)) continue;
    end_leaf();
    EXPECT_TRUE(writer.try_add(entry, 0, false));
  }
  if (!writer.empty()) end_leaf();
  return pages;
}

// How long they are packed; each comes back as it was.
std::size_t packed_bytes(const std::vector<std::string>& pages) {
  std::string packed;
  for (const std::string& page : pages) pack_page(page.data(), &packed);
  std::string_view left = packed;
  for (const std::string& page : pages) {
    std::string again(kPageBytes, '#');
    EXPECT_TRUE(unpack_page(&left, again.data()));
    EXPECT_TRUE(again == page);
  }
  EXPECT_TRUE(left.empty());
  std::string again(kPageBytes, '#');
  EXPECT_FALSE(unpack_page(&left, again.data()));
  return packed.size();
}

TEST(PackedPage, ExampleOfTheFormat) {
  const auto pages = leaves_of({{.key = "key1", .sequence = 7, .value = "a"},
                                {.key = "key2", .kind = EntryKind::kDelete, .value = {}},
                                {.key = "key3", .value = "b"}});
  std::string packed;
  pack_page(pages.at(0).data(), &packed);
  const std::string expected = std::string("\1\3\0\3\0", 5) + "key" + "\x41\1\1\7" +
                               std::string("\2\1\0\1\1\1", 6) + "123ab";
  EXPECT_EQ(packed, expected + pages[0].substr(kPageContentBytes));
}

TEST(PackedPage, LeavesOfAllShapesComeBack) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 200; ++round) {
    const std::size_t most_value = std::size_t{1} << random() % 13;
    const bool one_length = random() % 2 == 0;
    std::vector<std::string> keys;
    for (int i = 0; i < 300; ++i) {
      keys.push_back("prefix" + std::to_string(1'000'000 + random() % 3'000'000));
      if (!one_length) keys.back().append(random() % 30, 'k');
    }
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    const std::string values(most_value, 'v');
    std::vector<EntryView> entries;
    for (const std::string& key : keys) {
      EntryView entry{.key = key, .value = std::string_view(values).substr(random() % most_value)};
      if (random() % 4 == 0) entry.sequence = random() % 1'000'000;
      if (random() % 4 == 0) entry.expires_at_ms = 1 + random() % 1'000'000;
      if (random() % 8 == 0) {
        entry.kind = EntryKind::kDelete;
        entry.value = {};
      }
      entries.push_back(entry);
    }
    const auto pages = leaves_of(entries);
    EXPECT_LT(packed_bytes(pages), pages.size() * kPageBytes);
    // One that is packed wrongly comes back, too: it is stored as it is.
    for (const std::string& page : pages) {
      const LeafView leaf(page.data());
      ASSERT_EQ(packed_bytes({page}) < kPageBytes, leaf.is_leaf() && !leaf.wide()) << round;
    }
  }
}

TEST(PackedPage, PointersAmongValuesComeBackAndTakeLessThanTheirBytes) {
  std::vector<std::pair<std::string, std::string>> pointers;
  for (uint32_t i = 1000; i < 1500; ++i) {
    pointers.emplace_back(std::to_string(i), ValuePointer{7, 1056 * i, 1024, i * i}.encode());
  }
  std::vector<EntryView> entries;
  for (const auto& [key, pointer] : pointers) {
    entries.push_back({.key = key, .value_is_pointer = key.back() != '3', .value = pointer});
  }
  EXPECT_LT(packed_bytes(leaves_of(entries)), entries.size() * ValuePointer::kEncodedBytes);
}

TEST(PackedPage, WideLeavesAreStoredAsTheyAre) {
  const std::string value(10'000, 'v');
  const auto pages = leaves_of({{.key = "k", .value = value}});
  ASSERT_EQ(pages.size(), 3u);
  EXPECT_EQ(packed_bytes(pages), 3 * (kPageBytes + 1));
}

TEST(PackedPage, APageThatWouldNotComeBackIsStoredAsItIs) {
  auto pages = leaves_of({{.key = "key1", .value = "a"}, {.key = "key2", .value = "b"}});
  pages[0][2000] = 'x';  // behind the records, where no leaf has anything
  EXPECT_EQ(packed_bytes(pages), kPageBytes + 1);
}

TEST(PackedPage, DamagedBytesAreRefusedOrGiveSomePage) {
  std::mt19937_64 random(2);
  std::vector<EntryView> entries;
  std::vector<std::string> keys;
  for (int i = 0; i < 60; ++i) keys.push_back("key" + std::to_string(100 + i));
  for (const std::string& key : keys) entries.push_back({.key = key, .value = "some value"});
  const auto pages = leaves_of(entries);
  std::string sound;
  pack_page(pages.at(0).data(), &sound);
  std::vector<char> page(kPageBytes);  // by itself, so that a sanitizer sees what goes beyond
  for (int round = 0; round < 20'000; ++round) {
    std::string packed = sound;
    for (int i = 0; i < 3; ++i) packed[random() % packed.size()] = static_cast<char>(random());
    if (round % 2 == 0) packed.resize(random() % packed.size());
    const std::vector<char> bytes(packed.begin(), packed.end());
    std::string_view left(bytes.data(), bytes.size());
    const bool unpacked = unpack_page(&left, page.data());
    EXPECT_TRUE(!unpacked || left.size() < bytes.size());
  }
}

}  // namespace
}  // namespace ashlar
