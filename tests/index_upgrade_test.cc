// Indexes of definition version 1 whose entries differ under version 2. The databases come from
// format/indexes/make_fixture and are copied to a simulated disk.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar {
namespace {

class IndexUpgradeTest : public testing::Test {
 protected:
  using Strings = std::vector<std::string>;

  void load(const std::string& name) {
    const TemporaryFolder folder;
    const std::string archive = std::string(ASHLAR_INDEX_FIXTURES) + "/" + name + ".tar.gz";
    ASSERT_EQ(std::system(("tar -xzf '" + archive + "' -C '" + folder.path() + "'").c_str()), 0);
    ASSERT_OK(env_.create_folder("/db"));
    for (const auto& entry : std::filesystem::directory_iterator(folder / "db")) {
      const std::string path = "/db/" + entry.path().filename().string();
      const auto file = env_.open_file(path, {.mode = OpenMode::kCreate});
      ASSERT_OK(file);
      ASSERT_OK((*file)->write(0, file_bytes(entry.path())));
      ASSERT_OK((*file)->sync());
    }
    ASSERT_OK(env_.sync_folder("/db"));
    ASSERT_OK(env_.sync_folder("/"));
  }

  std::unique_ptr<Database> open(SimEnv& env, bool read_only) {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env;
    options.read_only = read_only;
    options.create_if_missing = false;
    options.logger = [this](LogLevel level, std::string_view message) {
      if (level == LogLevel::kWarning) warnings_.append(message).push_back('\n');
    };
    return Database::open("/db", options).value();
  }

  static Strings names_in_state(const Database& database, IndexState state) {
    Strings names;
    const auto indexes = database.indexes();
    for (const IndexInfo& index : indexes.value()) {
      if (index.state == state) names.push_back(index.name);
    }
    return names;
  }

  // The planner's choice and every ready index that can serve give the right keys.
  static void expect_right_answers(const Database& database) {
    const std::map<std::string, Strings> answers = {{"id > 0", {"d:1", "d:2", "d:3"}},
                                                    {"sales.2023 = 10", {"d:1"}},
                                                    {"sales.2023 exists", {"d:1", "d:2"}},
                                                    {"gone is not null", {"d:2"}},
                                                    {"not gone is stored null", {"d:1", "d:2"}},
                                                    {"not gone is null", {"d:2"}},
                                                    {"rows.sku = null", {"d:3"}},
                                                    {"any rows (sku != 'x')", {"d:3"}},
                                                    {"id is double", {"d:3"}},
                                                    {"code.0 = 'x'", {"d:1", "d:2"}}};
    Strings plans = {""};
    for (const std::string& name : names_in_state(database, IndexState::kReady)) {
      plans.push_back("index " + name);
    }
    for (const auto& [filter, expected] : answers) {
      for (const std::string& plan : plans) {
        const auto range = database.find("d:", filter, {.keys_only = true, .plan = plan});
        if (!plan.empty() && range.status().is(StatusCode::kInvalidArgument)) continue;
        Strings keys;
        for (const auto& entry : range) keys.emplace_back(entry.key);
        std::sort(keys.begin(), keys.end());
        EXPECT_EQ(keys, expected) << filter << ", plan " << plan;
      }
    }
    EXPECT_EQ(database.verify().value().problems, Strings{});
  }

  static void expect_upgraded(const Database& database) {
    EXPECT_EQ(
        names_in_state(database, IndexState::kReady),
        (Strings{"plain", "position", "digits", "not_null", "no_value", "elements", "doubles"}));
    EXPECT_EQ(names_in_state(database, IndexState::kFailed), (Strings{"duplicates", "refused"}));
    expect_right_answers(database);
  }

  SimEnv env_{1};
  std::string warnings_;
};

TEST_F(IndexUpgradeTest, AReaderUsesOnlyTheIndexesThatAreUnaffected) {
  ASSERT_NO_FATAL_FAILURE(load("version1"));
  const auto database = open(env_, true);
  EXPECT_EQ(names_in_state(*database, IndexState::kReady), Strings{"plain"});
  EXPECT_EQ(names_in_state(*database, IndexState::kFailed), Strings{"refused"});
  expect_right_answers(*database);
}

TEST_F(IndexUpgradeTest, AWriterRebuildsThemOnceBeforeOpenReturns) {
  ASSERT_NO_FATAL_FAILURE(load("version1"));
  auto database = open(env_, false);
  EXPECT_CODE(database->set("d:4", R"({"sales":{"2023":10}})"), kDuplicate);
  expect_upgraded(*database);
  EXPECT_NE(warnings_.find("index 'duplicates'"), std::string::npos) << warnings_;
  EXPECT_NE(warnings_.find("index 'refused'"), std::string::npos) << warnings_;
  warnings_.clear();
  for (const bool read_only : {true, false}) {
    database.reset();
    database = open(env_, read_only);
    expect_upgraded(*database);
  }
  EXPECT_EQ(warnings_, "");
}

TEST_F(IndexUpgradeTest, FailedIndexesCanBeRebuiltOrDropped) {
  ASSERT_NO_FATAL_FAILURE(load("version1"));
  const auto database = open(env_, false);
  ASSERT_OK(database->del("d:2"));
  EXPECT_OK(database->rebuild_index("duplicates"));
  EXPECT_CODE(database->rebuild_index("refused"), kInvalidArgument);
  EXPECT_OK(database->drop_index("refused"));
  EXPECT_EQ(names_in_state(*database, IndexState::kFailed), Strings{});
  EXPECT_EQ(database->verify().value().problems, Strings{});
}

TEST_F(IndexUpgradeTest, Version2OpensReady) {
  ASSERT_NO_FATAL_FAILURE(load("version2"));
  expect_upgraded(*open(env_, true));
}

TEST_F(IndexUpgradeTest, ACrashAtAnyPointLeavesRightAnswersAndIsResumed) {
  ASSERT_NO_FATAL_FAILURE(load("version1"));
  const std::size_t loaded = env_.operation_count();
  open(env_, false).reset();
  SimCrash crash = env_.crash_points();
  SimRandom random(7);
  ASSERT_GT(crash.operation_count(), loaded + 20);
  for (std::size_t at = loaded; at <= crash.operation_count() && !HasFailure(); ++at) {
    SCOPED_TRACE("crash after operation " + std::to_string(at));
    crash.advance_to(at);
    const auto after =
        env_.restart(at % 2 == 0 ? crash.killed() : crash.image(crash.random_fates(&random)), at);
    after->record_history(false);
    expect_right_answers(*open(*after, true));
    expect_upgraded(*open(*after, false));
  }
}

}  // namespace
}  // namespace ashlar
