// Databases of every format version ever released must open for ever, with the same entries.
//
// Each archive in tests/format/vN holds one that make_format_corpus wrote when version N was
// current.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "api/database_internals.h"
#include "api/engine_backend.h"
#include "ashlar/database.h"
#include "support/expect.h"
#include "support/hexadecimal.h"
#include "support/stored_entries.h"
#include "support/temporary_folder.h"

namespace ashlar::format_test {
namespace {

namespace fs = std::filesystem;

class FormatCorpus : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    const std::string archive = std::string(ASHLAR_FORMAT_CORPUS) + "/" + GetParam() + ".tar.gz";
    ASSERT_TRUE(fs::exists(archive)) << archive;
    ASSERT_EQ(std::system(("tar -xzf '" + archive + "' -C '" + folder_.path() + "'").c_str()), 0);
    name_ = fs::path(GetParam()).filename();
  }

  void expect_entries(const Database& database) {
    std::ifstream expected(folder_ / (name_ + ".entries"));
    const auto all = database.range("", "");
    uint64_t count = 0;
    std::string key, value;
    for (const Entry& entry : all) {
      ASSERT_TRUE(expected >> key >> value) << "more entries than there were";
      ASSERT_EQ(to_hexadecimal(entry.key), key);
      ASSERT_EQ(entry.value.empty() ? "-" : to_hexadecimal(entry.value), value) << key;
      const auto found = database.get(entry.key);
      ASSERT_OK(found);
      ASSERT_EQ(*found, entry.value);
      ++count;
    }
    ASSERT_OK(all.status());
    ASSERT_FALSE(expected >> key) << key << " is missing";
    ASSERT_GT(count, 100u);
    ASSERT_EQ(database.count().value(), count);
    expect_heads(database);
  }

  // Before version 3 there are none, and no file that lists them.
  void expect_heads(const Database& database) {
    std::string found;
    const auto all = DatabaseInternals::engine(database).new_cursor({.heads = true}, nullptr);
    for (; all->valid(); all->next()) {
      if (!marks_head(all->expires_at_ms())) continue;
      found += to_hexadecimal(all->entry().key) + ' ' + to_hexadecimal(all->entry().value) + '\n';
    }
    ASSERT_OK(all->status());
    const std::string listed = folder_ / (name_ + ".heads");
    ASSERT_EQ(found, fs::exists(listed) ? file_bytes(listed) : "");
  }

  TemporaryFolder folder_;
  std::string name_;
};

TEST_P(FormatCorpus, OpensWithEveryEntry) {
  for (const bool read_only : {true, false, false}) {
    Options options;
    options.read_only = read_only;
    options.create_if_missing = false;
    const auto database = Database::open(folder_ / name_, options);
    ASSERT_OK(database);
    expect_entries(**database);
    if (HasFatalFailure()) return;
    // The heads that make_format_corpus writes are arbitrary bytes.
    const auto report =
        fs::exists(folder_ / (name_ + ".heads"))
            ? dynamic_cast<api::EngineBackend&>(DatabaseInternals::backend(**database))
                  .verify_files_and_indexes()
            : (*database)->verify();
    ASSERT_OK(report);
    EXPECT_TRUE(report->problems.empty()) << report->problems.front();
  }
}

TEST_P(FormatCorpus, TakesWritesAndMergesThemIn) {
  const auto database = Database::open(folder_ / name_);
  ASSERT_OK(database);
  ASSERT_OK((*database)->set("\xff", "behind everything"));
  ASSERT_OK((*database)->compact());
  ASSERT_OK((*database)->del("\xff"));
  expect_entries(**database);
}

INSTANTIATE_TEST_SUITE_P(Version1, FormatCorpus,
                         testing::Values("v1/none", "v1/lz4", "v1/lz4_packed", "v1/snappy",
                                         "v1/zstd"));
INSTANTIATE_TEST_SUITE_P(Version3, FormatCorpus, testing::Values("v3/collections"));
INSTANTIATE_TEST_SUITE_P(Version4, FormatCorpus, testing::Values("v4/history"));
INSTANTIATE_TEST_SUITE_P(Version5, FormatCorpus, testing::Values("v5/raised"));

// The file of tokens has one for each value that the key "fed" had, oldest first.
TEST(FormatHistory, StoredTokensResume) {
  const TemporaryFolder folder;
  const std::string archive = std::string(ASHLAR_FORMAT_CORPUS) + "/v4/history.tar.gz";
  ASSERT_EQ(std::system(("tar -xzf '" + archive + "' -C '" + folder.path() + "'").c_str()), 0);
  const auto database = Database::open(folder / "history");
  ASSERT_OK(database);
  std::ifstream tokens(folder / "history.tokens");
  std::string before;
  std::string token;
  std::size_t bytes = 0;
  ASSERT_TRUE(tokens >> before >> bytes);
  int count = 0;
  for (; tokens >> token >> bytes; before = token, ++count) {
    auto feed = (*database)->changes({.prefix = "fed", .after = before});
    ASSERT_OK(feed);
    const ChangeSet commit = feed->next(std::chrono::milliseconds(0)).value().value_or(ChangeSet());
    ASSERT_EQ(commit.token, token);
    EXPECT_EQ(commit.changes.at(0).value, std::string(bytes, 'v'));
  }
  EXPECT_EQ(count, 6);
}

}  // namespace
}  // namespace ashlar::format_test
