// What an engine takes for a database, and what it refuses.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "db/engine.h"
#include "env/sim/sim_crash.h"
#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

class EngineOpen : public testing::Test {
 protected:
  EngineOpen() {
    env_.record_history(false);
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.env = &env_;
  }
  Status open() { return Engine::open("db", options_).status(); }
  void write_file(const std::string& path, std::string_view bytes = {}) {
    const auto file = env_.open_file(path, {.mode = OpenMode::kCreate});
    ASSERT_TRUE(file.ok());
    ASSERT_TRUE((*file)->write(0, bytes).ok());
  }

  SimEnv env_{1};
  Options options_;
};

TEST_F(EngineOpen, OptionsBeyondTheirLimitsAreRefused) {
  const Options sound = options_;
  options_.memory_budget = Options::kMinimumMemoryBudget - 1;
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  options_ = sound;
  options_.compression = static_cast<Compression>(4);
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  options_ = sound;
  options_.durability = static_cast<Durability>(2);
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  EXPECT_FALSE(env_.exists("db").value());
  options_ = sound;
  EXPECT_TRUE(open().ok());
}

TEST_F(EngineOpen, FolderOfSomethingElseIsLeftAlone) {
  ASSERT_TRUE(env_.create_folder("db").ok());
  ASSERT_TRUE(env_.create_folder("db/000001.log").ok());
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  ASSERT_TRUE(env_.remove_folder("db/000001.log").ok());
  ASSERT_TRUE(env_.create_folder("db/holiday").ok());
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  ASSERT_TRUE(env_.remove_folder("db/holiday").ok());
  write_file("db/notes.txt");
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(env_.exists("db/notes.txt").value());
  ASSERT_TRUE(env_.remove("db/notes.txt").ok());
  write_file("db/000002.table");
  EXPECT_TRUE(open().is(StatusCode::kCorruption));
  ASSERT_TRUE(env_.remove("db/000002.table").ok());
  // What a crash during the creation may leave.
  write_file("db/000001.log");
  write_file("db/CURRENT.new");
  EXPECT_TRUE(open().ok());
  EXPECT_FALSE(env_.exists("db/CURRENT.new").value());
}

TEST_F(EngineOpen, LogWithCommitsButWithoutCurrentIsCorruptionAndStays) {
  {
    const auto engine = Engine::open("db", options_).value();
    ASSERT_TRUE(engine->set("k", "v", {}).ok());
  }
  ASSERT_TRUE(env_.erase("db/CURRENT").ok());
  const auto files = env_.files_below("db");
  EXPECT_TRUE(open().is(StatusCode::kCorruption));
  EXPECT_EQ(env_.files_below("db"), files);
}

// Other programs' logs have such names, too.
TEST_F(EngineOpen, FilesThatOnlyHaveNamesLikeADatabasesAreLeftAlone) {
  ASSERT_TRUE(env_.create_folder("db").ok());
  const std::string text = "08:15 began\n08:16 ended\n";
  for (const std::string name :
       {"db/20261222.log", "db/000001.log", "db/CURRENT_plans.txt", "db/MANIFEST-000001"}) {
    write_file(name, text);
    EXPECT_TRUE(open().is(StatusCode::kInvalidArgument)) << name;
    ASSERT_TRUE(env_.exists(name).value()) << name;
    ASSERT_TRUE(env_.remove(name).ok());
  }
  EXPECT_TRUE(open().ok());
}

TEST_F(EngineOpen, CommitsThatOnlyTheRingHasAreNotThrownAwayWithoutCurrent) {
  options_.durability = Durability::kProcess;
  const auto engine = Engine::open("db", options_).value();
  ASSERT_TRUE(engine->set("k", "v", {}).ok());
  const auto after = env_.after_kill(2);
  options_.env = after.get();
  ASSERT_TRUE(after->erase("db/CURRENT").ok());
  const auto files = after->files_below("db");
  EXPECT_TRUE(open().is(StatusCode::kCorruption));
  EXPECT_EQ(after->files_below("db"), files);
}

