// Runs the library as on a kernel with pages of 16 or 64 KiB. The linker sends the library's calls
// to the wrappers below (--wrap), which round lengths and refuse addresses as that kernel would.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "base/huge_buffer.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace {

std::atomic<std::size_t> page_bytes{64 << 10};
std::atomic<std::size_t> mapped_bytes{0};
std::atomic<int> misaligned_calls{0};

std::size_t rounded(std::size_t bytes) {
  return (bytes + page_bytes - 1) / page_bytes * page_bytes;
}

bool is_refused(const void* address) {
  if (reinterpret_cast<uintptr_t>(address) % page_bytes == 0) return false;
  ++misaligned_calls;
  errno = EINVAL;
  return true;
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names
extern "C" {

long __real_sysconf(int name);
void* __real_mmap(void* address, size_t bytes, int protection, int flags, int file, off_t offset);
int __real_munmap(void* address, size_t bytes);
void* __real_mremap(void* address, size_t bytes, size_t new_bytes, int flags, ...);
int __real_madvise(void* address, size_t bytes, int advice);
int __real_mincore(void* address, size_t bytes, unsigned char* resident);

long __wrap_sysconf(int name) {
  return name == _SC_PAGESIZE ? static_cast<long>(page_bytes) : __real_sysconf(name);
}

void* __wrap_mmap(void* /*hint*/, size_t bytes, int protection, int flags, int file, off_t offset) {
  const std::size_t size = rounded(bytes);
  void* const room =
      __real_mmap(nullptr, size + page_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (room == MAP_FAILED) return room;
  const auto address = reinterpret_cast<uintptr_t>(room);
  const std::size_t before = rounded(address) - address;
  char* const start = static_cast<char*>(room) + before;
  if (before > 0) __real_munmap(room, before);
  __real_munmap(start + size, page_bytes - before);
  mapped_bytes += size;
  return __real_mmap(start, size, protection, flags | MAP_FIXED, file, offset);
}

int __wrap_munmap(void* address, size_t bytes) {
  if (is_refused(address)) return -1;
  mapped_bytes -= rounded(bytes);
  return __real_munmap(address, rounded(bytes));
}

// The library only moves pages onto a mapping that it has made.
void* __wrap_mremap(void* address, size_t bytes, size_t new_bytes, int flags, void* target) {
  if (is_refused(address) || is_refused(target)) return MAP_FAILED;
  void* const moved = __real_mremap(address, rounded(bytes), rounded(new_bytes), flags, target);
  if (moved != MAP_FAILED) mapped_bytes -= rounded(bytes);
  return moved;
}

int __wrap_madvise(void* address, size_t bytes, int advice) {
  return is_refused(address) ? -1 : __real_madvise(address, rounded(bytes), advice);
}

int __wrap_mincore(void* address, size_t bytes, unsigned char* resident) {
  if (is_refused(address)) return -1;
  const auto real_page = static_cast<std::size_t>(__real_sysconf(_SC_PAGESIZE));
  std::vector<unsigned char> real(rounded(bytes) / real_page);
  const int result = __real_mincore(address, rounded(bytes), real.data());
  for (std::size_t at = 0; at < bytes; at += page_bytes)
    resident[at / page_bytes] = real[at / real_page];
  return result;
}

}  // extern "C"
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace ashlar {
namespace {

class LargePages : public testing::TestWithParam<std::size_t> {
 protected:
  void SetUp() override {
    if (GetParam() < static_cast<std::size_t>(__real_sysconf(_SC_PAGESIZE))) {
      GTEST_SKIP() << "the real pages are larger";
    }
    page_bytes = GetParam();
    mapped_bytes = 0;
    misaligned_calls = 0;
  }
  void TearDown() override {
    EXPECT_EQ(misaligned_calls, 0);
    EXPECT_EQ(mapped_bytes, 0U);
  }
};

TEST_P(LargePages, BuffersOfOddSizesShrinkGrowAndAreUnmapped) {
  for (const std::size_t bytes : {5000, 70'000, (2 << 20) + 4096, (5 << 20) + 12'345}) {
    auto buffer = HugeBuffer::allocate(bytes, MemoryUse::kTable, nullptr).value();
    EXPECT_GE(mapped_bytes, bytes);
    buffer.take_pages(4097, bytes);
    std::fill_n(buffer.data(), buffer.size(), 'x');
    buffer.shrink(bytes / 3);
    const std::size_t kept = buffer.size();
    EXPECT_EQ(mapped_bytes, rounded(kept));
    ASSERT_OK(buffer.grow(2 * bytes));
    const std::string_view held(buffer.data(), buffer.size());
    EXPECT_EQ(held.find_first_not_of('x'), kept);
    EXPECT_EQ(held.find_first_not_of('\0', kept), std::string_view::npos);
  }
}

TEST_P(LargePages, ADatabaseLeaksNoMapping) {
  const TemporaryFolder folder;
  Options options;
  options.memory_budget = 64 << 20;
  options.durability = Durability::kProcess;
  const auto value_of = [](int i) { return std::string(100 + i % 7 * 300, static_cast<char>(i)); };
  constexpr int kKeys = 6000;
  for (int round = 0; round < 2; ++round) {
    const auto database = Database::open(folder / "db", options).value();
    for (int i = round; i < kKeys; i += 2) {
      ASSERT_OK(database->set(std::to_string(i), value_of(i)));
      if (i % 2000 == round) ASSERT_OK(database->flush());
    }
    ASSERT_OK(database->compact());
    for (int i = 0; i < kKeys; i += 2 - round) {
      ASSERT_EQ(database->get(std::to_string(i)).value(), value_of(i));
    }
    EXPECT_TRUE(database->verify().value().problems.empty());
    EXPECT_GT(mapped_bytes, 0U);
  }
}

INSTANTIATE_TEST_SUITE_P(Bytes, LargePages, testing::Values(16 << 10, 64 << 10));

}  // namespace
}  // namespace ashlar
