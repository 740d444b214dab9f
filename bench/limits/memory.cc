#include <sys/mman.h>

#include <array>
#include <cstring>
#include <numeric>
#include <utility>

#include "harness/files.h"
#include "harness/random.h"
#include "limits/limits.h"
#include "limits/timing.h"

namespace kvb {
namespace {

struct alignas(64) CacheLine {
  const CacheLine* next;
};

// `advice`: MADV_HUGEPAGE or MADV_NOHUGEPAGE.
void take_pages(const Mapping& memory, int advice) {
  madvise(memory.data(), memory.size(), advice);
  std::memset(memory.data(), 1, memory.size());
}

// Each load says where the next of its chain is.
template <int kChains = 1>
void print_chase(std::size_t kib, int advice) {
  const Mapping memory(kib << 10);
  take_pages(memory, advice);
  auto* const lines = reinterpret_cast<CacheLine*>(memory.data());
  const std::size_t count = memory.size() / sizeof(CacheLine);
  // One cycle through all lines (Sattolo, 1986).
  Random random(kib);
  for (std::size_t i = 0; i < count; ++i) lines[i].next = &lines[i];
  for (std::size_t i = count - 1; i > 0; --i) std::swap(lines[i].next, lines[random.below(i)].next);

  std::array<const volatile CacheLine*, kChains> chains;
  for (auto& at : chains) at = &lines[random.below(count)];
  const double step_ns = best_mean_ns(3'000'000, [&](std::size_t) {
    for (auto& at : chains) at = at->next;
  });
  print_limit(fmt::format("pointer chase, {} KiB, {} pages, {} at once", kib,
                          advice == MADV_HUGEPAGE ? "2 MiB" : "4 KiB", kChains),
              step_ns / kChains, "ns a load");
}

void print_bandwidth() {
  constexpr std::size_t kBytes = std::size_t{512} << 20;
  const Mapping from(kBytes);
  const Mapping to(kBytes);
  take_pages(from, MADV_HUGEPAGE);
  take_pages(to, MADV_HUGEPAGE);
  const auto print = [](std::string_view what, const auto& pass) {
    print_limit(what, kBytes / best_mean_ns(1, pass), "GB/s");
  };
  const auto* const words = reinterpret_cast<const uint64_t*>(from.data());
  print("memcpy, 512 MiB", [&](std::size_t) { std::memcpy(to.data(), from.data(), kBytes); });
  print("memory read, 512 MiB", [&](std::size_t) { use(std::reduce(words, words + kBytes / 8)); });
  print("memset, 512 MiB", [&](std::size_t) { std::memset(to.data(), 0, kBytes); });
}

}  // namespace

void print_memory_limits(double scale) {
  for (const std::size_t kib : {16, 256, 4096, 16384}) print_chase(kib, MADV_HUGEPAGE);
  for (const std::size_t mib : {64, 600, 2048}) {
    const auto kib = static_cast<std::size_t>(mib * std::min(1.0, 2 * scale)) << 10;
    print_chase(kib, MADV_NOHUGEPAGE);
    print_chase(kib, MADV_HUGEPAGE);
  }
  print_chase<4>(600 << 10, MADV_HUGEPAGE);
  print_chase<10>(600 << 10, MADV_HUGEPAGE);
  print_bandwidth();
}

}  // namespace kvb
