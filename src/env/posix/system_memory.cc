#include "env/posix/system_memory.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <exception>
#include <initializer_list>
#include <limits>
#include <sstream>
#include <string_view>
#include <utility>

#include "env/env.h"
#include "env/posix/posix_open.h"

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

// Empty if it can't be read. Finds a descriptor where none is left but for files that can be opened
// again: the budget would be a guess otherwise.
std::istringstream read_file(const std::string& path) {
  std::string text;
  if (const auto descriptor = open_descriptor(path, O_RDONLY); descriptor.ok()) {
    std::array<char, 4096> buffer;
    ssize_t bytes = 0;
    while ((bytes = read(descriptor->get(), buffer.data(), buffer.size())) > 0) {
      text.append(buffer.data(), static_cast<std::size_t>(bytes));
    }
  }
  return std::istringstream(std::move(text));
}

// The number in a file of one, or `otherwise` ("max", say, or no such file).
uint64_t number_in(const std::string& path, uint64_t otherwise) {
  std::istringstream in = read_file(path);
  uint64_t number = 0;
  return in >> number ? number : otherwise;
}

// The sum of the numbers behind these names in a file of lines "name number".
uint64_t sum_behind(std::initializer_list<std::string_view> names, const std::string& path) {
  uint64_t sum = 0;
  std::istringstream in = read_file(path);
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

// The least of the group `name` ("/a/b") and all above it. In a container the mounted tree may
// begin at the process's own group, under whatever name: then only its root is found.
uint64_t least_above(const std::string& root, std::string name, const GroupFiles& files,
                     MeasureGroup measure) {
  uint64_t least = kUnlimited;
  while (true) {
    least = std::min(least, measure(root + name, files));
    if (name.empty()) return least;
    name.resize(name.rfind('/') == std::string::npos ? 0 : name.rfind('/'));
  }
}

// The least of all groups that the process is in.
uint64_t least_of_groups(const SystemFolders& folders, MeasureGroup measure) {
  uint64_t least = kUnlimited;
  std::istringstream in = read_file(folders.proc + "/self/cgroup");
  // "4:memory:/a/b", or "0::/a/b" of version 2.
  for (std::string line; std::getline(in, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = first == std::string::npos ? first : line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string name = line.substr(second + 1);
    if (controllers.empty()) {
      least = std::min(least, least_above(folders.groups, name, kVersion2, measure));
    } else if (controllers == "memory") {
      least = std::min(least, least_above(folders.groups + "/memory", name, kVersion1, measure));
    }
  }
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
