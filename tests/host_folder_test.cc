// The database as a guest of its host: signals, child processes, other users, a user's files in the
// folder, and a folder that is taken away.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "ashlar/database.h"
#include "ashlar/repair.h"
#include "env/posix/posix_env.h"
#include "env/posix/writer_thread.h"
#include "env/thread_pool.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::host_folder_test {
namespace {

class HostFolder : public testing::Test {
 protected:
  using Files = std::map<std::string, std::string>;
  using Path = std::filesystem::path;

  HostFolder() { options_.memory_budget = Options::kMinimumMemoryBudget; }

  std::unique_ptr<Database> open(const std::string& path) const {
    return Database::open(path, options_).value();
  }
  std::unique_ptr<Database> open_with_key() const {
    auto database = open(path_);
    EXPECT_OK(database->set("key", "value"));
    return database;
  }
  void plant(const Files& files) const {
    std::filesystem::create_directory(path_);
    for (const auto& [name, bytes] : files) write_file_bytes(Path(path_) / name, bytes);
  }
  void expect_unchanged(const Files& files) const {
    for (const auto& [name, bytes] : files)
      EXPECT_EQ(file_bytes(Path(path_) / name), bytes) << name;
  }
  void remove_files_ending_in(std::string_view suffix) const {
    for (const std::string& name : files_ending_in(path_, suffix)) {
      std::filesystem::remove(Path(path_) / name);
    }
  }
  // The ways in which an open database can lose its WAL.
  std::map<std::string, std::function<void()>> losses() const {
    const auto replace_with_copy = [this] {
      std::filesystem::remove_all(folder_ / "old");
      std::filesystem::rename(path_, folder_ / "old");
      std::filesystem::copy(folder_ / "old", path_);
    };
    return {{"folder removed", [this] { std::filesystem::remove_all(path_); }},
            {"folder replaced", replace_with_copy},
            {"WAL unlinked", [this] { remove_files_ending_in(".log"); }}};
  }
  // A database with one key whose background threads have made all their files.
  std::unique_ptr<Database> open_fresh_and_idle() const {
    std::filesystem::remove_all(path_);
    auto database = open_with_key();
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
    return database;
  }

  const TemporaryFolder folder_;
  const std::string path_ = folder_ / "db";
  Options options_;
};

// By thread id; bit n - 1 stands for signal n.
std::map<std::string, uint64_t> blocked_signals_of_threads() {
  std::map<std::string, uint64_t> masks;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream status(task.path() / "status");
    for (std::string line; std::getline(status, line);) {
      if (!line.starts_with("SigBlk:")) continue;
      masks[task.path().filename()] = std::stoull(line.substr(line.find('\t')), nullptr, 16);
    }
  }
  return masks;
}

TEST_F(HostFolder, BackgroundThreadsBlockAsynchronousSignalsOnly) {
  // ThreadSanitizer starts a thread of its own with the first one, and blocks every signal there.
  const WriterThread first;
  const auto before = blocked_signals_of_threads();
  const auto database = open_with_key();
  ThreadPool pool(3);
  pool.run(3, [](std::size_t) {});
  const WriterThread writer;
  // glibc blocks every signal in a thread until that has started.
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  const auto masks = blocked_signals_of_threads();
  ASSERT_GE(masks.size(), before.size() + 6);  // three of the database, and the three above
  const std::string own = std::to_string(gettid());
  EXPECT_EQ(masks.at(own), before.at(own));
  for (const auto& [thread, mask] : masks) {
    if (before.contains(thread)) continue;
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGCHLD, SIGUSR1, SIGALRM, SIGRTMIN}) {
      EXPECT_EQ(mask >> (signal - 1) & 1, 1U) << signal;
    }
    for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
      EXPECT_EQ(mask >> (signal - 1) & 1, 0U) << signal;
    }
  }
}

// As posix_spawn() and vfork() do, it runs no fork handlers, so the child shares every descriptor.
pid_t fork_without_handlers() {
  return static_cast<pid_t>(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0));
}

TEST_F(HostFolder, TheLockEndsWhileAChildSharesItsDescriptor) {
  auto database = open_with_key();
  const pid_t child = fork_without_handlers();
  ASSERT_GE(child, 0);
  if (child == 0) {
    pause();
    _exit(0);
  }
  database.reset();
  EXPECT_OK(Database::open(path_, options_));
  kill(child, SIGKILL);
  EXPECT_EQ(waitpid(child, nullptr, 0), child);
}

