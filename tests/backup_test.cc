// Backups and what is made of them: the state of the moment at which they were taken, or, with the
// archived log, of any moment behind it; whole, or not there.
#include "ashlar/backup.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "ashlar/database.h"
#include "care/backup_index.h"
#include "env/posix/posix_env.h"
#include "support/expect.h"
#include "support/layered_database.h"
#include "support/power_loss.h"
#include "support/random.h"
#include "support/random_faults.h"
#include "support/recipe.h"
#include "support/temporary_folder.h"

namespace ashlar::backup_test {
namespace {

class Backup : public testing::Test {
 protected:
  Backup() : sim_(1) {
    sim_.record_history(false);
    expected_ = make_layered_database(sim_, "/db", Compression::kLz4, 21);
    open();
  }

  void open(const std::string& archive = "") {
    database_.reset();
    Options options = layered_options(sim_);
    options.log_archive = archive;
    auto opened = Database::open("/db", options);
    ASSERT_OK(opened);
    database_ = std::move(*opened);
  }
  RestoreOptions options(uint64_t number = 0) {
    RestoreOptions options;
    options.number = number;
    options.memory_budget = std::size_t{64} << 20;
    options.env = &sim_;
    return options;
  }
  Contents restored(const RestoreOptions& how) {
    EXPECT_OK(sim_.remove_tree("/restored"));
    const auto report = restore_backup("/backup", "/restored", how);
    EXPECT_OK(report);
    return report.ok() ? open_and_read(sim_, "/restored") : Contents{};
  }
  void change(uint64_t seed, int count) {
    Random random(seed);
    for (int i = 0; i < count; ++i) {
      const std::string key = "key" + std::to_string(10'000 + random.below(3000));
      if (random.one_in(4)) {
        ASSERT_OK(database_->del(key));
        expected_.erase(key);
      } else {
        const std::string value =
            Recipe{random.next(), static_cast<uint32_t>(random.below(3000))}.make();
        ASSERT_OK(database_->set(key, value));
        expected_[key] = value;
      }
    }
  }

  // Adds the index of a backup with a file of a tebibyte, which isn't there.
  void pretend_to_share_much(uint64_t number) {
    BackupIndex index;
    index.files.push_back(
        {"000001.table", "000001-0000000000000001-00000001.table", {uint64_t{1} << 40, 0}});
    ASSERT_OK(sim_.create_folder(backup_path("/backup", number)));
    ASSERT_OK(replace_file(sim_, backup_path("/backup", number) + "/BACKUP", index.encode()));
  }

  SimEnv sim_;
  Contents expected_;
  std::unique_ptr<Database> database_;
};

TEST_F(Backup, IsRestoredAsItWas) {
  const auto made = database_->backup("/backup");
  ASSERT_OK(made);
  EXPECT_EQ(made->number, 1u);
  EXPECT_EQ(made->new_bytes, made->bytes);
  const Contents then = expected_;
  change(1, 200);
  ASSERT_OK(database_->compact());
  EXPECT_TRUE(restored(options()) == then);
}

TEST_F(Backup, ASecondOneCopiesOnlyWhatIsNew) {
  ASSERT_OK(database_->compact());
  const auto first = database_->backup("/backup");
  ASSERT_OK(first);
  const Contents then = expected_;
  ASSERT_OK(database_->set("one more", "1"));
  expected_["one more"] = "1";
  const auto second = database_->backup("/backup");
  ASSERT_OK(second);
  EXPECT_EQ(second->number, 2u);
  EXPECT_LT(second->new_bytes, second->bytes - first->bytes / 8);
  EXPECT_TRUE(restored(options(1)) == then);
  EXPECT_TRUE(restored(options(2)) == expected_);
  EXPECT_TRUE(restored(options()) == expected_);
  const auto listed = list_backups("/backup", &sim_);
  ASSERT_OK(listed);
  ASSERT_EQ(listed->size(), 2u);
  EXPECT_EQ((*listed)[1].last_sequence, second->last_sequence);
  EXPECT_GE((*listed)[1].taken_us, (*listed)[0].taken_us);
}

TEST_F(Backup, OfWhatHasNotChangedCopiesNextToNothing) {
  change(3, 500);
  ASSERT_OK(database_->backup("/backup"));
  const auto second = database_->backup("/backup");
  ASSERT_OK(second);
  EXPECT_LT(second->new_bytes, 32u << 10);
  EXPECT_TRUE(restored(options()) == expected_);
}

TEST_F(Backup, IsNotMadeOfDamage) {
  ASSERT_OK(database_->backup("/backup"));
  change(4, 1000);
  ASSERT_OK(database_->compact());
  const Contents then = expected_;
  int damaged = 0;
  for (const std::string& path : sim_.files_below("/db")) {
    if (!path.ends_with(".table") && !path.ends_with(".values")) continue;
    SCOPED_TRACE(path);
    const uint64_t bits = sim_.contents(path).value().size() * 8;
    // A table ends with a page's own checksum.
    for (const uint64_t bit : {bits / 2, path.ends_with(".table") ? bits - 1 : bits / 2}) {
      ASSERT_OK(sim_.flip_bit(path, bit));
      const Status status = database_->backup("/backup").status();
      EXPECT_TRUE(status.is(StatusCode::kCorruption)) << status.to_string();
      EXPECT_NE(status.message().find(path), std::string_view::npos) << status.to_string();
      ASSERT_OK(sim_.flip_bit(path, bit));
    }
    ++damaged;
  }
  EXPECT_GE(damaged, 2);
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_TRUE(restored(options()) == then);
}

TEST_F(Backup, CopiesAnewWhatSomebodyHasCut) {
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  const std::string shared = sim_.files_below("/backup/shared").front();
  {
    auto file = sim_.open_file(shared, {.mode = OpenMode::kReadWrite});
    ASSERT_OK(file);
    ASSERT_OK((*file)->truncate(sim_.contents(shared).value().size() / 2));
  }
  EXPECT_FALSE(restore_backup("/backup", "/restored", options()).ok());
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_TRUE(restored(options(1)) == expected_);
  EXPECT_TRUE(restored(options(2)) == expected_);
}

TEST_F(Backup, CopiesAnewWhatHasRotted) {
  ASSERT_OK(database_->compact());
  const auto first = database_->backup("/backup");
  ASSERT_OK(first);
  const std::vector<std::string> files = sim_.files_below("/backup/shared");
  ASSERT_OK(sim_.flip_bit(files.front(), 50'000));
  const auto second = database_->backup("/backup");
  ASSERT_OK(second);
  EXPECT_LT(second->new_bytes, first->bytes);
  EXPECT_TRUE(restored(options(1)) == expected_);
  EXPECT_TRUE(restored(options(2)) == expected_);
  EXPECT_EQ(sim_.files_below("/backup/shared"), files);
}

TEST_F(Backup, ReadsInTurnWhatIsTooMuchToReadAtOnce) {
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  pretend_to_share_much(2);
  ASSERT_OK(sim_.flip_bit(sim_.files_below("/backup/shared").front(), 50'000));
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_CODE(restore_backup("/backup", "/restored", options(1)), kCorruption);
  for (int i = 1; i < 32; ++i) ASSERT_OK(database_->backup("/backup"));
  EXPECT_TRUE(restored(options(1)) == expected_);
}

TEST_F(Backup, CopiesAnewAtOnceWhatVerifyFoundDamaged) {
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  pretend_to_share_much(2);
  ASSERT_OK(sim_.flip_bit(sim_.files_below("/backup/shared").front(), 50'000));
  const auto problems = verify_backups("/backup", &sim_);
  ASSERT_OK(problems);
  EXPECT_EQ(problems->size(), 2U);  // the other is what we only pretend to have
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_TRUE(restored(options(1)) == expected_);
}

// A cable, say, or memory.
TEST_F(Backup, KeepsWhatOnlySeemedDamaged) {
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  const std::vector<std::string> files = sim_.files_below("/backup/shared");
  ASSERT_OK(sim_.flip_bit(files.front(), 50'000));
  ASSERT_OK(verify_backups("/backup", &sim_));
  ASSERT_OK(sim_.flip_bit(files.front(), 50'000));
  const auto second = database_->backup("/backup");
  ASSERT_OK(second);
  EXPECT_LT(second->new_bytes, 32U << 10);
  EXPECT_EQ(sim_.files_below("/backup/shared"), files);
}

TEST_F(Backup, OneWithoutItsIndexIsInNobodysWay) {
  ASSERT_OK(database_->backup("/backup"));
  const Contents then = expected_;
  change(2, 300);
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  const std::string index = sim_.contents("/backup/000001/BACKUP").value();
  ASSERT_OK(sim_.erase("/backup/000001/BACKUP"));

  std::vector<BackupInfo> readable;
  const Status listed = list_backups("/backup", &sim_, &readable).status();
  EXPECT_TRUE(listed.is(StatusCode::kCorruption)) << listed.to_string();
  EXPECT_NE(listed.message().find("/backup/000001"), std::string_view::npos) << listed.to_string();
  EXPECT_EQ(readable.size(), 1u);
  const auto problems = verify_backups("/backup", &sim_);
  ASSERT_OK(problems);
  EXPECT_EQ(problems->size(), 1u);
  const auto third = database_->backup("/backup");
  ASSERT_OK(third);
  EXPECT_EQ(third->number, 3u);
  EXPECT_TRUE(restored(options()) == expected_);

  // What it alone has is still there.
  ASSERT_OK(replace_file(sim_, "/backup/000001/BACKUP", index));
  EXPECT_TRUE(restored(options(1)) == then);
}

TEST(BackupOnDisk, AnIndexOrArchiveOfAnyLengthIsReadWithLittleMemory) {
  const TemporaryFolder folder;
  Options opening;
  opening.memory_budget = Options::kMinimumMemoryBudget;
  opening.log_archive = folder.path() + "/backup/log";
  ASSERT_OK(
      Database::open(folder.path() + "/db", opening).value()->backup(folder.path() + "/backup"));
  for (const char* name : {"/backup/000001/BACKUP", "/backup/log/ARCHIVE"}) {
    const auto file = real_env()->open_file(folder.path() + name, {.mode = OpenMode::kReadWrite});
    ASSERT_OK(file);
    ASSERT_OK((*file)->truncate(uint64_t{1} << 40));
  }
  EXPECT_CODE(list_backups(folder.path() + "/backup"), kCorruption);
  EXPECT_CODE(Database::open(folder.path() + "/db", opening), kCorruption);
}

TEST_F(Backup, ByAReaderNeedsNothingThatTheWriterRemovesMeanwhile) {
  ASSERT_OK(database_->compact());
  Options options = layered_options(sim_);
  options.read_only = true;
  const auto reader = Database::open("/db", options);
  ASSERT_OK(reader);
  const Contents then = expected_;
  change(5, 1000);
  ASSERT_OK(database_->compact());
  ASSERT_OK((*reader)->backup("/backup"));
  EXPECT_TRUE(restored(this->options()) == then);
}

TEST_F(Backup, WhatARemovedOneAloneNamedGoesWithTheNext) {
  ASSERT_OK(database_->backup("/backup"));
  change(2, 300);
  ASSERT_OK(database_->compact());
  ASSERT_OK(database_->backup("/backup"));
  const std::size_t files = sim_.files_below("/backup/shared").size();
  ASSERT_OK(sim_.remove_tree("/backup/000001"));
  const auto third = database_->backup("/backup");
  ASSERT_OK(third);
  EXPECT_EQ(third->number, 3u);
  EXPECT_LT(sim_.files_below("/backup/shared").size(), files);
  EXPECT_TRUE(restored(options(2)) == expected_);
  EXPECT_TRUE(restored(options(3)) == expected_);
  const auto problems = verify_backups("/backup", &sim_);
  ASSERT_OK(problems);
  EXPECT_TRUE(problems->empty()) << problems->front();
}

TEST_F(Backup, LeavesAloneWhatIsNotItsOwn) {
  ASSERT_OK(sim_.create_folder("/backup"));
  ASSERT_OK(sim_.create_folder("/backup/shared"));
  for (const char* name : {"thesis.doc", "000001.log", "000012-notes.table"}) {
    ASSERT_OK(sim_.open_file(std::string("/backup/shared/") + name, {.mode = OpenMode::kCreate}));
  }
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_TRUE(sim_.exists("/backup/shared/thesis.doc").value());
  EXPECT_TRUE(sim_.exists("/backup/shared/000001.log").value());
  EXPECT_TRUE(sim_.exists("/backup/shared/000012-notes.table").value());
}

TEST_F(Backup, OfTwoDatabasesMayLieTogether) {
  ASSERT_OK(database_->backup("/backup"));
  SimEnv& sim = sim_;
  const Contents other = make_layered_database(sim, "/other", Compression::kLz4, 22);
  auto second = Database::open("/other", layered_options(sim));
  ASSERT_OK(second);
  ASSERT_OK((*second)->backup("/backup"));
  EXPECT_TRUE(restored(options(1)) == expected_);
  EXPECT_TRUE(restored(options(2)) == other);
}

TEST_F(Backup, EveryFlippedBitIsFoundByVerifyAndKeepsRestoreFromEnding) {
  ASSERT_OK(database_->backup("/backup"));
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  for (const std::string& path : sim_.files_below("/backup")) {
    if (path.ends_with("LOCK")) continue;
    const std::string bytes = sim_.contents(path).value();
    const uint64_t bit = random.below(bytes.size() * 8);
    ASSERT_OK(sim_.flip_bit(path, bit));
    const auto problems = verify_backups("/backup", &sim_);
    ASSERT_OK(problems);
    ASSERT_EQ(problems->size(), 1u) << path;
    EXPECT_NE(problems->front().find(path), std::string::npos) << problems->front();
    const Status status = restore_backup("/backup", "/restored", options()).status();
    EXPECT_TRUE(status.is(StatusCode::kCorruption) || status.is(StatusCode::kUnsupported))
        << path << ": " << status.to_string();
    EXPECT_FALSE(sim_.exists("/restored").value());
    ASSERT_OK(sim_.flip_bit(path, bit));
  }
  EXPECT_TRUE(restored(options()) == expected_);
}

TEST_F(Backup, BadCallsAreRefused) {
  EXPECT_CODE(list_backups("/backup", &sim_), kNotFound);
  EXPECT_CODE(restore_backup("/backup", "/restored", options()), kNotFound);
  ASSERT_OK(database_->backup("/backup"));
  EXPECT_CODE(restore_backup("/backup", "/restored", options(7)), kNotFound);
  EXPECT_CODE(restore_backup("/backup", "/db", options()), kInvalidArgument);
  RestoreOptions early = options();
  early.to_us = 1;
  EXPECT_CODE(restore_backup("/backup", "/restored", early), kNotFound);
  early.to_us = UINT64_MAX;
  EXPECT_CODE(restore_backup("/backup", "/restored", early), kNotFound);  // no archive
  const auto lock = sim_.lock("/backup/LOCK");
  EXPECT_CODE(database_->backup("/backup"), kBusy);
  const auto files = sim_.list("/db").value().size();
  EXPECT_CODE(database_->backup("/db"), kInvalidArgument);
  EXPECT_EQ(sim_.list("/db").value().size(), files);
}

TEST_F(Backup, CutShortByPowerLossIsWholeOrNotThereAndHarmsNoOther) {
  ASSERT_OK(database_->backup("/backup"));
  const Contents then = expected_;
  change(3, 200);
  ASSERT_OK(database_->flush());
  sim_.record_history(true);
  ASSERT_OK(database_->backup("/backup"));
  at_power_losses(sim_, 60, test_seed(), [&](SimEnv& after) {
    RestoreOptions first = options(1);
    first.env = &after;
    ASSERT_OK(restore_backup("/backup", "/first", first));
    EXPECT_TRUE(open_and_read(after, "/first") == then);
    {
      const auto again = Database::open("/db", layered_options(after));
      ASSERT_OK(again);
      EXPECT_TRUE(contents_of(**again) == expected_);
      const bool whole = after.exists("/backup/000002").value();
      const auto made = (*again)->backup("/backup");
      ASSERT_OK(made);
      EXPECT_EQ(made->number, whole ? 3u : 2u);
    }
    const auto problems = verify_backups("/backup", &after);
    ASSERT_OK(problems);
    EXPECT_TRUE(problems->empty()) << problems->front();
    RestoreOptions second = options(2);
    second.env = &after;
    ASSERT_OK(restore_backup("/backup", "/second", second));
    EXPECT_TRUE(open_and_read(after, "/second") == expected_);
  });
}

TEST_F(Backup, ARestoreCutShortLeavesNoHalfDatabase) {
  ASSERT_OK(database_->backup("/backup"));
  sim_.record_history(true);
  ASSERT_OK(restore_backup("/backup", "/restored", options()));
  at_power_losses(sim_, 40, test_seed(), [&](SimEnv& after) {
    if (!after.exists("/restored").value()) {
      RestoreOptions again = options();
      again.env = &after;
      ASSERT_OK(restore_backup("/backup", "/restored", again));
    }
    EXPECT_TRUE(open_and_read(after, "/restored") == expected_);
  });
}

TEST_F(Backup, AnyFailingCallEndsInAnErrorAndHarmsNothing) {
  ASSERT_OK(database_->backup("/backup"));
  const Contents then = expected_;
  change(4, 100);
  ASSERT_OK(database_->flush());
  const auto attempt = [&] {
    (void)database_->backup("/backup").ok();
    (void)restore_backup("/backup", "/restored", options()).ok();
  };
  const auto check = [&] {
    const auto problems = verify_backups("/backup", &sim_);
    ASSERT_OK(problems);
    ASSERT_TRUE(problems->empty()) << problems->front();
    if (!sim_.exists("/restored").value()) return;
    const Contents found = open_and_read(sim_, "/restored");
    ASSERT_TRUE(found == expected_ || found == then);
    ASSERT_OK(sim_.remove_tree("/restored"));
  };
  at_random_faults(sim_, 60, 25, {"backup", "restored"}, attempt, check);
  EXPECT_TRUE(restored(options(1)) == then);
}

// --- To a moment ---------------------------------------------------------------------------------

class ToAMoment : public Backup {
 protected:
  ToAMoment() { open("/backup/log"); }

  // Writes for a while, and notes what there was at some moments.
  void live(uint64_t seed, int rounds) {
    Random random(seed);
    for (int round = 0; round < rounds; ++round) {
      sim_.advance(std::chrono::seconds(10));
      change(random.next(), 150);
      if (random.one_in(3)) {
        const std::string huge = Recipe{random.next(), (1 << 20) + 5000}.make();
        const std::string key = "huge" + std::to_string(random.below(3));
        ASSERT_OK(database_->set(key, huge));
        expected_[key] = huge;
      }
      if (random.one_in(4)) {
        const std::string from = "key" + std::to_string(10'000 + random.below(2900));
        ASSERT_OK(database_->del_range(from, from + "~"));
        expected_.erase(expected_.lower_bound(from), expected_.lower_bound(from + "~"));
      }
      sim_.advance(std::chrono::seconds(10));
      moments_[sim_.wall_clock_us()] = expected_;
      if (random.one_in(4)) {
        ASSERT_OK(database_->compact());
      }
      if (random.one_in(5)) open("/backup/log");
      sim_.run_background();
    }
  }
  // Everything that was written goes to the archive.
  void finish_log() {
    sim_.advance(std::chrono::seconds(10));
    for (int i = 0; i < 3; ++i) {
      open("/backup/log");
      ASSERT_OK(database_->set("end", std::to_string(i)));
      ASSERT_OK(database_->flush());
    }
  }

  // Uses the database on a machine that came up again, until the log of the time before is in the
  // archive. What there was at first, and a moment at which it was.
  static Contents live_on(SimEnv& after, uint64_t* moment) {
    Options opening = layered_options(after);
    opening.log_archive = "/backup/log";
    Contents first;
    for (int again = 0; again < 3; ++again) {
      const auto opened = Database::open("/db", opening);
      EXPECT_OK(opened);
      if (!opened.ok()) break;
      if (again == 0) {
        first = contents_of(**opened);
        after.advance(std::chrono::seconds(1));
        *moment = after.wall_clock_us();
        after.advance(std::chrono::seconds(1));
      }
      EXPECT_OK((*opened)->set("later", "x"));
      EXPECT_OK((*opened)->flush());
    }
    return first;
  }
  Contents restored_on(SimEnv& after, uint64_t moment) {
    RestoreOptions how = options();
    how.env = &after;
    how.to_us = moment;
    EXPECT_OK(restore_backup("/backup", "/restored", how));
    return open_and_read(after, "/restored");
  }

  std::map<uint64_t, Contents> moments_;
};

TEST_F(ToAMoment, EveryMomentBehindABackupComesBack) {
  ASSERT_OK(database_->backup("/backup"));
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  live(seed, 12);
  ASSERT_OK(database_->backup("/backup"));
  live(seed + 1, 8);
  finish_log();
  ASSERT_FALSE(HasFailure());
  for (const auto& [moment, contents] : moments_) {
    RestoreOptions how = options();
    how.to_us = moment;
    ASSERT_TRUE(restored(how) == contents) << moment;
  }
  // From the first backup, past the second.
  RestoreOptions how = options(1);
  how.to_us = moments_.rbegin()->first;
  EXPECT_TRUE(restored(how) == moments_.rbegin()->second);
}

TEST_F(ToAMoment, TheArchiveLosesNothingToPowerCuts) {
  ASSERT_OK(database_->backup("/backup"));
  const Contents then = expected_;
  sim_.record_history(true);
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  for (int round = 0; round < 4; ++round) {
    sim_.advance(std::chrono::seconds(10));
    change(seed + static_cast<uint64_t>(round), 120);
    ASSERT_OK(database_->set("huge", Recipe{seed, 1 << 20}.make()));
    ASSERT_OK(database_->sync());
    open("/backup/log");
    ASSERT_OK(database_->flush());
  }
  at_power_losses(sim_, 40, seed, [&](SimEnv& after) {
    uint64_t moment = 0;
    const Contents now = live_on(after, &moment);
    ASSERT_TRUE(restored_on(after, moment) == now);
  });
}

TEST_F(ToAMoment, ADamagedOrMissingSegmentIsAnError) {
  ASSERT_OK(database_->backup("/backup"));
  live(5, 4);
  finish_log();
  std::vector<std::string> segments;
  for (const std::string& path : sim_.files_below("/backup/log")) {
    if (path.ends_with(".log")) segments.push_back(path);
  }
  ASSERT_GE(segments.size(), 3u);
  RestoreOptions how = options();
  how.to_us = UINT64_MAX;
  ASSERT_OK(restore_backup("/backup", "/whole", how));
  const std::string& segment = segments[segments.size() - 2];
  const std::string bytes = sim_.contents(segment).value();
  ASSERT_OK(sim_.erase(segment));
  EXPECT_CODE(restore_backup("/backup", "/restored", how), kCorruption);
  EXPECT_FALSE(sim_.exists("/restored").value());
}

// Written to without its archive, the database leaves a gap there.
TEST_F(ToAMoment, AGapIsInTheWayOnlyOfWhatLiesBehindIt) {
  ASSERT_OK(database_->backup("/backup"));
  live(6, 3);
  finish_log();
  const auto [moment, contents] = *moments_.begin();
  for (const uint64_t seed : {7U, 8U}) {  // the second opening removes the log of the first
    open();
    change(seed, 150);
    ASSERT_OK(database_->flush());
  }
  finish_log();
  RestoreOptions how = options();
  how.to_us = moment;
  EXPECT_TRUE(restored(how) == contents);
  how.to_us = UINT64_MAX;
  ASSERT_OK(sim_.remove_tree("/restored"));
  EXPECT_CODE(restore_backup("/backup", "/restored", how), kCorruption);
}

TEST_F(ToAMoment, AClockThatWasWrongForAWhileHidesNothing) {
  for (const int hours : {1, -1}) {
    SCOPED_TRACE(hours);
    ASSERT_OK(database_->backup("/backup"));
    sim_.advance(std::chrono::minutes(10));
    change(1, 100);
    const uint64_t right = sim_.wall_clock_us();
    sim_.set_wall_clock_us(right + static_cast<uint64_t>(hours * 3'600'000'000));
    change(2, 5);
    sim_.set_wall_clock_us(right + 1'000'000);
    change(3, 100);
    const Contents then = expected_;
    const uint64_t moment = sim_.wall_clock_us();
    sim_.advance(std::chrono::minutes(10));
    change(4, 100);
    sim_.set_wall_clock_us(sim_.wall_clock_us() - 1'800'000'000);
    change(5, 5);
    sim_.advance(std::chrono::minutes(60));
    open("/backup/log");
    RestoreOptions how = options();
    how.to_us = moment;
    const auto report = restore_backup("/backup", "/reported", how);
    ASSERT_OK(report);
    EXPECT_LE(report->reached_us, moment);
    ASSERT_OK(sim_.remove_tree("/reported"));
    EXPECT_TRUE(restored(how) == then);
  }
}

// Its log is still there when the archive is.
TEST_F(ToAMoment, OneShortSessionWithoutTheArchiveIsNoGap) {
  ASSERT_OK(database_->backup("/backup"));
  live(6, 3);
  open();
  change(7, 150);
  ASSERT_OK(database_->flush());
  open("/backup/log");
  RestoreOptions how = options();
  how.to_us = UINT64_MAX;
  EXPECT_TRUE(restored(how) == expected_);
}

TEST_F(ToAMoment, SessionsWithoutTheArchiveThatWroteNothingAreNoGap) {
  for (const bool at_once : {true, false}) {
    ASSERT_OK(database_->backup("/backup"));
    if (!at_once) live(6, 3);
    ASSERT_OK(database_->flush());
    for (int i = 0; i < 5; ++i) open();
    open("/backup/log");
    change(7, 150);
    open("/backup/log");
    RestoreOptions how = options();
    how.to_us = UINT64_MAX;
    EXPECT_TRUE(restored(how) == expected_);
    ASSERT_OK(sim_.remove_tree("/restored"));
  }
}

// Both go on from the same place in the log, with the same names of files.
TEST_F(ToAMoment, TwoRestoredFromOneBackupShareNoArchive) {
  ASSERT_OK(database_->backup("/backup"));
  Options opening = layered_options(sim_);
  opening.log_archive = "/archive";
  ASSERT_OK(restore_backup("/backup", "/first", options()));
  ASSERT_OK(Database::open("/first", opening));
  ASSERT_OK(restore_backup("/backup", "/second", options()));
  EXPECT_CODE(Database::open("/second", opening), kInvalidArgument);
}

// The new one goes on where the backup was taken; the log there is that of the old one.
TEST_F(ToAMoment, ARestoredDatabaseIsNotTakenForTheFormerOne) {
  ASSERT_OK(database_->backup("/backup"));
  ASSERT_OK(restore_backup("/backup", "/new", options()));
  change(1, 20);
  database_.reset();
  {
    const auto restored = Database::open("/new", layered_options(sim_));
    ASSERT_OK(restored);
    ASSERT_OK((*restored)->backup("/backup"));
  }
  RestoreOptions how = options();
  how.to_us = UINT64_MAX;
  const Status refused = restore_backup("/backup", "/restored", how).status();
  EXPECT_TRUE(refused.is(StatusCode::kInvalidArgument)) << refused.to_string();
  EXPECT_NE(refused.message().find("000002"), std::string_view::npos) << refused.to_string();
  how.number = 1;
  EXPECT_TRUE(restored(how) == expected_);
}

// The clock's ticks are milliseconds apart.
TEST(RestoringANotedTime, LeavesOutWhatCameRightBehindIt) {
  const TemporaryFolder folder;
  Options opening;
  opening.memory_budget = Options::kMinimumMemoryBudget;
  opening.durability = Durability::kProcess;
  opening.log_archive = folder.path() + "/archive";
  uint64_t noted = 0;
  {
    const auto database = Database::open(folder.path() + "/db", opening).value();
    ASSERT_OK(database->backup(folder.path() + "/backup"));
    ASSERT_OK(database->set("key", "value"));
    std::this_thread::sleep_for(std::chrono::microseconds(10));
    noted = real_env()->wall_clock_us();
    std::this_thread::sleep_for(std::chrono::microseconds(10));
    ASSERT_OK(database->del("key"));
  }
  for (int again = 0; again < 3; ++again) {  // until the segment is in the archive
    const auto database = Database::open(folder.path() + "/db", opening).value();
    ASSERT_OK(database->set("later", "x"));
    ASSERT_OK(database->flush());
  }
  RestoreOptions how;
  how.to_us = noted;
  how.log_archive = opening.log_archive;
  ASSERT_OK(restore_backup(folder.path() + "/backup", folder.path() + "/restored", how));
  const auto restored = Database::open(folder.path() + "/restored").value();
  EXPECT_EQ(restored->get("key").value(), "value");
}

TEST_F(ToAMoment, ABackupYoungerThanTheArchiveNeedsNothingOfIt) {
  for (uint64_t round = 0; round < 4; ++round) {
    change(round, 150);
    if (round % 2 == 1) open("/backup/log");
    ASSERT_OK(database_->flush());
    ASSERT_OK(database_->backup("/backup"));
    RestoreOptions how = options();
    how.to_us = UINT64_MAX;
    EXPECT_TRUE(restored(how) == expected_) << round;
  }
}

TEST_F(ToAMoment, ABackupOutlivesAPowerCutRightBehindIt) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  sim_.record_history(true);
  change(seed, 100);
  ASSERT_OK(database_->backup("/backup"));
  SimRandom random(seed);
  for (uint64_t cut = 0; cut < 20; ++cut) {
    SimCrash crash = sim_.crash_points();
    crash.advance_to(crash.operation_count());
    const auto after = sim_.restart(crash.image(crash.random_fates(&random)), cut);
    after->record_history(false);
    uint64_t moment = 0;
    const Contents now = live_on(*after, &moment);
    ASSERT_TRUE(restored_on(*after, moment) == now);
  }
}

TEST_F(ToAMoment, TheArchiveHasWhatWasFlushedRightBeforeACrash) {
  ASSERT_OK(database_->backup("/backup"));
  sim_.advance(std::chrono::seconds(10));
  change(1, 100);
  ASSERT_OK(database_->flush());
  const auto after = sim_.after_kill(2);
  uint64_t moment = 0;
  const Contents now = live_on(*after, &moment);
  EXPECT_TRUE(restored_on(*after, moment) == now);
}

// Nothing of it is in tables.
TEST_F(ToAMoment, TheArchiveHasWhatWasWrittenBeforeTheDatabaseWasClosed) {
  ASSERT_OK(database_->backup("/backup"));
  for (uint64_t session = 1; session <= 3; ++session) {
    sim_.advance(std::chrono::seconds(10));
    change(session, 20);
    database_.reset();
    RestoreOptions how = options();
    how.to_us = UINT64_MAX;
    EXPECT_TRUE(restored(how) == expected_) << session;
    open("/backup/log");
  }
}

TEST_F(ToAMoment, TheArchiveHasWhatWasWrittenBeforeACrashOnceItIsOpenedAnew) {
  ASSERT_OK(database_->backup("/backup"));
  sim_.advance(std::chrono::seconds(10));
  change(1, 20);
  const auto after = sim_.after_kill(2);
  Options opening = layered_options(*after);
  opening.log_archive = "/backup/log";
  ASSERT_OK(Database::open("/db", opening));
  EXPECT_TRUE(restored_on(*after, UINT64_MAX) == expected_);
}

// Segments that were made ahead and not used would be a gap in the archive.
TEST_F(ToAMoment, TheArchiveHasNothingThatWasNeverUsed) {
  ASSERT_OK(database_->backup("/backup"));
  sim_.advance(std::chrono::seconds(10));
  change(1, 900);
  sim_.run_background();
  const auto after = sim_.after_kill(2);
  Options opening = layered_options(*after);
  opening.log_archive = "/backup/log";
  ASSERT_OK(Database::open("/db", opening));
  EXPECT_FALSE(restored_on(*after, UINT64_MAX).empty());
}

TEST_F(ToAMoment, AnArchiveBelongsToOneDatabase) {
  ASSERT_OK(database_->backup("/backup"));
  auto other = Database::open("/other", layered_options(sim_));
  ASSERT_OK(other);
  other->reset();
  Options options = layered_options(sim_);
  options.log_archive = "/backup/log";
  EXPECT_CODE(Database::open("/other", options), kInvalidArgument);
}

// A service that lost its disk, and begins anew with the options that it always had.
TEST_F(ToAMoment, ANewDatabaseLeavesTheFilesOfOthersAlone) {
  ASSERT_OK(database_->backup("/backup"));
  sim_.advance(std::chrono::seconds(10));
  change(1, 20);
  database_.reset();
  for (const char* others : {"/backup/log", "/db"}) {
    const auto before = sim_.files_below(others);
    std::vector<std::string> contents;
    for (const std::string& path : before) contents.push_back(sim_.contents(path).value());
    Options options = layered_options(sim_);
    options.log_archive = others;
    EXPECT_CODE(Database::open("/new", options), kInvalidArgument);
    EXPECT_FALSE(sim_.exists("/new").value());
    ASSERT_EQ(sim_.files_below(others), before);
    for (std::size_t i = 0; i < before.size(); ++i) {
      EXPECT_TRUE(sim_.contents(before[i]).value() == contents[i]) << before[i];
    }
  }
}

TEST_F(ToAMoment, WithoutItsArchiveTheDatabaseKeepsItsLog) {
  sim_.inject({.call = SimCall::kLink, .lasting = true});
  sim_.inject({.call = SimCall::kOpen, .lasting = true, .path_part = "backup/log"});
  for (int i = 0; i < 6; ++i) {
    change(static_cast<uint64_t>(i), 1500);
    ASSERT_OK(database_->flush());
  }
  uint64_t kept = 0;
  for (const std::string& path : sim_.files_below("/db")) kept += path.ends_with(".log");
  EXPECT_GE(kept, 5u);
  sim_.clear_faults();
  change(9, 10);
  ASSERT_OK(database_->flush());
  uint64_t left = 0;
  for (const std::string& path : sim_.files_below("/db")) left += path.ends_with(".log");
  EXPECT_LT(left, kept);
}

}  // namespace
}  // namespace ashlar::backup_test
