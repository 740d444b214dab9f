#include "base/byte_buffer.h"

#include <gtest/gtest.h>

#include <string>

namespace ashlar {
namespace {

TEST(ByteBuffer, KeepsWhatItHasWhileItGrows) {
  ByteBuffer buffer;
  std::string wanted;
  for (std::size_t bytes = 0; bytes < 100; ++bytes) {
    const std::string more(bytes, static_cast<char>(bytes));
    more.copy(buffer.extend(bytes), bytes);
    ASSERT_EQ(buffer.view(), wanted += more);
  }
}

TEST(ByteBuffer, KeepsItsMemoryUntilItIsReset) {
  ByteBuffer buffer;
  buffer.assign("a key of more than sixteen bytes");
  const char* const memory = buffer.data();
  buffer.assign("key");
  EXPECT_EQ(buffer.view(), "key");
  EXPECT_EQ(buffer.data(), memory);
  buffer.reset();
  EXPECT_EQ(buffer.view(), "");
  EXPECT_EQ(buffer.capacity(), 0u);
}

}  // namespace
}  // namespace ashlar
