#include "env/posix/system_memory.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>
#include <fstream>

namespace ashlar {
namespace {

// The arenas and stacks of a database's six.
constexpr uint64_t kTakenByThreads = 6 * (uint64_t{72} << 20);

// As many as a process of x86-64 or arm64 can have: this very one doesn't meet such a limit, also
// not under ThreadSanitizer, which maps most of them.
constexpr uint64_t kAllAddresses = uint64_t{1} << 48;

class SystemMemory : public testing::Test {
 protected:
  SystemMemory() {
    std::filesystem::remove_all(root_);
    write("proc/meminfo", "MemTotal: 9000 kB\nMemAvailable:    5000 kB\n");
  }
  ~SystemMemory() override { std::filesystem::remove_all(root_); }
  void write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = root_ / name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  uint64_t spare() const {
    return spare_memory({.proc = root_ / "proc", .groups = root_ / "groups"});
  }

  uint64_t all() const {
    return process_memory({.proc = root_ / "proc", .groups = root_ / "groups"});
  }

  const std::filesystem::path root_ =
      std::filesystem::temp_directory_path() / ("ashlar-memory-" + std::to_string(getpid()));
};

TEST_F(SystemMemory, IsWhatTheSystemSays) {
  EXPECT_EQ(spare(), 5000u * 1024);
  EXPECT_EQ(all(), 9000u * 1024);
  write("proc/self/cgroup", "0::/\n");
  EXPECT_EQ(spare(), 5000u * 1024);
}

TEST_F(SystemMemory, IsUnknownWithoutASystemThatSaysIt) {
  write("proc/meminfo", "");
  EXPECT_EQ(spare(), 0u);
  EXPECT_EQ(all(), 0u);
  std::filesystem::remove_all(root_ / "proc");
  EXPECT_EQ(spare(), 0u);
}

TEST_F(SystemMemory, ProcessorsFollowTheQuotaOfEitherVersion) {
  const SystemFolders folders{.proc = root_ / "proc", .groups = root_ / "groups"};
  const unsigned unlimited = usable_processors(folders);
  write("proc/self/cgroup", "3:cpu,cpuacct:/elsewhere\n0::/user/app\n");
  write("groups/user/app/cpu.max", "max 100000\n");
  write("groups/cpu/cpu.cfs_quota_us", "-1\n");
  write("groups/cpu/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(usable_processors(folders), unlimited);
  write("groups/user/cpu.max", "50000 100000\n");
  EXPECT_EQ(usable_processors(folders), 1U);
  write("groups/user/cpu.max", "150000 100000\n");
  EXPECT_EQ(usable_processors(folders), std::min(unlimited, 2U));
  write("groups/cpu/cpu.cfs_quota_us", "100000\n");
  EXPECT_EQ(usable_processors(folders), 1U);
}

TEST_F(SystemMemory, IsLessInAGroupWithALimit) {
  write("proc/self/cgroup", "0::/user/app\n");
  write("groups/user/app/memory.max", "max\n");
  write("groups/user/memory.max", "1000000\n");
  write("groups/user/memory.current", "700000\n");
  write("groups/user/memory.stat", "anon 1\ninactive_file 50000\nactive_file 150000\n");
  EXPECT_EQ(spare(), 500'000u);
  EXPECT_EQ(all(), 1'000'000u);
  write("groups/user/memory.high", "900000\n");
  EXPECT_EQ(spare(), 400'000u);
  EXPECT_EQ(all(), 900'000u);
  write("groups/user/app/memory.max", "100\n");
  write("groups/user/app/memory.current", "700\n");
  EXPECT_EQ(spare(), 0u);
  EXPECT_EQ(all(), 100u);
}

TEST_F(SystemMemory, IsLessInAGroupOfTheFirstVersionToo) {
  write("proc/self/cgroup", "9:name=systemd:/\n4:memory:/elsewhere/name\n0::/\nnonsense\n");
  write("groups/memory/memory.limit_in_bytes", "1000000\n");
  write("groups/memory/memory.usage_in_bytes", "700000\n");
  write("groups/memory/memory.stat", "total_inactive_file 50000\ntotal_active_file 150000\n");
  EXPECT_EQ(spare(), 500'000u);
  EXPECT_EQ(all(), 1'000'000u);
}

TEST_F(SystemMemory, WhatCachesFilesIsSpareButNotUnused) {
  const auto unused = [&] {
    return unused_memory({.proc = root_ / "proc", .groups = root_ / "groups"});
  };
  write("proc/meminfo", "MemTotal: 9000 kB\nMemFree: 2000 kB\nMemAvailable: 5000 kB\n");
  EXPECT_EQ(unused(), 2000u * 1024);
  write("proc/self/cgroup", "0::/app\n");
  write("groups/app/memory.max", "1000000\n");
  write("groups/app/memory.current", "700000\n");
  write("groups/app/memory.stat", "inactive_file 50000\n");
  EXPECT_EQ(unused(), 300'000u);
}

TEST_F(SystemMemory, OfTheProcessIsLessWithFewerAddresses) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_AS, &before), 0);
  const rlimit fewer{kAllAddresses, before.rlim_max};
  write("proc/meminfo", "MemTotal: 900000000000 kB\n");
  ASSERT_EQ(setrlimit(RLIMIT_AS, &fewer), 0);
  const uint64_t bytes = all();
  ASSERT_EQ(setrlimit(RLIMIT_AS, &before), 0);
  EXPECT_EQ(bytes, kAllAddresses - kTakenByThreads);
  EXPECT_EQ(all(), uint64_t{900'000'000'000} * 1024);
}

TEST_F(SystemMemory, OfTheProcessIsWhatItsAddressesLeave) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_AS, &before), 0);
  const rlimit fewer{kAllAddresses, before.rlim_max};
  write("proc/meminfo", "MemTotal: 900000000000 kB\n");
  const uint64_t pages = fewer.rlim_cur / static_cast<uint64_t>(getpagesize());
  ASSERT_EQ(setrlimit(RLIMIT_AS, &fewer), 0);
  write("proc/self/statm", std::to_string(pages / 4) + " 100 10 1 0 50 0\n");
  const uint64_t most = all();
  write("proc/self/statm", std::to_string(pages) + " 100 10 1 0 50 0\n");
  const uint64_t nothing = all();
  ASSERT_EQ(setrlimit(RLIMIT_AS, &before), 0);
  EXPECT_EQ(most, fewer.rlim_cur / 4 * 3 - kTakenByThreads);
  EXPECT_EQ(nothing, 1u);  // and not 0, which is unknown
}

TEST(SystemMemoryOfThisMachine, IsKnown) {
  EXPECT_GT(spare_memory({}), 0u);
  EXPECT_GE(process_memory({}), spare_memory({}));
}

}  // namespace
}  // namespace ashlar