// With another budget the ring is made anew.
TEST_F(EngineOpen, AnOpeningWithAnotherBudgetMayEndAnywhere) {
  options_.durability = Durability::kProcess;
  const auto engine = Engine::open("db", options_).value();
  ASSERT_TRUE(engine->set("k", "v", {}).ok());
  const auto before = env_.after_kill(2);
  Options larger = options_;
  larger.env = before.get();
  larger.memory_budget = 4 * Options::kMinimumMemoryBudget;
  ASSERT_TRUE(Engine::open("db", larger).ok());
  SimCrash crash = before->crash_points();
  for (std::size_t at = 0; at <= crash.operation_count(); ++at) {
    crash.advance_to(at);
    const auto after = before->restart(crash.killed(0), at);
    after->record_history(false);
    larger.env = after.get();
    const auto opened = Engine::open("db", larger);
    ASSERT_TRUE(opened.ok()) << at << ": " << opened.status().to_string();
    FoundEntry found;
    EXPECT_TRUE((*opened)->find("k", nullptr, &found).ok()) << at;
  }
}

TEST_F(EngineOpen, ReadingAFolderThatIsNoDatabaseChangesNothing) {
  ASSERT_TRUE(env_.create_folder("db").ok());
  write_file("db/000001.log");
  write_file("db/log.ring", "x");
  options_.read_only = true;
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  EXPECT_EQ(env_.files_below("db").size(), 2u);
}

// Also if it can't be read to its end.
TEST_F(EngineOpen, ADamagedLogWithoutCurrentIsNotThrownAway) {
  for (int i = 0; i < 3; ++i) {
    const auto engine = Engine::open("db", options_).value();
    ASSERT_TRUE(engine->set("k" + std::to_string(i), "v", {}).ok());
  }
  std::vector<std::string> segments;
  for (const std::string& path : env_.files_below("db")) {
    if (path.ends_with(".log")) segments.push_back(path);
  }
  ASSERT_GE(segments.size(), 2u);
  ASSERT_TRUE(env_.erase("db/CURRENT").ok());
  ASSERT_TRUE(env_.flip_bit(segments.back(), 8 * 20).ok());
  EXPECT_TRUE(open().is(StatusCode::kCorruption));
  ASSERT_TRUE(env_.erase(segments[segments.size() / 2]).ok());
  const auto files = env_.files_below("db");
  EXPECT_TRUE(open().is(StatusCode::kCorruption));
  EXPECT_EQ(env_.files_below("db"), files);
}

TEST_F(EngineOpen, ARingThatIsMissingIsToldOf) {
  options_.durability = Durability::kProcess;
  const auto engine = Engine::open("db", options_).value();
  ASSERT_TRUE(engine->set("k", "v", {}).ok());
  const auto after = env_.after_kill(2);
  options_.env = after.get();
  ASSERT_TRUE(after->erase("db/log.ring").ok());
  const Status status = open();
  EXPECT_TRUE(status.is(StatusCode::kCorruption));
  EXPECT_NE(status.message().find("log.ring"), std::string::npos);
}

TEST_F(EngineOpen, AMissingLastSegmentOfTheLogIsToldOf) {
  options_.durability = Durability::kProcess;
  for (const bool killed : {false, true}) {
    SCOPED_TRACE(killed);
    SimEnv env(3);
    options_.env = &env;
    auto engine = Engine::open("db", options_).value();
    std::string first;
    for (const std::string& path : env.files_below("db")) {
      if (path.ends_with(".log") && first.empty()) first = path;
    }
    const std::size_t bytes = env.contents(first).value().size();
    for (std::size_t set = 0; set < bytes + bytes / 4; set += 700) {
      ASSERT_TRUE(engine->set("k" + std::to_string(set), std::string(700, 'v'), {}).ok());
    }
    ASSERT_EQ(engine->statistics().flushes, 0u);
    std::unique_ptr<SimEnv> after;
    if (killed) after = env.after_kill(2);
    engine.reset();
    SimEnv& left = killed ? *after : env;
    for (const std::string& path : left.files_below("db")) {
      if (!path.ends_with(".log") || path == first) continue;
      ASSERT_TRUE(left.erase(path).ok());
    }
    options_.env = &left;
    const Status status = open();
    EXPECT_TRUE(status.is(StatusCode::kCorruption)) << status.to_string();
  }
}

TEST_F(EngineOpen, NothingIsMadeWhereNothingMayBe) {
  options_.create_if_missing = false;
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  EXPECT_FALSE(env_.exists("db").value());
  ASSERT_TRUE(env_.create_folder("db").ok());
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  options_.create_if_missing = true;
  options_.read_only = true;
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  EXPECT_TRUE(env_.files_below("db").empty());
}

