#include "env/posix/system_memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <exception>
#include <initializer_list>
#include <limits>
#include <sstream>
#include <string_view>

#include "env/env.h"

namespace ashlar {
namespace {

constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

// Reserved, and hardly used: glibc's arena for what a thread allocates, and its stack.
constexpr uint64_t kAddressesOfThread = uint64_t{64 + 8} << 20;

// What the files of a control group are called.
struct GroupFiles {
  std::string_view limit;
  std::string_view soft_limit;  // above which the group is slowed down; empty: there is none
  std::string_view used;
  std::string_view cached;  // lines of memory.stat, with the groups below
  std::string_view cached_lately;
};
constexpr GroupFiles kVersion1{"memory.limit_in_bytes", "", "memory.usage_in_bytes",
                               "total_inactive_file", "total_active_file"};
constexpr GroupFiles kVersion2{"memory.max", "memory.high", "memory.current", "inactive_file",
                               "active_file"};

// The number in a file of one, or `otherwise` ("max", say, or no such file).
uint64_t number_in(const std::string& path, uint64_t otherwise) {
  std::istringstream in = read_system_file(path);
  uint64_t number = 0;
  return in >> number ? number : otherwise;
}

// The sum of the numbers behind these names in a file of lines "name number".
uint64_t sum_behind(std::initializer_list<std::string_view> names, const std::string& path) {
  uint64_t sum = 0;
  std::istringstream in = read_system_file(path);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string word;
    uint64_t number = 0;
    if (!(words >> word >> number)) continue;
    if (std::find(names.begin(), names.end(), word) != names.end()) sum += number;
  }
  return sum;
}

uint64_t limit_of_group(const std::string& folder, const GroupFiles& files) {
  const auto limit = [&](std::string_view name) {
    return name.empty() ? kUnlimited : number_in(folder + "/" + std::string(name), kUnlimited);
  };
  return std::min(limit(files.limit), limit(files.soft_limit));
}

uint64_t spare_in_group(const std::string& folder, const GroupFiles& files) {
  const auto path = [&](std::string_view name) { return folder + "/" + std::string(name); };
  const uint64_t limit = limit_of_group(folder, files);
  if (limit == kUnlimited) return kUnlimited;
  const uint64_t cached = sum_behind({files.cached, files.cached_lately}, path("memory.stat"));
  const uint64_t used = number_in(path(files.used), 0);
  return limit - std::min(limit, used - std::min(used, cached));
}

uint64_t unused_in_group(const std::string& folder, const GroupFiles& files) {
  const uint64_t limit = limit_of_group(folder, files);
  if (limit == kUnlimited) return kUnlimited;
  return limit - std::min(limit, number_in(folder + "/" + std::string(files.used), 0));
}

using MeasureGroup = uint64_t (*)(const std::string& folder, const GroupFiles& files);

// The least of all groups that the process is in.
uint64_t least_of_groups(const SystemFolders& folders, MeasureGroup measure) {
  uint64_t least = kUnlimited;
  for (const ControlGroup& group : control_groups(folders, "memory"))
    least = std::min(least, measure(group.folder, group.is_version_1 ? kVersion1 : kVersion2));
  return least;
}

// The same, or less if a line of the system's `meminfo` says so.
uint64_t least_of_system(const SystemFolders& folders, std::string_view line,
                         MeasureGroup measure) noexcept {
  try {
    const uint64_t kilobytes = sum_behind({line}, folders.proc + "/meminfo");
    return std::min(kilobytes * 1024, least_of_groups(folders, measure));
  } catch (const std::exception&) {  // no memory for a line
    return 0;
  }
}

// What the process may still map besides a database's threads; at least 1 byte, as 0 is unknown.
uint64_t spare_addresses(const SystemFolders& folders) noexcept {
  rlimit addresses{};
  const bool limited = getrlimit(RLIMIT_AS, &addresses) == 0 && addresses.rlim_cur != RLIM_INFINITY;
  if (!limited) return kUnlimited;
  uint64_t taken = kLaneCount * kAddressesOfThread;
  try {
    taken += number_in(folders.proc + "/self/statm", 0) * static_cast<uint64_t>(getpagesize());
  } catch (const std::exception&) {
    return 1;
  }
  return addresses.rlim_cur - std::min<uint64_t>(taken, addresses.rlim_cur - 1);
}

}  // namespace

uint64_t process_memory(const SystemFolders& folders) noexcept {
  return std::min(least_of_system(folders, "MemTotal:", limit_of_group), spare_addresses(folders));
}

uint64_t spare_memory(const SystemFolders& folders) noexcept {
  return least_of_system(folders, "MemAvailable:", spare_in_group);
}

uint64_t unused_memory(const SystemFolders& folders) noexcept {
  return least_of_system(folders, "MemFree:", unused_in_group);
}

}  // namespace ashlar
