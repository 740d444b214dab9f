#include "env/posix/cache_bypass.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "base/limits.h"
#include "env/posix/read_around.h"

namespace ashlar {
namespace {

// Far enough apart not to be neighbours.
constexpr std::size_t kStep = 64 << 10;
constexpr std::size_t kSteps = 96;
constexpr unsigned kCachestat = 451;

// From now on this system call fails in this process, as if there were none.
void forbid(unsigned call) {
  std::array<sock_filter, 4> program{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog filter{program.size(), program.data()};
  ASSERT_EQ(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
  ASSERT_EQ(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
}

// Of 512 bytes, that were read for this thread.
long blocks_from_device() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_inblock;
}

// Whether the system says that 512 bytes of the file can be read past its cache.
bool has_small_sectors([[maybe_unused]] int descriptor) {
#ifdef STATX_DIOALIGN
  struct statx about{};
  return statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &about) == 0 &&
         about.stx_dio_offset_align == 512;
#else
  return false;
#endif
}

// A file without a name, of which nothing is cached, on a system whose memory is full. Where the
// system does not tell what it caches, or caches everything, no read may pass.
class CacheBypassTest : public testing::Test {
 protected:
  void SetUp() override {
    std::mt19937_64 random(1);
    for (char& byte : content_) byte = static_cast<char>(random());
    std::string path = testing::TempDir() + "/ashlar_bypass_XXXXXX";
    descriptor_ = mkstemp(path.data());
    ASSERT_EQ(unlink(path.c_str()), 0);
    ASSERT_EQ(write(descriptor_, content_.data(), content_.size()), std::ssize(content_));
    ASSERT_EQ(fdatasync(descriptor_), 0);
    ASSERT_EQ(posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED), 0);
    ASSERT_EQ(posix_fadvise(descriptor_, 0, 0, POSIX_FADV_RANDOM), 0);
    const std::array<uint64_t, 2> all{};
    std::array<uint64_t, 5> pages{};
    cache(0);
    can_pass_ =
        syscall(kCachestat, descriptor_, &all, &pages, 0) == 0 && pages[0] > 0 && !is_cached(kStep);
    admission_->note_memory(uint64_t{1} << 40, 0);
    bypass_ = std::make_unique<CacheBypass>(descriptor_);
  }
  ~CacheBypassTest() override { close(descriptor_); }

  void cache(uint64_t offset) const {
    char byte = 0;
    ASSERT_EQ(pread(descriptor_, &byte, 1, static_cast<off_t>(offset)), 1);
  }
  bool is_cached(uint64_t offset) const {
    void* const page =
        mmap(nullptr, 1, PROT_READ, MAP_SHARED, descriptor_, static_cast<off_t>(offset));
    unsigned char state = 0;
    EXPECT_EQ(mincore(page, 1, &state), 0);
    munmap(page, 1);
    return (state & 1) != 0;
  }
  // Whether the piece was read past the cache; then it must be right.
  bool passes(uint64_t offset, std::size_t bytes = 1000) {
    std::string got(bytes, '\0');
    if (!bypass_->read(offset, got.data(), bytes, admission_.get())) return false;
    EXPECT_TRUE(got == content_.substr(offset, bytes)) << bytes << " bytes at " << offset;
    return true;
  }
  bool passes_if_it_can(uint64_t offset, std::size_t bytes = 1000) {
    return passes(offset, bytes) == can_pass_;
  }
  // In a process of its own, for whoever changes what it may do.
  template <typename Check>
  static void expect_in_child(const Check& check) {
    EXPECT_EXIT(_exit(check() && !HasFailure() ? 0 : 1), testing::ExitedWithCode(0), "");
  }

  std::string content_ = std::string(kSteps * kStep + 100, '\0');
  int descriptor_ = -1;
  bool can_pass_ = false;
  const std::unique_ptr<CacheAdmission> admission_ = std::make_unique<CacheAdmission>();
  std::unique_ptr<CacheBypass> bypass_;
};

TEST_F(CacheBypassTest, TellsWhetherAnyPageOfAPieceIsUncached) {
  cache(kStep);
  EXPECT_FALSE(bypass_->is_uncached(kStep + 1, kPageBytes - 1));
  EXPECT_EQ(bypass_->is_uncached(kStep + 1, kPageBytes), can_pass_);
  EXPECT_EQ(bypass_->is_uncached(kStep - 1, 2), can_pass_);
}

TEST_F(CacheBypassTest, ReadsPiecesWhereverTheyLieAndLeavesThemUncached) {
  EXPECT_TRUE(passes_if_it_can(kStep, kPageBytes));
  EXPECT_TRUE(passes_if_it_can(2 * kStep + 1, 1));
  EXPECT_TRUE(passes_if_it_can(3 * kStep + kPageBytes - 1, 2));
  EXPECT_TRUE(passes_if_it_can(4 * kStep + 77, 50'000));
  EXPECT_TRUE(passes_if_it_can(kSteps * kStep, 100)) << "the file's end";
  for (std::size_t step = 1; step <= 4; ++step) EXPECT_FALSE(can_pass_ && is_cached(step * kStep));
}

TEST_F(CacheBypassTest, ReadsNoMoreSectorsThanAPieceLiesIn) {
  ASSERT_TRUE(passes_if_it_can(kStep));
  const long before = blocks_from_device();
  ASSERT_TRUE(passes_if_it_can(2 * kStep - 1, 2));
  const long blocks = blocks_from_device() - before;
  if (can_pass_ && has_small_sectors(descriptor_)) {
    EXPECT_EQ(blocks, 2);
  }
}

TEST_F(CacheBypassTest, ReadsPagesWhereTheSystemDoesNotTellOfSectors) {
  expect_in_child([&] {
    forbid(SYS_statx);
    return passes_if_it_can(kStep + 777);
  });
}

TEST_F(CacheBypassTest, LeavesToTheCacheWhatItHasOrShouldGet) {
  cache(kStep);
  EXPECT_FALSE(passes(kStep));
  cache(2 * kStep);
  EXPECT_TRUE(passes_if_it_can(2 * kStep + kPageBytes - 10)) << "only its front is cached";
  EXPECT_TRUE(passes_if_it_can(3 * kStep));
  EXPECT_FALSE(passes(3 * kStep)) << "missed before";
  EXPECT_FALSE(passes(4 * kStep, 1 << 20)) << "large";
  admission_->note_memory(uint64_t{1} << 40, uint64_t{1} << 39);
  EXPECT_FALSE(passes(5 * kStep)) << "there is room";
}

TEST_F(CacheBypassTest, ASecondMissFetchesItsSurroundingsAsFarAsThereIsRoom) {
  // Whether their last page is cached, or on its way, behind two misses at their front.
  const auto come_with_second_miss = [&](uint64_t surroundings) {
    const uint64_t from = surroundings * kSurroundingsBytes;
    const auto has = [&](uint64_t offset) {
      return CachedPages(descriptor_).bytes_among(offset, kPageBytes) > 0u;
    };
    EXPECT_FALSE(passes(from));
    cache(from);
    EXPECT_FALSE(has(from + kSurroundingsBytes - kPageBytes)) << "behind the first";
    EXPECT_FALSE(passes(from + 8 * kPageBytes));
    EXPECT_FALSE(has(from - kPageBytes) || has(from + kSurroundingsBytes)) << "beyond them";
    return has(from + kSurroundingsBytes - kPageBytes);
  };
  admission_->note_memory(1, 2 * kSurroundingsBytes);
  EXPECT_EQ(come_with_second_miss(2), can_pass_);
  EXPECT_EQ(come_with_second_miss(4), can_pass_);
  EXPECT_FALSE(come_with_second_miss(6));
}

TEST_F(CacheBypassTest, WhatItsReaderKeepsIsNotCached) {
  constexpr std::size_t kBytes = kSteps * kStep - kPageBytes;
  const std::unique_ptr<char, void (*)(void*)> pages(
      static_cast<char*>(std::aligned_alloc(kPageBytes, kBytes + kPageBytes)), std::free);
  const auto read = [&](char* to, std::size_t bytes) {
    return bypass_->read_to_keep(kPageBytes, to, bytes);
  };
  ASSERT_EQ(read(pages.get(), kBytes), can_pass_);
  EXPECT_TRUE(!can_pass_ || content_.compare(kPageBytes, kBytes, pages.get(), kBytes) == 0);
  EXPECT_FALSE(can_pass_ && is_cached(kBytes));
  EXPECT_FALSE(read(pages.get(), kStep)) << "little";
  EXPECT_FALSE(read(pages.get() + 1, kBytes)) << "not into whole pages";
  EXPECT_FALSE(read(pages.get(), kBytes + kPageBytes)) << "the file ends before";

  for (uint64_t offset = 0; offset <= kBytes; offset += kPageBytes) cache(offset);
  const long before = blocks_from_device();
  EXPECT_EQ(read(pages.get(), kBytes), can_pass_);
  EXPECT_LT(blocks_from_device() - before, long{kBytes} / 512 / 2) << "the cache has it";
}

TEST_F(CacheBypassTest, LeavesItToTheOtherWayToTellThatTheFileEnds) {
  EXPECT_FALSE(passes(kSteps * kStep, 101));
  EXPECT_FALSE(passes((kSteps + 1) * kStep));
}

TEST_F(CacheBypassTest, NoticesMissesAgainBehindManyHits) {
  for (int i = 0; i < 1000; ++i) ASSERT_FALSE(passes(0));
  std::size_t passed = 0;
  for (std::size_t step = 1; step < kSteps; ++step) passed += passes_if_it_can(step * kStep);
  EXPECT_GT(passed, kSteps - 20);
}

TEST_F(CacheBypassTest, ManyThreadsGetWhatIsTheirs) {
  for (const std::size_t count : {2u, 12u}) {
    std::vector<std::thread> threads;
    for (std::size_t first = 1; first <= count; ++first) {
      threads.emplace_back([=, this] {
        for (std::size_t step = first; step < kSteps; step += count) {
          EXPECT_TRUE(passes_if_it_can(step * kStep + count * 2000));
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
}

TEST_F(CacheBypassTest, AChildReadsWithWhatItsParentOpened) {
  ASSERT_TRUE(passes_if_it_can(kStep));
  expect_in_child([&] { return passes_if_it_can(2 * kStep) && passes_if_it_can(3 * kStep); });
  EXPECT_TRUE(passes_if_it_can(4 * kStep));
}

TEST_F(CacheBypassTest, IsNotUsedWhereTheSystemDoesNotTellWhatIsCached) {
  expect_in_child([&] {
    forbid(kCachestat);
    return !passes(kStep) && !passes(2 * kStep);
  });
}

TEST_F(CacheBypassTest, TakesNoDescriptorWhereFewAreLeft) {
  expect_in_child([&] {
    const rlimit few{static_cast<rlim_t>(descriptor_) * 4, static_cast<rlim_t>(descriptor_) * 4};
    return setrlimit(RLIMIT_NOFILE, &few) == 0 && !passes(kStep);
  });
}

TEST_F(CacheBypassTest, GivesItsDescriptorBack) {
  const int lowest_free = dup(descriptor_);
  close(lowest_free);
  ASSERT_TRUE(passes_if_it_can(kStep));
  EXPECT_EQ(fcntl(lowest_free, F_GETFD) != -1, can_pass_);
  bypass_.reset();
  EXPECT_EQ(fcntl(lowest_free, F_GETFD), -1);
}

}  // namespace
}  // namespace ashlar
