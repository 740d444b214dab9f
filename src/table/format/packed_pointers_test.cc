#include "table/format/packed_pointers.h"

#include <gtest/gtest.h>

#include <vector>

namespace ashlar {
namespace {

TEST(PackedPointers, ExampleOfTheFormat) {
  const std::vector<ValuePointer> pointers{{7, 4096, 1024, 0x61616161},
                                           {7, 5136, 1024, 0x62626262}};
  std::string packed;
  pack_pointers(pointers, &packed);
  EXPECT_EQ(packed, std::string("\x09\x0e\x80\x40\x80\x08\x00\x20\x80\x08", 10) + "aaaabbbb");
}

TEST(PackedPointers, ComeBackWhereverTheyPointAndNotIfCutOff) {
  const std::vector<ValuePointer> pointers{
      {9, 8192, 700, 1}, {3, 4096, UINT32_MAX, 2}, {UINT64_MAX, uint64_t{1} << 63, 0, 3}, {}};
  std::string packed;
  pack_pointers(pointers, &packed);
  PackedPointers taken;
  for (std::size_t end = 0; end <= packed.size(); ++end) {
    std::string_view left(packed.data(), end);
    ASSERT_EQ(taken.take(&left, 4), end == packed.size());
  }
  for (const ValuePointer& pointer : pointers) {
    std::string again(ValuePointer::kEncodedBytes, '#');
    taken.unpack_next(again.data());
    EXPECT_EQ(again, pointer.encode());
  }
}

}  // namespace
}  // namespace ashlar
