#include "env/file_copy.h"

#include <gtest/gtest.h>

#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

TEST(CopyFile, CopiesEveryByteAndTellsTheirChecksum) {
  SimEnv sim(1);
  for (const std::size_t bytes : {std::size_t{0}, std::size_t{5}, std::size_t{3} << 20}) {
    std::string content(bytes, '\0');
    for (std::size_t i = 0; i < bytes; ++i) content[i] = static_cast<char>(i * 7 + (i >> 12));
    ASSERT_TRUE(replace_file(sim, "/from", content).ok());
    const auto copied = copy_file(sim, "/from", "/to");
    ASSERT_TRUE(copied.ok());
    EXPECT_EQ(sim.contents("/to").value(), content);
    EXPECT_EQ(*copied, digest_file(sim, "/from").value());
    EXPECT_EQ(copied->bytes, bytes);
    EXPECT_FALSE(copy_file(sim, "/from", "/to").ok());
    ASSERT_TRUE(sim.remove("/from").ok());
    ASSERT_TRUE(sim.remove("/to").ok());
  }
}

TEST(CopyFile, ThatFailsLeavesNothing) {
  SimEnv sim(1);
  ASSERT_TRUE(replace_file(sim, "/from", std::string(100'000, 'x')).ok());
  sim.inject({.call = SimCall::kWrite, .bytes = 5000, .path_part = "/to"});
  EXPECT_FALSE(copy_file(sim, "/from", "/to").ok());
  EXPECT_FALSE(sim.exists("/to").value());
}

}  // namespace
}  // namespace ashlar
