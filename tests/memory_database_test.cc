// Database::memory(): what works as on a folder, what is saved to disk, and the size limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <random>
#include <thread>

#include "ashlar/database.h"
#include "env/memory_env.h"
#include "env/sim/sim_env.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::memory_database_test {
namespace {

using Contents = std::map<std::string, std::string>;
using std::chrono::milliseconds;
using testing::HasSubstr;

constexpr uint64_t kMebibyte = uint64_t{1} << 20;

// Text that LZ4 does not compress.
std::string noise(std::size_t bytes, std::mt19937* random) {
  std::string text(bytes, '\0');
  for (char& letter : text) letter = static_cast<char>('a' + (*random)() % 26);
  return text;
}

Contents entries_in(const Database& db, const Snapshot* snapshot = nullptr) {
  Contents contents;
  const auto range = db.prefix("", {.snapshot = snapshot});
  for (const auto& [key, value] : range) contents.emplace(key, value);
  EXPECT_OK(range.status());
  return contents;
}

void expect_sound(const Database& db) {
  const Result<VerifyReport> report = db.verify();
  ASSERT_OK(report);
  EXPECT_THAT(report->problems, testing::IsEmpty());
}

// Runs in an empty folder.
class MemoryDatabase : public testing::Test {
 protected:
  MemoryDatabase() { std::filesystem::current_path(folder_.path()); }
  ~MemoryDatabase() override { std::filesystem::current_path(previous_); }