TEST_F(HostFolder, AChildDoesNotReleaseItsParentsLock) {
  auto lock = real_env()->lock(folder_ / "LOCK").value();
  for (const auto make_child : std::array<pid_t (*)(), 2>{fork, fork_without_handlers}) {
    const pid_t child = make_child();
    if (child == 0) {
      lock.reset();
      _exit(0);
    }
    ASSERT_EQ(waitpid(child, nullptr, 0), child);
    EXPECT_CODE(real_env()->lock(folder_ / "LOCK"), kBusy);
  }
}

TEST_F(HostFolder, NewFilesTakeTheFoldersOwner) {
  constexpr uid_t kUser = 12345;
  constexpr gid_t kGroup = 23456;
  if (chown(folder_.path().c_str(), kUser, kGroup) != 0) GTEST_SKIP() << "needs root";
  options_.log_archive = folder_ / "backups/log";
  auto database = open_with_key();
  ASSERT_OK(database->flush());
  ASSERT_OK(database->backup(folder_ / "backups"));
  ASSERT_OK(database->checkpoint(folder_ / "checkpoint"));
  database.reset();
  ASSERT_OK(restore_backup(folder_ / "backups", folder_ / "restored", {}));
  RepairReport report;
  ASSERT_OK(repair(path_, folder_ / "repaired", {}, &report));
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder_.path())) {
    struct stat state{};
    ASSERT_EQ(stat(entry.path().c_str(), &state), 0);
    EXPECT_EQ(state.st_uid, kUser) << entry.path();
    EXPECT_EQ(state.st_gid, kGroup) << entry.path();
  }
}

TEST_F(HostFolder, InAFolderOfRootsNewFilesTakeTheDatabasesOwner) {
  constexpr uid_t kUser = 12345;
  open_with_key().reset();
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    if (chown(entry.path().c_str(), kUser, kUser) != 0) GTEST_SKIP() << "needs root";
  }
  ASSERT_OK(open_with_key()->flush());
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    struct stat state{};
    ASSERT_EQ(stat(entry.path().c_str(), &state), 0);
    EXPECT_EQ(state.st_uid, kUser) << entry.path();
  }
}

mode_t mode_of(const std::filesystem::path& path) {
  return static_cast<mode_t>(std::filesystem::status(path).permissions());
}

void expect_modes(const std::filesystem::path& folder, mode_t of_folder, mode_t of_files) {
  EXPECT_EQ(mode_of(folder), of_folder) << folder;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (!entry.is_directory()) {
      EXPECT_EQ(mode_of(entry), of_files) << entry.path();
    }
  }
}

class HostFolderModes : public HostFolder {
 protected:
  ~HostFolderModes() override { umask(before_); }

 private:
  const mode_t before_ = umask(0022);
};

TEST_F(HostFolderModes, FollowTheUmaskAndGiveOthersNothing) {
  for (const mode_t mask : {0002U, 0022U, 0027U, 0077U}) {
    std::filesystem::remove_all(path_);
    umask(mask);
    EXPECT_OK(open_with_key()->flush());
    expect_modes(path_, 0770 & ~mask, 0660 & ~mask);
  }
}

TEST_F(HostFolderModes, AnExistingFolderKeepsItsOwn) {
  for (const mode_t mode : {0755U, 02775U}) {
    std::filesystem::remove_all(path_);
    std::filesystem::create_directory(path_);
    ASSERT_EQ(chmod(path_.c_str(), mode), 0);
    EXPECT_OK(open_with_key()->flush());
    expect_modes(path_, mode, 0640);
  }
}

