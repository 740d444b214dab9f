#include "env/new_folder.h"

#include <gtest/gtest.h>

#include "base/try.h"
#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

Status write_new(Env& env, const std::string& path, const std::string& bytes) {
  auto file = env.open_file(path, {.mode = OpenMode::kCreate});
  if (!file.ok()) return file.status();
  if (Status written = (*file)->write(0, bytes); !written.ok()) return written;
  return (*file)->sync();
}

TEST(NewFolder, IsThereOnlyOncePublished) {
  SimEnv sim(1);
  {
    auto folder = NewFolder::create(sim, "/a/");
    ASSERT_TRUE(folder.ok());
    ASSERT_TRUE(write_new(sim, join_path((*folder)->path(), "file"), "x").ok());
    EXPECT_FALSE(sim.exists("/a").value());
    ASSERT_TRUE((*folder)->publish().ok());
  }
  EXPECT_EQ(sim.contents("/a/file").value(), "x");
  EXPECT_EQ(sim.list("/").value().size(), 1u);
}

TEST(NewFolder, GivenUpLeavesNothing) {
  SimEnv sim(1);
  {
    auto folder = NewFolder::create(sim, "/a");
    ASSERT_TRUE(folder.ok());
    ASSERT_TRUE(sim.create_folder(join_path((*folder)->path(), "inside")).ok());
    ASSERT_TRUE(write_new(sim, join_path((*folder)->path(), "inside/file"), "x").ok());
  }
  EXPECT_TRUE(sim.list("/").value().empty());
}

TEST(NewFolder, ReplacesWhatAnEarlierAttemptLeftAndNothingElse) {
  SimEnv sim(1);
  ASSERT_TRUE(sim.create_folder("/a.ashlar-partial").ok());
  ASSERT_TRUE(write_new(sim, "/a.ashlar-partial/old", "x").ok());
  EXPECT_TRUE(NewFolder::create(sim, "/a").ok());
  ASSERT_TRUE(sim.create_folder("/b").ok());
  EXPECT_TRUE(NewFolder::create(sim, "/b").status().is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(NewFolder::create(sim, "").status().is(StatusCode::kInvalidArgument));
}

TEST(NewFolder, TwoAtOnceDoNotDisturbEachOther) {
  SimEnv sim(1);
  auto first = NewFolder::create(sim, "/a");
  ASSERT_TRUE(first.ok());
  ASSERT_TRUE(write_new(sim, join_path((*first)->path(), "file"), "x").ok());
  EXPECT_TRUE(NewFolder::create(sim, "/a").status().is(StatusCode::kBusy));
  ASSERT_TRUE((*first)->publish().ok());
  first->reset();
  EXPECT_EQ(sim.contents("/a/file").value(), "x");
  EXPECT_TRUE(NewFolder::create(sim, "/a").status().is(StatusCode::kInvalidArgument));
  EXPECT_EQ(sim.list("/").value().size(), 1u);
}

TEST(NewFolder, IsWholeOrNotThereAfterPowerLoss) {  // [FOLDER-1]
  SimEnv sim(1);
  {
    auto folder = NewFolder::create(sim, "/a");
    ASSERT_TRUE(folder.ok());
    for (const char* name : {"1", "2", "3"}) {
      ASSERT_TRUE(
          write_new(sim, join_path((*folder)->path(), name), std::string(9000, *name)).ok());
    }
    ASSERT_TRUE((*folder)->publish().ok());
  }
  SimCrash crash = sim.crash_points();
  SimRandom random(7);
  bool seen_whole = false;
  for (std::size_t position = 0; position <= crash.operation_count(); ++position) {
    crash.advance_to(position);
    for (int i = 0; i < 30; ++i) {
      const auto after = sim.restart(crash.image(crash.random_fates(&random)), 1);
      if (!after->exists("/a").value()) continue;
      seen_whole = true;
      for (const char* name : {"1", "2", "3"}) {
        ASSERT_EQ(after->contents(join_path("/a", name)).value_or(""), std::string(9000, *name));
      }
    }
  }
  EXPECT_TRUE(seen_whole);
}

Status fill_volume(Env& env) {
  ASHLAR_TRY_ASSIGN(const auto folder, NewFolder::create(env, "/volume"));
  for (const char* name : {"1", "CURRENT", "2"}) {
    ASHLAR_TRY(write_new(env, join_path(folder->path(), name), std::string(9000, *name)));
  }
  return folder->publish();
}

void expect_filled_volume(SimEnv& sim) {
  for (const char* name : {"1", "CURRENT", "2"}) {
    ASSERT_EQ(sim.contents(join_path("/volume", name)).value_or(""), std::string(9000, *name));
  }
  ASSERT_TRUE(sim.exists("/volume/lost+found").value());
}

void make_volume(SimEnv& sim) {
  ASSERT_TRUE(sim.create_folder("/volume").ok());
  ASSERT_TRUE(sim.create_folder("/volume/lost+found").ok());
  ASSERT_TRUE(sim.sync_folder("/volume").ok());
  ASSERT_TRUE(sim.sync_folder("/").ok());
}

TEST(NewFolder, FillsAFreshVolumeButNoOccupiedOne) {  // [FOLDER-2]
  SimEnv sim(1);
  make_volume(sim);
  ASSERT_TRUE(write_new(sim, "/volume/1", "mine").ok());
  EXPECT_TRUE(fill_volume(sim).is(StatusCode::kInvalidArgument));
  EXPECT_EQ(sim.contents("/volume/1").value(), "mine");
  ASSERT_TRUE(sim.remove("/volume/1").ok());
  {
    const auto given_up = NewFolder::create(sim, "/volume");
    ASSERT_TRUE(given_up.ok());
    EXPECT_TRUE(fill_volume(sim).is(StatusCode::kBusy));
  }
  EXPECT_EQ(sim.list("/volume").value().size(), 1u);
  ASSERT_TRUE(fill_volume(sim).ok());
  EXPECT_TRUE(fill_volume(sim).is(StatusCode::kInvalidArgument));
  expect_filled_volume(sim);
  EXPECT_EQ(sim.list("/volume").value().size(), 4u);
}

TEST(NewFolder, AVolumeIsWholeOrCanBeFilledAgainAfterPowerLoss) {  // [FOLDER-2]
  SimEnv sim(1);
  make_volume(sim);
  const std::size_t first = sim.crash_points().operation_count();
  ASSERT_TRUE(fill_volume(sim).ok());
  SimCrash crash = sim.crash_points();
  SimRandom random(7);
  for (std::size_t position = first; position <= crash.operation_count(); ++position) {
    SCOPED_TRACE(position);
    crash.advance_to(position);
    for (int i = 0; i < 30; ++i) {
      const auto after = sim.restart(crash.image(crash.random_fates(&random)), 1);
      if (!after->exists("/volume/CURRENT").value()) {
        ASSERT_LT(position, crash.operation_count());
        const Status filled = fill_volume(*after);
        ASSERT_TRUE(filled.ok()) << filled.to_string();
      }
      ASSERT_NO_FATAL_FAILURE(expect_filled_volume(*after));
    }
  }
}

}  // namespace
}  // namespace ashlar
