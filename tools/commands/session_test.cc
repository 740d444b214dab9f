#include "tools/commands/session.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "tools/output/exit_code.h"

namespace ashlar::tools {
namespace {

class SessionTest : public testing::Test {
 protected:
  SessionTest() : path_(testing::TempDir() + "session") { std::filesystem::remove_all(path_); }
  ~SessionTest() override { std::filesystem::remove_all(path_); }

  const std::string path_;
};

TEST_F(SessionTest, OneThatFollowsOthersOpensAnewOnlyWhenTheyHaveWritten) {
  auto writer = Database::open(path_, {.durability = Durability::kProcess}).value();
  ASSERT_TRUE(writer->set("k", "1").ok());
  Session session(path_, Options(), false);
  session.follow_others();
  for (uint64_t gets = 1; gets <= 3; ++gets) {
    ASSERT_EQ(session.run_line("get k"), kExitOk);
    EXPECT_EQ(session.db().statistics().gets, gets);  // counted from opening
  }
  ASSERT_TRUE(writer->set("k", "2").ok());
  ASSERT_EQ(session.run_line("get k"), kExitOk);
  EXPECT_EQ(session.db().statistics().gets, 1u);
  EXPECT_EQ(session.db().get("k").value(), "2");
}

}  // namespace
}  // namespace ashlar::tools
