// URLs and addresses that are given in place of a folder.
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "ashlar/database.h"
#include "ashlar/path.h"
#include "ashlar/repair.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::folder_path_test {
namespace {

namespace fs = std::filesystem;

class FolderPath : public testing::Test {
 protected:
  void SetUp() override { fs::current_path(folder_.path()); }
  void TearDown() override { fs::current_path(previous_); }

  const fs::path previous_ = fs::current_path();
  TemporaryFolder folder_;
  Options options_{.memory_budget = Options::kMinimumMemoryBudget};
};

TEST_F(FolderPath, AUrlIsRefusedWithoutItsPassword) {
  for (const char* url : {"redis://127.0.0.1:6479", "REDISS://me:secret@host/0", "redis:/host",
                          "file:///db", "jdbc:x://host", " s3://bucket", "redis://"}) {
    const Status status = Database::open(url, options_).status();
    EXPECT_CODE(status, kInvalidArgument);
    EXPECT_NE(status.message().find("is a URL"), std::string_view::npos) << url;
    EXPECT_EQ(status.message().find("secret"), std::string_view::npos);
  }
  options_.log_archive = "s3://bucket";
  EXPECT_CODE(Database::open("db", options_), kInvalidArgument);
  EXPECT_TRUE(fs::is_empty("."));
}

TEST_F(FolderPath, NoCopyIsWrittenToAUrl) {
  fs::create_directory("s3:");
  auto db = Database::open("db", options_).value();
  ASSERT_OK(db->backup("backups"));
  EXPECT_CODE(db->backup("s3://bucket"), kInvalidArgument);
  EXPECT_CODE(db->checkpoint("s3://bucket"), kInvalidArgument);
  db.reset();
  EXPECT_CODE(restore_backup("backups", "s3://bucket"), kInvalidArgument);
  RepairReport report;
  EXPECT_CODE(repair("db", "s3://bucket", {}, &report), kInvalidArgument);
  EXPECT_TRUE(fs::is_empty("s3:"));
}

TEST_F(FolderPath, ADatabaseThatExistsAtAUrlOpens) {
  fs::create_directories("redis:/host");
  EXPECT_CODE(Database::open("redis://host", options_), kInvalidArgument);
  ASSERT_OK(Database::open("./redis:/host", options_).value()->set("k", "v"));
  EXPECT_EQ(Database::open("redis://host", options_).value()->get("k").value(), "v");
}

TEST_F(FolderPath, AMistakenNameIsRefusedUntilItHasADatabase) {
  const auto source = Database::open("db", options_).value();
  ASSERT_OK(source->backup("backups"));
  for (const auto& [name, advice] :
       {std::pair(":memory:", "memory()"), std::pair("127.0.0.1:6479", "redis://HOST:PORT")}) {
    for (const Status& status :
         {Database::open(name, options_).status(), source->checkpoint(name),
          source->backup(name).status(), restore_backup("backups", name).status(),
          Database::open("other", {.log_archive = name}).status()}) {
      EXPECT_CODE(status, kInvalidArgument);
      EXPECT_TRUE(status.message().contains(advice)) << status;
    }
    EXPECT_FALSE(fs::exists(name));
    ASSERT_OK(Database::open(std::string("./") + name, options_).value()->set("k", "v"));
    EXPECT_EQ(Database::open(name, options_).value()->get("k").value(), "v");
  }
}

TEST_F(FolderPath, AddressesAreRefusedAndOrdinaryNamesPass) {
  for (const char* path : {"127.0.0.1:6479", "localhost", "cache:6379/0", "[::1]:80", ":6479",
                           "db.example:443", "file::memory:?cache=shared", "file:db", "~/db"}) {
    EXPECT_FALSE(check_folder_path(path).ok()) << path;
  }
  for (const char* path : {"", "db", "shard:12", "2026-01-02T10:30", "./:memory:", "/a/b:6479",
                           "1.2.3", "memory", "~db", "notes:"}) {
    EXPECT_TRUE(check_folder_path(path).ok()) << path;
  }
}

}  // namespace
}  // namespace ashlar::folder_path_test
