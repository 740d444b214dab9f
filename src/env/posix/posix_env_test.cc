#include "env/posix/posix_env.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/fsuid.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <thread>

#include "env/posix/posix_error.h"
#include "env/posix/system_memory.h"

namespace ashlar {
namespace {

using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

class PosixEnvTest : public testing::Test {
 protected:
  PosixEnvTest() {
    std::string pattern = testing::TempDir() + "/ashlar_env_XXXXXX";
    folder_ = mkdtemp(pattern.data());
  }
  ~PosixEnvTest() override { std::filesystem::remove_all(folder_); }

  std::string path(std::string_view name) const { return join_path(folder_, name); }
  std::unique_ptr<File> create(std::string_view name, bool direct = false) {
    return env_->open_file(path(name), {.mode = OpenMode::kCreate, .direct = direct}).value();
  }

  Env* const env_ = real_env();
  std::string folder_;
};

struct FreeAligned {
  void operator()(char* buffer) const { std::free(buffer); }
};

std::unique_ptr<char, FreeAligned> aligned_buffer(std::size_t bytes, char fill) {
  std::unique_ptr<char, FreeAligned> buffer(static_cast<char*>(std::aligned_alloc(4096, bytes)));
  std::memset(buffer.get(), fill, bytes);
  return buffer;
}

TEST_F(PosixEnvTest, NothingWrittenLiesBehindTheEndOfData) {
  const auto file = create("f");
  ASSERT_TRUE(file->allocate(8 << 20).ok());
  for (const uint64_t offset : {0, 3 << 20, (8 << 20) - 1}) {
    ASSERT_TRUE(file->write(offset, "x").ok());
    EXPECT_GT(file->end_of_data(), offset);
    EXPECT_LE(file->end_of_data(), 8u << 20);
  }
}

TEST_F(PosixEnvTest, ReadsBackWhatWasWrittenAnywhere) {
  const auto file = create("f");
  ASSERT_TRUE(file->write(3, "hello").ok());
  EXPECT_EQ(file->size().value(), 8u);
  ASSERT_TRUE(file->sync().ok());
  EXPECT_EQ(read_file(*env_, path("f")).value(), std::string("\0\0\0hello", 8));
  EXPECT_EQ(file->path(), path("f"));
}

TEST_F(PosixEnvTest, ReadBeyondTheEndIsCorruptionWithFileAndOffset) {
  const auto file = create("f");
  ASSERT_TRUE(file->write(0, "abc").ok());
  char to[8];
  EXPECT_TRUE(file->read(0, to, 3).ok());
  const Status status = file->read(1, to, 8);
  EXPECT_TRUE(status.is(StatusCode::kCorruption));
  EXPECT_THAT(status.to_string(), HasSubstr(path("f") + ": ends at 3"));
}

TEST_F(PosixEnvTest, OpenModesTellMissingFromExisting) {
  EXPECT_TRUE(env_->open_file(path("f"), {}).status().is(StatusCode::kNotFound));
  EXPECT_TRUE(env_->open_file(path("f"), {.mode = OpenMode::kReadWrite})
                  .status()
                  .is(StatusCode::kNotFound));
  create("f");
  const Status status = env_->open_file(path("f"), {.mode = OpenMode::kCreate}).status();
  EXPECT_TRUE(status.is(StatusCode::kInvalidArgument));
  EXPECT_THAT(status.to_string(), HasSubstr("open " + path("f") + ": File exists"));
}

TEST_F(PosixEnvTest, AFileThatMayNotGrowIsAsIfTheDiskWereFull) {
  EXPECT_TRUE(posix_error("allocate", "f", EFBIG).is(StatusCode::kNoSpace));
}

TEST_F(PosixEnvTest, ErrorsNameOperationPathAndReason) {
  create("f");
  const auto reader = env_->open_file(path("f"), {}).value();
  const Status status = reader->write(0, "x");
  EXPECT_TRUE(status.is(StatusCode::kIoError));
  EXPECT_THAT(status.to_string(), HasSubstr("write " + path("f") + ": Bad file descriptor"));
}

TEST_F(PosixEnvTest, NothingIsWrittenThroughALink) {
  const std::string outside = path("outside");
  ASSERT_TRUE(replace_file(*env_, outside, "precious").ok());
  ASSERT_EQ(symlink(outside.c_str(), path("link").c_str()), 0);
  EXPECT_FALSE(env_->open_file(path("link"), {.mode = OpenMode::kReadWrite}).ok());
  EXPECT_FALSE(env_->map_file(path("link"), 8).ok());
  const auto lock = env_->lock(path("link"));
  EXPECT_THAT(std::string(lock.status().message()), HasSubstr("a symbolic link"));
  EXPECT_EQ(read_file(*env_, path("link")).value(), "precious");
}

TEST_F(PosixEnvTest, APipeIsNotWaitedFor) {
  ASSERT_EQ(mkfifo(path("pipe").c_str(), 0600), 0);
  for (const OpenMode mode : {OpenMode::kRead, OpenMode::kReadWrite}) {
    EXPECT_TRUE(env_->open_file(path("pipe"), {.mode = mode}).status().is(StatusCode::kIoError));
  }
  EXPECT_FALSE(env_->lock(path("pipe")).ok());
}

TEST_F(PosixEnvTest, FullDiskIsNoSpace) {
  const auto full = env_->open_file("/dev/full", {.mode = OpenMode::kReadWrite});
  ASSERT_TRUE(full.ok()) << full.status().to_string();
  EXPECT_TRUE(full.value()->write(0, "x").is(StatusCode::kNoSpace));
}

TEST_F(PosixEnvTest, ABegunWriteEndsAsAWriteDoes) {
  const auto file = create("f", /*direct=*/true);
  EXPECT_TRUE(file->end_begun().ok());
  const auto first = aligned_buffer(4096, 'a');
  const auto second = aligned_buffer(4096, 'b');
  file->begin_write(4096, {first.get(), 4096});
  ASSERT_TRUE(file->end_begun().ok());
  file->begin_write(0, {second.get(), 4096});
  ASSERT_TRUE(file->end_begun().ok());
  const auto back = aligned_buffer(8192, '-');
  ASSERT_TRUE(file->read(0, back.get(), 8192).ok());
  EXPECT_EQ(std::string(back.get(), 8192), std::string(4096, 'b') + std::string(4096, 'a'));
  file->begin_write(1, {first.get(), 4096});
  EXPECT_TRUE(file->end_begun().is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(file->end_begun().ok());

  const auto full = env_->open_file("/dev/full", {.mode = OpenMode::kReadWrite});
  ASSERT_TRUE(full.ok()) << full.status().to_string();
  full.value()->begin_write(0, "x");
  EXPECT_TRUE(full.value()->end_begun().is(StatusCode::kNoSpace));
}

TEST_F(PosixEnvTest, ABegunSyncEndsAsASyncDoes) {
  const auto file = create("f");
  ASSERT_TRUE(file->write(0, "x").ok());
  file->begin_sync();
  EXPECT_TRUE(file->end_begun().ok());

  const auto device = env_->open_file("/dev/null", {.mode = OpenMode::kReadWrite});
  ASSERT_TRUE(device.ok()) << device.status().to_string();
  ASSERT_FALSE(device.value()->sync().ok());
  device.value()->begin_sync();
  EXPECT_THAT(device.value()->end_begun().to_string(), HasSubstr("sync /dev/null"));
  EXPECT_TRUE(device.value()->end_begun().ok());
}

TEST_F(PosixEnvTest, AFileIsClosedOnlyBehindWhatWasBegun) {
  const auto bytes = aligned_buffer(1 << 20, 'a');
  for (int i = 0; i < 20; ++i) {
    auto file = create("f" + std::to_string(i), /*direct=*/true);
    file->begin_write(0, {bytes.get(), 1 << 20});
    file.reset();
    EXPECT_EQ(std::filesystem::file_size(path("f" + std::to_string(i))), 1u << 20);
  }
}

TEST_F(PosixEnvTest, AllocatingMoreThanTheDiskHasIsNoSpaceOrTooLarge) {
  const auto file = create("f");
  const Status status = file->allocate(uint64_t{1} << 52);
  EXPECT_FALSE(status.ok());
  EXPECT_EQ(file->size().value(), 0u);
}

TEST_F(PosixEnvTest, RunningOutOfDescriptorsIsBusy) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  create("f");
  const rlimit none{.rlim_cur = 0, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const Status opened = env_->open_file(path("f"), {}).status();
  const Status listed = env_->list(folder_).status();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(opened.is(StatusCode::kBusy)) << opened.to_string();
  EXPECT_TRUE(listed.is(StatusCode::kBusy)) << listed.to_string();
}

// As long as it lives.
class FewDescriptors {
 public:
  explicit FewDescriptors(rlim_t count) {
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit few{.rlim_cur = count, .rlim_max = before_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  }
  ~FewDescriptors() { EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before_), 0); }
  FewDescriptors(const FewDescriptors&) = delete;
  FewDescriptors& operator=(const FewDescriptors&) = delete;

 private:
  rlimit before_{};
};

TEST_F(PosixEnvTest, MoreFilesCanBeReadThanTheProcessMayHaveOpen) {
  constexpr int kFiles = 300;
  const auto lock = env_->lock(path("LOCK")).value();
  const FewDescriptors few(100);
  std::vector<std::unique_ptr<File>> files;
  Status failed;
  for (int i = 0; i < kFiles && failed.ok(); ++i) {
    const std::string name = "f" + std::to_string(i);
    failed = create(name)->write(0, name);
    auto opened = env_->open_file(path(name), {.one_of_many = true});
    if (opened.ok()) {
      files.push_back(std::move(*opened));
    } else {
      failed = opened.status();
    }
  }
  for (std::size_t i = 0; i < files.size(); ++i) {
    const std::string name = "f" + std::to_string(i);
    std::string read(name.size(), ' ');
    files[i]->advise(0, name.size(), File::Advice::kNeededSoon);
    if (failed.ok()) failed = files[i]->read(0, read.data(), read.size());
    EXPECT_EQ(read, name);
    EXPECT_EQ(files[i]->size().value(), name.size());
    EXPECT_TRUE(files[i]->write(0, "x").is(StatusCode::kIoError));
  }
  const Status folder = env_->list(folder_).status();  // descriptors are left for others
  // Those that are opened anew say that they are gone, and not that there is no such key.
  const std::string last = "f" + std::to_string(files.size() - 1);
  EXPECT_TRUE(env_->remove(path(last)).ok());
  char byte = 0;
  EXPECT_TRUE(files.back()->read(0, &byte, 1).is(StatusCode::kIoError));
  EXPECT_TRUE(failed.ok()) << failed.to_string();
  EXPECT_TRUE(folder.ok()) << folder.to_string();
  EXPECT_EQ(files.size(), kFiles);
}

class OneOfManyFiles : public PosixEnvTest {
 protected:
  // Each holds its name.
  void open_files(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string name = "f" + std::to_string(i);
      ASSERT_TRUE(create(name)->write(0, name).ok());
      auto opened = env_->open_file(path(name), {.one_of_many = true});
      ASSERT_TRUE(opened.ok()) << opened.status().to_string();
      files_.push_back(std::move(*opened));
    }
  }
  Status read_all() const {
    for (const auto& file : files_) {
      const std::string name = file->path().substr(folder_.size() + 1);
      std::string read(name.size(), ' ');
      Status status = file->read(0, read.data(), read.size());
      if (!status.ok()) return status;
      if (read != name) return Status::corruption(read + " is in " + name);
    }
    return {};
  }
  // How many others can be open at the same time, up to `most`.
  std::size_t open_others(std::size_t most) {
    std::vector<std::unique_ptr<File>> others;
    while (others.size() < most) {
      auto opened = env_->open_file(path("f0"), {});
      if (!opened.ok()) break;
      others.push_back(std::move(*opened));
    }
    return others.size();
  }

