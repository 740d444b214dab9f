#include "harness/usage.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <ctime>
#include <fstream>
#include <thread>

#include "harness/clock.h"

namespace kvb {
namespace {

// The numbers behind the word `label` in a file, or at its beginning.
template <std::size_t kCount = 1>
std::array<uint64_t, kCount> numbers_in(const std::string& path, std::string_view label = {}) {
  std::ifstream file(path);
  for (std::string word; word != label && file >> word;) continue;
  std::array<uint64_t, kCount> numbers{};
  for (uint64_t& number : numbers) file >> number;
  return numbers;
}

Usage used_while_sleeping(std::chrono::milliseconds time) {
  const Usage before = Usage::now();
  std::this_thread::sleep_for(time);
  return Usage::now() - before;
}

}  // namespace

Usage Usage::now(const std::string& folder) {
  Usage usage;
  usage.read_bytes = numbers_in("/proc/self/io", "read_bytes:")[0];
  usage.write_bytes = numbers_in("/proc/self/io", "write_bytes:")[0];
  if (struct stat status; stat(folder.c_str(), &status) == 0) {
    constexpr uint64_t kSectorBytes = 512;
    const auto device = numbers_in<7>(
        fmt::format("/sys/dev/block/{}:{}/stat", major(status.st_dev), minor(status.st_dev)));
    usage.device_read_bytes = device[2] * kSectorBytes;
    usage.device_write_bytes = device[6] * kSectorBytes;
  }
  const auto [user, nice, system, idle, iowait, irq, softirq, steal] =
      numbers_in<8>("/proc/stat", "cpu");
  const double per_second = sysconf(_SC_CLK_TCK);
  usage.machine_cpu_s = (user + nice + system + irq + softirq) / per_second;
  usage.steal_s = steal / per_second;
  usage.cpu_s = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
  usage.seconds = now_s();
  return usage;
}

Usage Usage::operator-(const Usage& before) const {
  return {.seconds = seconds - before.seconds,
          .cpu_s = cpu_s - before.cpu_s,
          .machine_cpu_s = machine_cpu_s - before.machine_cpu_s,
          .steal_s = steal_s - before.steal_s,
          .read_bytes = read_bytes - before.read_bytes,
          .write_bytes = write_bytes - before.write_bytes,
          .device_read_bytes = device_read_bytes - before.device_read_bytes,
          .device_write_bytes = device_write_bytes - before.device_write_bytes};
}

Memory Memory::now() {
  return {.peak_mib = numbers_in("/proc/self/status", "VmHWM:")[0] / 1024.0,
          .anonymous_mib = numbers_in("/proc/self/status", "RssAnon:")[0] / 1024.0};
}

void Memory::reset_peak() {
  std::ofstream("/proc/self/clear_refs") << "5";
}

void wait_until_others_are_quiet(double timeout_s) {
  for (const double end_s = now_s() + timeout_s; now_s() < end_s;) {
    const Usage used = used_while_sleeping(std::chrono::milliseconds(500));
    if (used.machine_cpu_s - used.cpu_s < used.seconds / 5) return;
  }
}

void wait_until_process_is_idle() {
  constexpr int kIdleLooks = 6;
  constexpr double kIdleCpuS = 0.003;
  constexpr double kLongestWaitS = 600;
  const double end_s = now_s() + kLongestWaitS;
  for (int idle = 0; idle < kIdleLooks && now_s() < end_s;) {
    idle = used_while_sleeping(std::chrono::milliseconds(50)).cpu_s < kIdleCpuS ? idle + 1 : 0;
  }
}

}  // namespace kvb