  // Stores small, large and huge values, of which some are only in the WAL.
  Contents fill(Database& db) {
    Contents written;
    for (int round = 0; round < 2; ++round) {
      EXPECT_OK(db.flush());
      for (const std::size_t bytes : {10, 5'000, 1'500'000}) {
        const std::string key = std::to_string(round) + ":" + std::to_string(bytes);
        EXPECT_OK(db.set(key, written[key] = noise(bytes, &random_)));
      }
    }
    return written;
  }

  const std::filesystem::path previous_ = std::filesystem::current_path();
  const TemporaryFolder folder_;
  std::mt19937 random_{static_cast<unsigned>(testing::UnitTest::GetInstance()->random_seed())};
};

TEST_F(MemoryDatabase, AgreesWithAMapThroughFlushesAndCompactions) {
  const auto db = Database::memory({.size_limit = 32 * kMebibyte}).value();
  Contents model = fill(*db);
  const Contents at_snapshot = model;
  const Snapshot snapshot = db->snapshot();
  for (int step = 0; step < 20'000; ++step) {
    const std::string key = "k:" + std::to_string(random_() % 2'000);
    if (step % 5 == 0) {
      ASSERT_OK(db->del(key, {.durability = Durability::kDisk}));
      model.erase(key);
    } else {
      ASSERT_OK(db->set(key, model[key] = noise(random_() % 2'000, &random_)));
    }
  }
  ASSERT_OK(db->compact());
  EXPECT_TRUE(entries_in(*db) == model);
  EXPECT_TRUE(entries_in(*db, &snapshot) == at_snapshot);
  expect_sound(*db);
  EXPECT_TRUE(std::filesystem::is_empty("."));
}

TEST_F(MemoryDatabase, HasTransactionsFeedsAndExpiry) {
  const auto db = Database::memory().value();
  ChangeFeed feed = db->changes().value();
  const auto add = [&] {
    for (int i = 0; i < 100; ++i)
      EXPECT_OK(db->transact([](Transaction& tx) { return tx.increment("n"); }));
  };
  std::thread other(add);
  add();
  other.join();
  ASSERT_OK(db->flush());
  for (int sum = 1; sum <= 200; ++sum)
    ASSERT_EQ(feed.next().value().changes.at(0).value, std::to_string(sum));
  ASSERT_OK(db->set("brief", "1", {.ttl = milliseconds(20)}));
  EXPECT_TRUE(eventually([&] { return !db->exists("brief").value(); }));
  EXPECT_CODE(Database::memory().value()->get("n"), kNotFound);
}

TEST_F(MemoryDatabase, SavesCheckpointsAndBackupsToDisk) {
  // The copy must not take the files of a folder that has the same name.
  const auto namesake = Database::open("./:memory:").value();
  fill(*namesake);
  auto db = Database::memory().value();
  ASSERT_OK(db->create_index("age", {.prefix = "u:", .fields = {"age"}}));
  Contents written = fill(*db);
  ASSERT_OK(db->set("u:1", written["u:1"] = R"({"age":30})"));
  ASSERT_OK(db->checkpoint("copy"));
  EXPECT_CODE(db->checkpoint("copy"), kInvalidArgument);
  EXPECT_CODE(db->checkpoint(":memory:"), kInvalidArgument);
  ASSERT_OK(db->backup("backups"));
  EXPECT_EQ(db->backup("backups").value().number, 2U);
  ASSERT_OK(Database::close(std::move(db)));
  ASSERT_OK(restore_backup("backups", "restored"));
  for (const char* path : {"copy", "restored"}) {
    const auto saved = Database::open(path).value();
    EXPECT_TRUE(entries_in(*saved) == written);
    EXPECT_EQ(saved->count_where("u:", "age = 30", {.plan = "index age"}).value(), 1U);
    expect_sound(*saved);
  }
}

TEST_F(MemoryDatabase, ABackupIgnoresThePermissionsOfANamesake) {
  std::filesystem::create_directory(":memory:");
  std::filesystem::permissions(":memory:", std::filesystem::perms::owner_all);
  ASSERT_OK(Database::memory().value()->backup("backups"));
  for (const auto& entry : std::filesystem::recursive_directory_iterator("backups"))
    EXPECT_THAT(entry.path().string(), testing::Not(HasSubstr("HIDDEN-FROM")));
}

TEST_F(MemoryDatabase, ACheckpointKeepsKeysExpiredAfterTheClockWentBack) {
  SimEnv host(1);
  const auto memory = new_memory_env(host, 32 * kMebibyte);
  ASSERT_OK(replace_file(*memory, join_path(kMemoryFolder, ".keep"), ""));  // lets its name pass
  const auto db = Database::open(kMemoryFolder, {.logger = nullptr, .env = memory.get()}).value();
  const uint64_t start_us = host.wall_clock_us();
  ASSERT_OK(db->set("brief", "1", {.ttl = milliseconds(100)}));
  host.advance(milliseconds(200));
  EXPECT_CODE(db->get("brief"), kNotFound);
  host.set_wall_clock_us(start_us);
  ASSERT_OK(db->checkpoint("/copy"));
  EXPECT_CODE(Database::open("/copy", {.env = &host}).value()->get("brief"), kNotFound);
}

TEST_F(MemoryDatabase, RefusesOptionsOutOfRange) {
  EXPECT_CODE(Database::memory({.size_limit = 0}), kInvalidArgument);
  EXPECT_CODE(Database::memory({.size_limit = 4 * kMebibyte - 1}), kInvalidArgument);
  EXPECT_CODE(Database::memory({.memory_budget = 1}), kInvalidArgument);
  const auto unlimited = Database::memory({.size_limit = UINT64_MAX}).value();
  const Contents written = fill(*unlimited);
  EXPECT_TRUE(entries_in(*unlimited) == written);
}

// The parameter is the size of a document.
class FullMemoryDatabase : public MemoryDatabase, public testing::WithParamInterface<std::size_t> {
 protected:
  static constexpr uint64_t kLimit = 8 * kMebibyte;

  // Writes until the limit is reached, and returns the keys.
  std::vector<std::string> fill_up() {
    std::vector<std::string> keys;
    Status status;
    while (status.ok() && keys.size() * GetParam() < 2 * kLimit) {
      const std::string document = R"({"n":)" + std::to_string(keys.size()) + R"(,"text":")" +
                                   noise(GetParam(), &random_) + R"("})";
      keys.push_back("d:" + std::to_string(keys.size()));
      status = db_->set(keys.back(), document);
    }
    keys.pop_back();
    EXPECT_CODE(status, kNoSpace);
    EXPECT_THAT(std::string(status.message()), HasSubstr("size limit of 8388608 bytes"));
    EXPECT_GT(keys.size() * GetParam(), kLimit / 2);
    return keys;
  }

  const std::unique_ptr<Database> db_ = Database::memory({.size_limit = kLimit}).value();
};

TEST_P(FullMemoryDatabase, StillReadsSortsSavesAndDeletes) {
  ASSERT_OK(db_->create_index("n", {.prefix = "d:", .fields = {"n"}}));
  const std::vector<std::string> keys = fill_up();
  // The sorter has a sixteenth of the memory budget, so this spills.
  const auto sorted = db_->find("d:", "", {.sort = {"text"}}).to_vector();
  EXPECT_EQ(sorted.size(), keys.size());
  EXPECT_TRUE(std::ranges::is_sorted(sorted, {}, [](const auto& row) {
    return std::string_view(row.second).substr(row.second.find("text"));
  }));
  EXPECT_TRUE(std::filesystem::is_empty("."));
  ASSERT_OK(db_->checkpoint("copy"));
  EXPECT_EQ(Database::open("copy").value()->count().value(), keys.size());

  for (const std::string& key : keys) ASSERT_OK(db_->del(key));
  const std::size_t refilled = fill_up().size();
  EXPECT_EQ(db_->count().value(), refilled);
  ASSERT_OK(db_->del_range("", ""));
  ASSERT_OK(db_->set("again", "1"));
  expect_sound(*db_);
}

INSTANTIATE_TEST_SUITE_P(Sizes, FullMemoryDatabase, testing::Values(500, 20'000, 1'100'000));

}  // namespace
}  // namespace ashlar::memory_database_test