  std::vector<std::unique_ptr<File>> files_;
};

TEST_F(OneOfManyFiles, AreNotOpenedAnewInAFolderThatWasReplaced) {
  const auto lock = env_->lock(path("LOCK")).value();
  const FewDescriptors few(100);
  open_files(100);
  ASSERT_TRUE(read_all().ok());
  std::filesystem::remove(path("LOCK"));
  std::ofstream(path("LOCK")).close();
  EXPECT_THAT(read_all().to_string(), HasSubstr("was moved, removed or replaced"));
}

TEST_F(OneOfManyFiles, GiveTheirDescriptorsToWhoeverNeedsThem) {
  const auto lock = env_->lock(path("LOCK")).value();
  const FewDescriptors few(100);
  open_files(45);
  EXPECT_EQ(open_others(80), 80u);
  const Status read = read_all();
  EXPECT_TRUE(read.ok()) << read.to_string();
}

TEST_F(OneOfManyFiles, GiveOneToWhoeverAsksHowMuchMemoryThereIs) {
  const auto lock = env_->lock(path("LOCK")).value();
  const uint64_t memory = process_memory({});
  const FewDescriptors few(100);
  open_files(45);
  std::vector<int> others;
  for (int other = dup(STDERR_FILENO); other >= 0; other = dup(STDERR_FILENO)) {
    others.push_back(other);
  }
  const uint64_t without = process_memory({});
  for (const int other : others) close(other);
  EXPECT_EQ(without, memory);
}

TEST_F(OneOfManyFiles, AreReadWhileTheirDescriptorsAreTaken) {
  const auto lock = env_->lock(path("LOCK")).value();
  const FewDescriptors few(100);
  for (int round = 0; round < 20; ++round) {
    files_.clear();
    for (int i = 0; i < 45; ++i) {
      (void)env_->remove(path("f" + std::to_string(i)));
    }
    open_files(45);
    std::vector<std::thread> readers;
    for (int i = 0; i < 3; ++i) {
      readers.emplace_back([&] {
        const Status read = read_all();
        EXPECT_TRUE(read.ok()) << read.to_string();
      });
    }
    EXPECT_EQ(open_others(70), 70u);
    for (std::thread& reader : readers) reader.join();
  }
}

// The process that holds the lock may remove them at any time.
TEST_F(OneOfManyFiles, StayOpenInAFolderThatOthersWriteTo) {
  const FewDescriptors few(100);
  open_files(60);
  EXPECT_LT(open_others(80), 80u);
  for (const auto& file : files_) ASSERT_TRUE(env_->remove(file->path()).ok());
  char byte = 0;
  EXPECT_TRUE(files_.front()->read(0, &byte, 1).ok());
  const Status gone = files_.back()->read(0, &byte, 1);  // there was no place for it
  EXPECT_TRUE(gone.is(StatusCode::kBusy));
  EXPECT_THAT(gone.to_string(), HasSubstr("ulimit -n"));
}

TEST_F(PosixEnvTest, DirectFilesNeedAlignmentAndWorkOnEveryFileSystem) {
  for (const std::string& place :
       {path("f"), std::string("/dev/shm/ashlar_direct_") + std::to_string(getpid())}) {
    const auto opened = env_->open_file(place, {.mode = OpenMode::kCreate, .direct = true});
    if (!opened.ok() && place != path("f")) continue;  // no shared memory file system here
    const auto& file = opened.value();
    const auto bytes = aligned_buffer(8192, 'a');
    ASSERT_TRUE(file->write(4096, {bytes.get(), 8192}).ok());
    EXPECT_TRUE(file->write(1, {bytes.get(), 4096}).is(StatusCode::kInvalidArgument));
    EXPECT_TRUE(file->write(0, {bytes.get() + 1, 4096}).is(StatusCode::kInvalidArgument));
    EXPECT_TRUE(file->write(0, {bytes.get(), 100}).is(StatusCode::kInvalidArgument));
    const auto back = aligned_buffer(8192, 'b');
    ASSERT_TRUE(file->read(0, back.get(), 8192).ok());
    EXPECT_EQ(back.get()[0], 0);
    EXPECT_EQ(back.get()[4096], 'a');
    EXPECT_TRUE(file->read(8, back.get(), 4096).is(StatusCode::kInvalidArgument));
    EXPECT_TRUE(file->read(8192, back.get(), 8192).is(StatusCode::kCorruption));
    // The file may end inside a page; what is asked for beyond is missing, not an endless loop.
    ASSERT_TRUE(file->truncate(5000).ok());
    EXPECT_TRUE(file->read(4096, back.get(), 4096).is(StatusCode::kCorruption));
    EXPECT_TRUE(env_->remove(place).ok());
  }
}

TEST_F(PosixEnvTest, SyncedWritesWork) {
  for (const bool direct : {false, true}) {
    const std::string name = direct ? "direct" : "plain";
    const auto file = create(name, direct);
    const auto bytes = aligned_buffer(4096, 'x');
    ASSERT_TRUE(file->write_synced(0, {bytes.get(), 4096}).ok());
    EXPECT_EQ(read_file(*env_, path(name)).value(), std::string(4096, 'x'));
  }
}

TEST_F(PosixEnvTest, AllocateGrowsWithZerosAndNeverShrinks) {
  const auto file = create("f");
  ASSERT_TRUE(file->write(0, "abc").ok());
  ASSERT_TRUE(file->allocate(10000).ok());
  EXPECT_EQ(file->size().value(), 10000u);
  EXPECT_EQ(read_file(*env_, path("f")).value(), "abc" + std::string(9997, '\0'));
  ASSERT_TRUE(file->allocate(0).ok());
  ASSERT_TRUE(file->allocate(5).ok());
  EXPECT_EQ(file->size().value(), 10000u);
  ASSERT_TRUE(file->truncate(2).ok());
  EXPECT_EQ(read_file(*env_, path("f")).value(), "ab");
  file->advise(0, 2, File::Advice::kNotNeeded);
}

TEST_F(PosixEnvTest, MappedWritesAreSeenByTheFile) {
  ASSERT_TRUE(create("f")->allocate(8192).ok());
  auto mapping = env_->map_file(path("f"), 8192);
  if (mapping.status().is(StatusCode::kUnsupported)) GTEST_SKIP() << mapping.status().message();
  const auto mapped = std::move(mapping).value();
  EXPECT_EQ(mapped->size(), 8192u);
  mapped->write(5000, "ring");
  EXPECT_EQ(read_file(*env_, path("f")).value().substr(5000, 4), "ring");
  const auto file = env_->open_file(path("f"), {.mode = OpenMode::kReadWrite}).value();
  ASSERT_TRUE(file->write(10, "file").ok());
  EXPECT_EQ(std::string_view(mapped->data() + 10, 4), "file");
}

TEST_F(PosixEnvTest, MappingAMissingOrShortFileFails) {
  EXPECT_TRUE(env_->map_file(path("f"), 10).status().is(StatusCode::kNotFound));
  ASSERT_TRUE(create("f")->allocate(4096).ok());
  EXPECT_TRUE(env_->map_file(path("f"), 4097).status().is(StatusCode::kCorruption));
  EXPECT_TRUE(env_->map_file(path("f"), 0).status().is(StatusCode::kInvalidArgument));
}

TEST_F(PosixEnvTest, FoldersListTheirEntries) {
  ASSERT_TRUE(env_->create_folder(path("d")).ok());
  ASSERT_TRUE(env_->create_folder(path("d")).ok());  // a second time is no error
  create("d/f");
  ASSERT_TRUE(env_->create_folder(path("d/g")).ok());
  std::set<std::pair<std::string, bool>> entries;
  for (const DirectoryEntry& entry : env_->list(path("d")).value()) {
    entries.emplace(entry.name, entry.is_directory);
  }
  EXPECT_THAT(entries, UnorderedElementsAre(std::pair("f", false), std::pair("g", true)));
  EXPECT_TRUE(env_->remove_folder(path("d")).is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(env_->create_folder(path("d/f")).is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(env_->create_folder(path("missing/x")).is(StatusCode::kNotFound));
  EXPECT_TRUE(env_->list(path("missing")).status().is(StatusCode::kNotFound));
  EXPECT_TRUE(env_->sync_folder(path("d")).ok());
  EXPECT_FALSE(env_->sync_folder(path("d/f")).ok());
  EXPECT_TRUE(env_->remove(path("d/f")).ok());
  EXPECT_TRUE(env_->remove_folder(path("d/g")).ok());
  EXPECT_TRUE(env_->remove_folder(path("d")).ok());
}

// As the folder above a service's own may be.
TEST_F(PosixEnvTest, AFolderThatMayOnlyBePassedThroughNeedsNoSync) {
  constexpr uid_t kNobody = 65534;
  const auto sync_with = [&](mode_t mode) {
    EXPECT_EQ(chmod(folder_.c_str(), mode), 0);
    const int own = setfsuid(kNobody);  // of root, who may do anything; others stay who they are
    Status synced = env_->sync_folder(folder_);
    setfsuid(own);
    EXPECT_EQ(chmod(folder_.c_str(), 0700), 0);
    return synced;
  };
  EXPECT_TRUE(sync_with(0111).ok());
  EXPECT_FALSE(sync_with(0333).ok());
}

// As by a restore beside a service that still runs.
TEST_F(PosixEnvTest, NothingIsChangedInAFolderThatReplacedALockedOne) {
  ASSERT_TRUE(env_->create_folder(path("d")).ok());
  create("d/own");
  const auto lock = env_->lock(path("d/LOCK")).value();
  ASSERT_TRUE(env_->rename(path("d"), path("moved")).ok());
  const Status gone = env_->remove(path("d/own"));
  EXPECT_TRUE(gone.is(StatusCode::kIoError)) << gone.to_string();
  std::filesystem::create_directory(path("d"));
  std::ofstream(path("d/LOCK")).close();
  std::ofstream(path("d/own")).close();
  EXPECT_THAT(env_->remove(path("d/own")).to_string(), HasSubstr("was moved, removed or replaced"));
  EXPECT_FALSE(env_->rename(path("d/own"), path("d/other")).ok());
  EXPECT_FALSE(env_->link(path("d/own"), path("d/other")).ok());
  EXPECT_FALSE(env_->link(path("d/own"), path("outside")).ok());
  EXPECT_FALSE(env_->open_file(path("d/other"), {.mode = OpenMode::kCreate}).ok());
  EXPECT_FALSE(env_->open_file(path("d/own"), {.mode = OpenMode::kReadWrite}).ok());
  EXPECT_TRUE(env_->open_file(path("d/own"), {.mode = OpenMode::kRead}).ok());
  EXPECT_FALSE(env_->lock(path("d/LOCK")).ok());
  EXPECT_TRUE(env_->exists(path("d/own")).value());
  std::filesystem::remove_all(path("d"));
  ASSERT_TRUE(env_->rename(path("moved"), path("d")).ok());
  EXPECT_TRUE(env_->remove(path("d/own")).ok());
}

TEST_F(PosixEnvTest, WhoRemovesTheFileThatHeHasLockedGoesOn) {
  const auto lock = env_->lock(path("x.lock")).value();
  ASSERT_TRUE(env_->remove(path("x.lock")).ok());
  EXPECT_TRUE(env_->lock(path("y.lock")).ok());
  create("f");
  EXPECT_TRUE(env_->remove(path("f")).ok());
}

TEST_F(PosixEnvTest, RemovingATreeFollowsNoLink) {
  ASSERT_TRUE(env_->create_folder(path("kept")).ok());
  create("kept/f");
  ASSERT_TRUE(env_->create_folder(path("tree")).ok());
  ASSERT_TRUE(env_->create_folder(path("tree/inner")).ok());
  create("tree/inner/f");
  std::filesystem::create_directory_symlink(path("kept"), path("tree/link"));
  std::filesystem::create_directory_symlink(path("kept"), path("link"));
  std::filesystem::create_symlink(path("missing"), path("dangling"));
  for (const char* name : {"tree", "link", "dangling", "missing"}) {
    EXPECT_TRUE(env_->remove_tree(path(name)).ok()) << name;
    EXPECT_FALSE(std::filesystem::exists(std::filesystem::symlink_status(path(name)))) << name;
  }
  EXPECT_TRUE(env_->exists(path("kept/f")).value());
}

TEST_F(PosixEnvTest, RenameLinkAndRemove) {
  ASSERT_TRUE(create("a")->write(0, "A").ok());
  ASSERT_TRUE(create("b")->write(0, "B").ok());
  ASSERT_TRUE(env_->link(path("a"), path("c")).ok());
  EXPECT_TRUE(env_->link(path("a"), path("b")).is(StatusCode::kInvalidArgument));
  EXPECT_TRUE(env_->link(path("missing"), path("d")).is(StatusCode::kNotFound));
  ASSERT_TRUE(env_->rename(path("a"), path("b")).ok());
  EXPECT_TRUE(env_->rename(path("a"), path("b")).is(StatusCode::kNotFound));
  EXPECT_EQ(read_file(*env_, path("b")).value(), "A");
  EXPECT_EQ(read_file(*env_, path("c")).value(), "A");
  EXPECT_FALSE(env_->exists(path("a")).value());
  EXPECT_TRUE(env_->exists(path("b")).value());
  EXPECT_FALSE(env_->exists(path("b/x")).value());
  ASSERT_TRUE(env_->remove(path("b")).ok());
  EXPECT_TRUE(env_->remove(path("b")).is(StatusCode::kNotFound));
}

TEST_F(PosixEnvTest, ReplaceFileWritesAllAndLeavesNothingElse) {
  ASSERT_TRUE(replace_file(*env_, path("f"), "one").ok());
  create("f.new");  // left by a crash
  ASSERT_TRUE(replace_file(*env_, path("f"), "two").ok());
  EXPECT_EQ(read_file(*env_, path("f")).value(), "two");
  EXPECT_EQ(env_->list(folder_).value().size(), 1u);
  EXPECT_TRUE(replace_file(*env_, path("missing/f"), "x").is(StatusCode::kNotFound));
}

TEST_F(PosixEnvTest, LockExcludesASecondHolderInTheSameProcess) {
  auto lock = env_->lock(path("LOCK"));
  ASSERT_TRUE(lock.ok());
  const Status second = env_->lock(path("LOCK")).status();
  EXPECT_TRUE(second.is(StatusCode::kBusy));
  EXPECT_THAT(second.to_string(), HasSubstr("locked by process " + std::to_string(getpid())));
  std::move(lock).value().reset();
  EXPECT_TRUE(env_->lock(path("LOCK")).ok());
}

// Runs `body` in a child process and returns what it returns.
template <typename Body>
int in_child(const Body& body) {
  const pid_t child = fork();
  if (child == 0) _exit(body());
  int state = 0;
  waitpid(child, &state, 0);
  return WIFEXITED(state) ? WEXITSTATUS(state) : -1;
}

TEST_F(PosixEnvTest, LockExcludesAnotherProcessAndNamesTheHolder) {
  const auto lock = env_->lock(path("LOCK")).value();
  const std::string holder = "locked by process " + std::to_string(getpid());
  EXPECT_EQ(in_child([&] {
              const Status status = env_->lock(path("LOCK")).status();
              if (!status.is(StatusCode::kBusy)) return 1;
              return status.message().find(holder) == std::string_view::npos ? 2 : 0;
            }),
            0);
}

TEST_F(PosixEnvTest, LockDiesWithTheProcess) {
  EXPECT_EQ(in_child([&] {
              const auto lock = env_->lock(path("LOCK"));
              return lock.ok() ? 0 : 1;
            }),
            0);
  EXPECT_TRUE(env_->lock(path("LOCK")).ok());
}

TEST_F(PosixEnvTest, ForkedChildDoesNotKeepTheLock) {
  auto lock = env_->lock(path("LOCK")).value();
  int ready[2];
  int finish[2];
  ASSERT_EQ(pipe(ready), 0);
  ASSERT_EQ(pipe(finish), 0);
  const pid_t child = fork();
  if (child == 0) {
    close(finish[1]);
    lock.reset();  // must not end the lock of the parent
    char byte = 'r';
    if (write(ready[1], &byte, 1) != 1) _exit(1);
    _exit(read(finish[0], &byte, 1) == 0 ? 0 : 1);
  }
  char byte = 0;
  ASSERT_EQ(read(ready[0], &byte, 1), 1);
  EXPECT_TRUE(env_->lock(path("LOCK")).status().is(StatusCode::kBusy));
  lock.reset();
  EXPECT_TRUE(env_->lock(path("LOCK")).ok());  // though the child lives
  for (const int end : {ready[0], ready[1], finish[0], finish[1]}) close(end);
  int state = 0;
  waitpid(child, &state, 0);
  EXPECT_EQ(state, 0);
}

TEST_F(PosixEnvTest, ClocksGoForwardAndRandomNumbersDiffer) {
  const uint64_t wall = env_->wall_clock_us();
  const uint64_t monotonic = env_->monotonic_ns();
  EXPECT_GT(wall, 1'600'000'000'000'000u);
  env_->sleep(std::chrono::milliseconds(20));
  EXPECT_GE(env_->monotonic_ns(), monotonic + 20'000'000);
  EXPECT_GT(env_->wall_clock_us(), wall);
  std::set<uint64_t> numbers;
  for (int i = 0; i < 100; ++i) numbers.insert(env_->random());
  EXPECT_EQ(numbers.size(), 100u);
}

TEST(Paths, JoinAndParent) {
  EXPECT_EQ(join_path("a", "b"), "a/b");
  EXPECT_EQ(join_path("a/", "b"), "a/b");
  EXPECT_EQ(join_path("", "b"), "b");
  EXPECT_EQ(parent_folder("a/b"), "a");
  EXPECT_EQ(parent_folder("a/b/"), "a");
  EXPECT_EQ(parent_folder("a"), ".");
  EXPECT_EQ(parent_folder("/a"), "/");
  EXPECT_EQ(parent_folder("/"), "/");
}

TEST_F(PosixEnvTest, AVolumeHasASizeAlsoForAFolderThatIsNotThereYet) {
  const uint64_t bytes = env_->volume_bytes(folder_);
  EXPECT_GT(bytes, uint64_t{1} << 20);
  EXPECT_EQ(env_->volume_bytes(path("not there yet")), bytes);
  EXPECT_EQ(env_->volume_bytes("/no folder/at all"), UINT64_MAX);
}

// A key must not outlive its time by a tick of the system.
TEST(PosixEnv, TheWallClockIsNotBehind) {
  using std::chrono::duration_cast;
  using std::chrono::microseconds;
  using std::chrono::system_clock;
  const auto exact = [] {
    const auto now = system_clock::now().time_since_epoch();
    return static_cast<uint64_t>(duration_cast<microseconds>(now).count());
  };
  for (int i = 0; i < 20'000; ++i) {
    const uint64_t before = exact();
    const uint64_t read = real_env()->wall_clock_us();
    ASSERT_GE(read, before);
    ASSERT_LE(read, exact());
    const uint64_t tick_us = real_env()->last_tick_us();  // perhaps of a tick behind `read`
    ASSERT_LE(tick_us, exact());
    const uint64_t tick_ns = real_env()->last_monotonic_tick_ns();
    ASSERT_LE(tick_ns, real_env()->monotonic_ns());
    ASSERT_LT(real_env()->monotonic_ns() - tick_ns, 60'000'000'000u);
  }
}

}  // namespace
}  // namespace ashlar
