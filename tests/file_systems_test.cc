// The database on real file systems that are copy-on-write, lack fallocate, or refuse mappings or
// direct I/O. Needs root and a loop device; where they are missing, the tests are skipped.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <tuple>

#include "support/acknowledged_writers.h"
#include "support/expect.h"
#include "support/loop_disk.h"
#include "support/recipe.h"

namespace ashlar::file_systems_test {
namespace {

struct TestedVolume {
  FileSystem file_system;
  uint64_t mebibytes = 0;  // near the least that it can have
};

void PrintTo(const TestedVolume& volume, std::ostream* out) {
  *out << volume.file_system.name;
}

std::vector<TestedVolume> tested_volumes() {
  const std::string ext4 = FileSystem().make;
  const std::string loop = "mount -o loop image mounted";
  const std::string below = "mkdir below && mount -o loop image below && ";
  const std::string overlay = below +
                              "mkdir lower below/upper below/work && mount -t overlay overlay "
                              "-o lowerdir=lower,upperdir=below/upper,workdir=below/work mounted";
  const std::string btrfs = "mkfs.btrfs -q image";
  return {
      {{}, 64},
      {{"ext3", "mkfs.ext3 -q -F image", loop}, 64},
      {{"btrfs", btrfs, loop}, 128},
      {{"xfs", "mkfs.xfs -q -m reflink=1 image", loop}, 300},
      {{"xfs_without_reflinks", "mkfs.xfs -q -m reflink=0 image", loop}, 300},
      // The device is detached when it is unmounted.
      {{"xfs_with_16k_sectors", "mkfs.xfs -q -b size=16k -s size=16k image",
        "device=$(losetup --find --show --sector-size 16384 image) && "
        "{ mount $device mounted; status=$?; losetup --detach $device; exit $status; }"},
       512},
      {{"tmpfs", "true", "mount -t tmpfs -o size=$BYTES tmpfs mounted"}, 64},
      {{"overlay_on_ext4", ext4, overlay}, 64},
      {{"overlay_on_btrfs", btrfs, overlay}, 128},
      {{"fuse_with_direct_io", ext4, below + "bindfs -o direct_io below mounted"}, 64},
  };
}

class OnFileSystem : public testing::TestWithParam<std::tuple<TestedVolume, Durability>> {
 protected:
  void SetUp() override {
    if (!disk_.lacking().empty()) GTEST_SKIP() << "lacking: " << disk_.lacking();
    ASSERT_TRUE(disk_.mounted());
  }
  static Durability durability() { return std::get<1>(GetParam()); }
  std::string folder() const { return disk_.folder() + "/db"; }

  void open() {
    database_.reset();
    Options options;
    options.durability = durability();
    options.memory_budget = Options::kMinimumMemoryBudget;
    auto opened = Database::open(folder(), options);
    ASSERT_OK(opened);
    database_ = std::move(*opened);
  }
  static std::string value(uint64_t number) { return Recipe{number, 20'000}.make(); }
  Status set_next() {
    Status status = database_->set("key" + std::to_string(count_), value(count_));
    if (status.ok()) ++count_;
    return status;
  }
  // Takes all free space with another file.
  void fill_disk() const {
    const int file = ::open(other().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    ASSERT_GE(file, 0);
    off_t reserved = 0;
    for (off_t step = 64 << 20; step >= 4096; step /= 4) {
      while (fallocate(file, 0, reserved, step) == 0) reserved += step;
    }
    for (std::size_t bytes = 1 << 20; bytes >= 1024; bytes /= 32) {
      const std::string piece(bytes, 'x');
      while (write(file, piece.data(), bytes) > 0) {
      }
    }
    close(file);
  }
  // Writes get kNoSpace, reads go on, and writes resume when there is space.
  void run_into_full_disk() {
    fill_disk();
    Status status;
    while (status.ok()) status = set_next();
    EXPECT_CODE(status, kNoSpace);
    expect_all();
    std::filesystem::remove(other());
    sync_disk();
    for (int attempt = 0; attempt < 300 && status.is(StatusCode::kNoSpace); ++attempt) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      status = set_next();
    }
    EXPECT_OK(status);
    ASSERT_NO_FATAL_FAILURE(open());
    expect_all();
    EXPECT_TRUE(database_->verify().value().problems.empty());
  }
  void sync_disk() const {
    const int root = ::open(disk_.folder().c_str(), O_RDONLY | O_CLOEXEC);
    syncfs(root);
    close(root);
  }
  void expect_all() const {
    for (uint64_t i = 0; i < count_; ++i) {
      ASSERT_TRUE(database_->get("key" + std::to_string(i)).value_or("") == value(i)) << i;
    }
  }
  std::string other() const { return disk_.folder() + "/other"; }

  LoopDisk disk_{std::get<0>(GetParam()).mebibytes << 20, std::get<0>(GetParam()).file_system};
  std::unique_ptr<Database> database_;
  uint64_t count_ = 0;
};

TEST_P(OnFileSystem, AFullDiskIsNoSpace) {
  ASSERT_NO_FATAL_FAILURE(open());
  for (int i = 0; i < 10; ++i) ASSERT_OK(set_next());
  sync_disk();
  run_into_full_disk();
}

// Where the file system can, the copy shares its blocks, so that overwriting them takes space.
TEST_P(OnFileSystem, AFullDiskIsNoSpaceAfterTheFolderWasCloned) {
  ASSERT_NO_FATAL_FAILURE(open());
  for (int i = 0; i < 100; ++i) ASSERT_OK(set_next());  // more than one lap of the ring
  sync_disk();
  // A file may be removed under it, which makes it fail after it has copied the rest.
  const std::string copy = "cp -r --reflink=auto " + folder() + " " + disk_.folder() + "/copy";
  ASSERT_NE(std::system(copy.c_str()), -1);
  ASSERT_TRUE(std::filesystem::exists(disk_.folder() + "/copy/log.ring"));
  run_into_full_disk();
}

TEST_P(OnFileSystem, AcknowledgedWritesSurviveAKill) {
  AcknowledgedWriters writers(1, durability());
  for (uint64_t cycle = 0; writers.goes_on(cycle, 2) && !HasFailure(); ++cycle) {
    const int ended = writers.write_until(folder(), std::chrono::milliseconds(100 * (cycle + 1)),
                                          [](pid_t child) { kill(child, SIGKILL); });
    EXPECT_TRUE(WIFSIGNALED(ended) && WTERMSIG(ended) == SIGKILL) << ended;
    writers.check(folder(), AcknowledgedWriters::Lost::kNothing);
  }
  EXPECT_GT(writers.written(), 0u);
}

INSTANTIATE_TEST_SUITE_P(Each, OnFileSystem,
                         testing::Combine(testing::ValuesIn(tested_volumes()),
                                          testing::Values(Durability::kDisk, Durability::kProcess)),
                         [](const auto& each) {
                           const bool disk = std::get<1>(each.param) == Durability::kDisk;
                           return std::get<0>(each.param).file_system.name +
                                  (disk ? "_Disk" : "_Process");
                         });

}  // namespace
}  // namespace ashlar::file_systems_test