TEST_F(EngineOpen, ReadingDoesNotWaitForADatabaseThatIsNotThere) {
  options_.read_only = true;
  const uint64_t before = env_.monotonic_ns();
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  ASSERT_TRUE(env_.create_folder("db").ok());
  EXPECT_TRUE(open().is(StatusCode::kNotFound));
  EXPECT_LT(env_.monotonic_ns() - before, 5'000'000u);  // one pause
}

TEST_F(EngineOpen, LocksOfOtherProgramsAreLeftAlone) {
  ASSERT_TRUE(env_.create_folder("db").ok());
  write_file("db/LOCK", "held by the accounts department");
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  EXPECT_EQ(env_.contents("db/LOCK").value(), "held by the accounts department");
  ASSERT_TRUE(env_.remove("db/LOCK").ok());
  write_file("db/notes.txt");
  EXPECT_TRUE(open().is(StatusCode::kInvalidArgument));
  EXPECT_FALSE(env_.exists("db/LOCK").value());
}

TEST_F(EngineOpen, DatabasesOfOtherProgramsAreNotTakenForDamagedOnes) {
  ASSERT_TRUE(env_.create_folder("db").ok());
  write_file("db/CURRENT", "MANIFEST-000005\n");
  write_file("db/MANIFEST-000005", "\x01\x02");
  const auto files = env_.files_below("db");
  const Status status = open();
  EXPECT_TRUE(status.is(StatusCode::kInvalidArgument));
  EXPECT_NE(status.message().find("db/CURRENT"), std::string::npos) << status.message();
  EXPECT_EQ(env_.files_below("db"), files);
}

TEST_F(EngineOpen, APathWithANulByteIsRefused) {
  EXPECT_TRUE(
      Engine::open(std::string("db\0x", 4), options_).status().is(StatusCode::kInvalidArgument));
  EXPECT_FALSE(env_.exists("db").value());
}

TEST_F(EngineOpen, OpeningsWithoutAWriteLeaveNoFilesBehind) {
  ASSERT_TRUE(open().ok());
  ASSERT_TRUE(open().ok());
  const std::size_t files = env_.files_below("db").size();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(open().ok());
    ASSERT_LE(env_.files_below("db").size(), files) << i;
  }
}

TEST_F(EngineOpen, OfManyShortSessionsOnlyTheLastAreReplayed) {
  constexpr int kSessions = 50;
  for (int i = 0; i < kSessions; ++i) {
    {
      const auto engine = Engine::open("db", options_).value();
      ASSERT_TRUE(engine->set("k" + std::to_string(i), "v", {}).ok());
    }
    const auto files = env_.files_below("db");
    const auto is_log = [](const auto& name) { return name.ends_with(".log"); };
    ASSERT_LE(std::count_if(files.begin(), files.end(), is_log), 10);
  }
  const auto engine = Engine::open("db", options_).value();
  for (int i = 0; i < kSessions; ++i) {
    const auto value = engine->find_pinned("k" + std::to_string(i), nullptr);
    ASSERT_TRUE(value.ok()) << i;
    EXPECT_EQ(value->view(), "v");
  }
}

TEST_F(EngineOpen, KeysBeyondTheirLimitsAreRefused) {
  const auto engine = Engine::open("db", options_).value();
  EXPECT_TRUE(engine->set("", "v", {}).is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(
      engine->set(std::string(kMaximumStoredKeyBytes + 1, 'k'), "v", {}).is(StatusCode::kTooLarge));
  EXPECT_TRUE(engine->set(std::string(kMaximumStoredKeyBytes, 'k'), "v", {}).ok());
}

TEST_F(EngineOpen, ASmallDatabaseLeavesNoLongLogOfPaddingToReplay) {
  options_.memory_budget = 256 << 20;
  options_.durability = Durability::kDisk;
  const auto engine = Engine::open("db", options_).value();
  const auto flushes_behind = [&](int commits) {
    for (int i = 0; i < commits; ++i) EXPECT_TRUE(engine->set(std::to_string(i), "v", {}).ok());
    EXPECT_TRUE(engine->wait_for_background().ok());
    return engine->statistics().flushes;
  };
  EXPECT_EQ(flushes_behind(1900), 0u);
  EXPECT_GT(flushes_behind(300), 0u);
}

}  // namespace
}  // namespace ashlar
