#include "env/posix/spool.h"

#include <gtest/gtest.h>

#include <string>

namespace ashlar::spool_test {
namespace {

TEST(Spool, EveryRangeIsReadFromTheFileAndFromMemory) {
  Spool spool(8);
  std::string all;
  for (const std::string part : {"abc", "", "defgh", "i", "longer than memory", "j", "klm"}) {
    ASSERT_TRUE(spool.append(part).ok());
    all += part;
  }
  ASSERT_EQ(spool.size(), all.size());
  for (std::size_t offset = 0; offset <= all.size(); ++offset) {
    for (std::string got; offset + got.size() <= all.size(); got.push_back('?')) {
      ASSERT_TRUE(spool.read(offset, got.data(), got.size()).ok());
      EXPECT_EQ(got, all.substr(offset, got.size()));
    }
  }
}

TEST(SpooledQueue, RecordsKeepTheirOrderBetweenPushesAndPops) {
  const auto record = [](int number) {
    return std::string(static_cast<std::size_t>(number % 4) << 20, static_cast<char>(number));
  };
  SpooledQueue queue;
  for (int pushed = 0, popped = 0; pushed < 12; ++pushed) {
    ASSERT_TRUE(queue.push(record(pushed)).ok());
    while (pushed % 3 == 2 && !queue.empty()) EXPECT_TRUE(queue.pop().value() == record(popped++));
  }
  EXPECT_TRUE(queue.empty());
}

}  // namespace
}  // namespace ashlar::spool_test