TEST_F(HostFolderModes, APublicDatabaseStaysPublicButItsCopiesAreNot) {
  open_with_key();
  ASSERT_EQ(chmod(path_.c_str(), 0755), 0);
  for (const auto& entry : std::filesystem::directory_iterator(path_))
    ASSERT_EQ(chmod(entry.path().c_str(), 0644), 0);
  auto database = open_with_key();
  ASSERT_OK(database->flush());
  ASSERT_OK(database->backup(folder_ / "backups"));
  ASSERT_OK(database->checkpoint(folder_ / "checkpoint"));
  database.reset();
  ASSERT_OK(restore_backup(folder_ / "backups", folder_ / "restored"));
  RepairReport report;
  ASSERT_OK(repair(path_, folder_ / "repaired", {}, &report));
  expect_modes(path_, 0755, 0644);
  for (const char* copy : {"backups", "restored", "repaired"})
    expect_modes(folder_ / copy, 0750, 0640);
  EXPECT_EQ(mode_of(folder_ / "checkpoint"), 0750U);  // its tables are links to the original's
}

TEST_F(HostFolderModes, ACopyInAGroupsFolderIsForThatGroup) {
  if (geteuid() != 0) GTEST_SKIP() << "needs another group";
  constexpr gid_t kGroup = 4321;
  const auto database = open_with_key();
  for (const auto& [name, mode] : {std::pair("team", 02775U), std::pair("public", 0755U)}) {
    const std::string place = folder_ / name;
    std::filesystem::create_directory(place);
    ASSERT_EQ(chown(place.c_str(), 0, kGroup), 0);
    ASSERT_EQ(chmod(place.c_str(), mode), 0);
    ASSERT_OK(database->checkpoint(place + "/copy"));
    EXPECT_EQ(mode_of(place + "/copy") & 0777, mode == 0755 ? 0700U : 0750U);
  }
}

TEST_F(HostFolder, ADatabaseIsMadeBesideIncidentalEntries) {
  const Files files{{".gitkeep", ""},
                    {".DS_Store", "Bud1"},
                    {"Thumbs.db", "x"},
                    {"20261229.log", ""},
                    {"20261229.table", ""}};
  plant(files);
  std::filesystem::create_directory(path_ + "/lost+found");
  open_with_key();
  EXPECT_EQ(open(path_)->get("key").value(), "value");
  expect_unchanged(files);
  EXPECT_TRUE(std::filesystem::exists(path_ + "/lost+found"));
}

TEST_F(HostFolder, CopiesAreMadeAtTheRootOfAFreshVolume) {
  for (const char* volume : {"backups", "checkpoint", "restored", "repaired"}) {
    std::filesystem::create_directories(Path(folder_ / volume) / "lost+found");
  }
  auto database = open_with_key();
  ASSERT_OK(database->flush());
  ASSERT_OK(database->backup(folder_ / "backups"));
  ASSERT_OK(database->checkpoint(folder_ / "checkpoint"));
  EXPECT_CODE(database->checkpoint(folder_ / "checkpoint"), kInvalidArgument);
  database.reset();
  ASSERT_OK(restore_backup(folder_ / "backups", folder_ / "restored", {}));
  RepairReport report;
  ASSERT_OK(repair(path_, folder_ / "repaired", {}, &report));
  for (const char* volume : {"checkpoint", "restored", "repaired"}) {
    EXPECT_EQ(open(folder_ / volume)->get("key").value(), "value");
    EXPECT_TRUE(std::filesystem::exists(Path(folder_ / volume) / "lost+found"));
  }
}

TEST_F(HostFolder, AUsersBinaryFileInANewFolderIsKept) {
  for (const char* name : {"20261229.log", "20261229.table", "202612.values", "MANIFEST-202612"}) {
    const Files files{{name, "\x1f\x8b\x08 compressed"}};
    plant(files);
    EXPECT_CODE(Database::open(path_, options_), kInvalidArgument);
    expect_unchanged(files);
    std::filesystem::remove_all(path_);
  }
}

TEST_F(HostFolder, AUsersFilesWithNumberedNamesAreIgnoredAndKept) {
  Files files;
  uint64_t date = 20261201;
  for (const std::string& bytes :
       {std::string(), std::string("08:15 started\n"), std::string("\x1f\x8b\x08 compressed"),
        std::string(8192, '\0')}) {
    const std::string number = std::to_string(date++);
    for (const char* type : {".log", ".table", ".values", ".sort"}) files[number + type] = bytes;
    files["MANIFEST-" + number] = bytes;
  }
  auto database = open_with_key();
  ASSERT_OK(database->flush());
  // Numbers that the database is about to use.
  for (int number = 12; number < 40; ++number) {
    files["0000" + std::to_string(number) + (number % 2 == 0 ? ".log" : ".table")] = "notes\n";
  }
  plant(files);
  for (int round = 0; round < 3; ++round) {
    ASSERT_OK(database->set("key" + std::to_string(round), "value"));
    ASSERT_OK(database->compact());
    EXPECT_TRUE(database->verify().value().problems.empty());
    ASSERT_OK(Database::close(std::move(database)));
    database = open(path_);
  }
  database.reset();
  options_.read_only = true;
  EXPECT_EQ(open(path_)->count().value(), 4U);
  RepairReport report;
  ASSERT_OK(repair(path_, folder_ / "repaired", {}, &report));
  EXPECT_TRUE(report.complete()) << report.to_text();
  expect_unchanged(files);
}

