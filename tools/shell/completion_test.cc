#include "tools/shell/completion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>

#include "tools/commands/session.h"

namespace ashlar::tools {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class CompletionTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::remove_all(path_);
    session_ = std::make_unique<Session>(path_, Options(), false);
    ASSERT_TRUE(session_->open(Access::kWrite).ok());
  }
  void TearDown() override {
    session_.reset();
    std::filesystem::remove_all(path_);
  }
  void add(std::string_view key) { ASSERT_TRUE(session_->db().set(key, "1").ok()); }

  const std::string path_ = testing::TempDir() + "ashlar-completion-test";
  std::unique_ptr<Session> session_;
};

TEST_F(CompletionTest, WhatIsInsertedIsCommonToAllKeys) {
  for (int i = 1000; i < 1150; ++i) add("user:" + std::to_string(i));
  EXPECT_EQ(complete("get us", *session_).insert, "er:1");
  add("user:2000");
  EXPECT_EQ(complete("get us", *session_).insert, "er:");
  const Completion listed = complete("get user:", *session_);
  EXPECT_THAT(listed.insert, IsEmpty());
  EXPECT_THAT(listed.choices, SizeIs(101));
  EXPECT_EQ(listed.choices.back(), "…");
}

TEST_F(CompletionTest, AliasesAndCapitalsCompleteKeysToo) {
  add("visits");
  EXPECT_EQ(complete("incr v", *session_).insert, "isits ");
  EXPECT_EQ(complete("GET v", *session_).insert, "isits ");
}

TEST_F(CompletionTest, CharactersAndEscapesStayWhole) {
  add("café");
  add("cafè");
  EXPECT_EQ(complete("get c", *session_).insert, "af");
  EXPECT_THAT(complete("get caf", *session_).choices, ElementsAre("cafè", "café"));
  add(std::string_view("n\0", 2));
  add("n\x01");
  EXPECT_EQ(complete("get n", *session_).insert, "");
  EXPECT_THAT(complete("get n", *session_).choices, ElementsAre("n\\x00", "n\\x01"));
}

}  // namespace
}  // namespace ashlar::tools
