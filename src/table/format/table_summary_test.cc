#include "table/format/table_summary.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "base/value_pointer.h"

namespace ashlar {
namespace {

TEST(TableSummarizer, AddsUpWhatEachValueFileHoldsInWhateverOrderTheyCome) {
  std::mt19937_64 random(1);
  TableSummarizer summarizer;
  std::map<uint64_t, uint64_t> bytes;
  for (uint32_t i = 1000; i < 2000; ++i) {
    const ValuePointer pointer{random() % 70, 0, i, 0};
    summarizer.add(
        EntryView{.key = std::to_string(i), .value_is_pointer = true, .value = pointer.encode()});
    bytes[pointer.file_number] += pointer.length;
  }
  std::vector<ValueReference> expected;
  for (const auto& [file, sum] : bytes) expected.push_back({file, sum});
  EXPECT_EQ(summarizer.summary().value_references, expected);
}

}  // namespace
}  // namespace ashlar
