#include "table/format/leaf_writer.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

// Fronts are copied in pieces of a fixed size, which reach beyond short records and their page.
TEST(LeafWriter, FillsAPageToItsLastByteAndLeavesZerosBehindRecords) {
  const std::string filling(kPageBytes, 'v');
  const EntryView last{.key = "b", .sequence = kMaximumSequence, .expires_at_ms = 1, .value = {}};
  LeafWriter writer;
  std::string page;
  std::vector<LeafWriter::Placed> placed;
  std::size_t end = 0;
  for (std::size_t bytes = 0; bytes < filling.size(); ++bytes) {
    ASSERT_TRUE(writer.try_add({.key = "a", .value = {filling.data(), bytes}}, 0, false));
    if (!writer.try_add(last, 0, false)) break;
    writer.write(&page, &placed);
    ASSERT_EQ(page.size(), kPageBytes);
    ASSERT_EQ(find_page_problem(page.data()), nullptr) << bytes;
    const LeafView leaf(page.data());
    const auto end_of = [&](uint32_t slot) {
      const std::string_view value = leaf.record(slot).value;
      return static_cast<std::size_t>(value.data() - page.data()) + value.size();
    };
    ASSERT_EQ(leaf.record(0).value, filling.substr(0, bytes));
    ASSERT_EQ(leaf.record(1).sequence, last.sequence);
    ASSERT_EQ(leaf.record(1).expires_at_ms, last.expires_at_ms);
    ASSERT_EQ(page.find_first_not_of('\0', end_of(0)), leaf.record_offset(1));
    end = end_of(1);
    ASSERT_EQ(page.find_first_not_of('\0', end), std::string::npos);
  }
  EXPECT_EQ(end, kPageContentBytes);
}

TEST(LeafWriter, HandsBackTheTagsOfThisLeafAlone) {
  LeafWriter writer;
  std::string pages;
  std::vector<LeafWriter::Placed> placed(5);
  ASSERT_TRUE(writer.try_add({.key = "a", .value = {}}, 11, false));
  ASSERT_TRUE(writer.try_add({.key = "b", .value = {}}, 12, true));
  writer.write(&pages, &placed);
  ASSERT_EQ(placed.size(), 1u);
  EXPECT_EQ(placed[0].tag, 12u);
  EXPECT_EQ(placed[0].offset, LeafView(pages.data()).record_offset(1));

  ASSERT_TRUE(writer.try_add({.key = "c", .value = std::string(kPageBytes, 'v')}, 13, false));
  writer.write(&pages, &placed);
  EXPECT_TRUE(placed.empty());
}

TEST(LeafWriter, WhatIsRefusedTakesNoPage) {
  const std::string too_long(kMaximumLeafSpan * kPageBytes, 'v');
  LeafWriter writer;
  EXPECT_FALSE(writer.try_add({.key = "a", .value = too_long}, 0, true));
  EXPECT_EQ(writer.span(), 0u);
  EXPECT_TRUE(writer.try_add({.key = "b", .value = {}}, 0, true));
  EXPECT_FALSE(writer.try_add({.key = "c", .value = too_long}, 0, true));
  EXPECT_EQ(writer.span(), 1u);
  EXPECT_EQ(writer.first_key(), "b");
}

}  // namespace
}  // namespace ashlar