TEST_F(HostFolder, CrashLeftoversAreStillRemoved) {
  ASSERT_OK(open_with_key()->flush());
  const std::string table = file_bytes(Path(path_) / files_ending_in(path_, ".table").front());
  const Files leftovers{{"000900.table", table.substr(0, 100)},
                        {"000901.table", ""},
                        {"005000.values", std::string(8192, '\0')},
                        {"005001.log", std::string(8192, '\0')},
                        {"000020.log", ""},
                        {"MANIFEST-000021", ""},
                        {"9876543210987654321.sort", "rows"}};
  plant(leftovers);
  EXPECT_EQ(open(path_)->get("key").value(), "value");
  for (const auto& [name, bytes] : leftovers) {
    EXPECT_FALSE(std::filesystem::exists(Path(path_) / name)) << name;
  }
}

TEST_F(HostFolder, AnOverwrittenSegmentIsStillCorruption) {
  for (const std::size_t bytes : {0, 10, 1 << 20}) {
    std::filesystem::remove_all(path_);
    open_with_key();
    plant({{files_ending_in(path_, ".log").front(), std::string(bytes, 'x')}});
    EXPECT_CODE(Database::open(path_, options_), kCorruption);
  }
}

TEST_F(HostFolder, EveryDurableCallReportsALostLog) {
  const std::map<std::string, std::function<Status(std::unique_ptr<Database>&)>> calls{
      {"set", [](auto& database) { return database->set("later", "value"); }},
      {"sync", [](auto& database) { return database->sync(); }},
      {"flush", [](auto& database) { return database->flush(); }},
      {"close", [](auto& database) { return Database::close(std::move(database)); }}};
  for (const auto& [loss, lose] : losses()) {
    for (const auto& [name, call] : calls) {
      SCOPED_TRACE(testing::Message() << loss << ", " << name);
      auto database = open_fresh_and_idle();
      lose();
      const Status status = call(database);
      EXPECT_NE(status.message().find("removed or replaced"), std::string::npos);
      if (database == nullptr) continue;
      EXPECT_CODE(database->set("last", "value"), kReadOnly);
      EXPECT_EQ(database->get("key").value(), "value");
      EXPECT_CODE(Database::close(std::move(database)), kReadOnly);
    }
  }
}

TEST_F(HostFolder, UnsyncedWritesStopSoonAfterTheLogIsLost) {
  options_.durability = Durability::kProcess;
  const auto database = open_fresh_and_idle();
  // A small WAL has closed its files, and the write that reopens them finds the loss itself.
  ASSERT_OK(database->set("large", std::string(128 << 10, 'v')));
  remove_files_ending_in(".log");
  Status status;
  for (int i = 0; i < 500 && status.ok(); ++i) {
    status = database->set("later", "value");
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  EXPECT_CODE(status, kReadOnly);
}

TEST_F(HostFolder, ClosingReportsAnyMissingFile) {
  for (const char* suffix : {"CURRENT", ".table"}) {
    auto database = open_fresh_and_idle();
    ASSERT_OK(database->compact());
    remove_files_ending_in(suffix);
    EXPECT_CODE(Database::close(std::move(database)), kIoError);
  }
}

TEST_F(HostFolder, TheDestructorLogsALostFolder) {
  std::string logged;
  options_.logger = [&](LogLevel, std::string_view message) { logged += message; };
  auto database = open_fresh_and_idle();
  std::filesystem::remove_all(path_);
  database.reset();
  EXPECT_NE(logged.find("removed or replaced"), std::string::npos) << logged;
}

}  // namespace
}  // namespace ashlar::host_folder_test
