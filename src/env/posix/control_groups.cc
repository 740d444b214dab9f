#include "env/posix/control_groups.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <thread>
#include <utility>

#include "env/posix/posix_open.h"

namespace ashlar {

std::istringstream read_system_file(const std::string& path) {
  std::string text;
  if (const auto descriptor = open_descriptor(path, O_RDONLY); descriptor.ok()) {
    std::array<char, 4096> buffer{};
    ssize_t bytes = 0;
    while ((bytes = read(descriptor->get(), buffer.data(), buffer.size())) > 0) {
      text.append(buffer.data(), static_cast<std::size_t>(bytes));
    }
  }
  return std::istringstream(std::move(text));
}

std::vector<ControlGroup> control_groups(const SystemFolders& folders,
                                         const std::string& controller) {
  std::vector<ControlGroup> groups;
  std::istringstream in = read_system_file(folders.proc + "/self/cgroup");
  // "4:cpu,cpuacct:/a/b", or "0::/a/b" of version 2.
  for (std::string line; std::getline(in, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = first == std::string::npos ? first : line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const bool is_version_1 = second > first + 1;
    const std::string listed = ',' + line.substr(first + 1, second - first - 1) + ',';
    if (is_version_1 && listed.find(',' + controller + ',') == std::string::npos) continue;
    const std::string root = is_version_1 ? folders.groups + '/' + controller : folders.groups;
    const std::string name = line.substr(second + 1) + '/';
    for (std::size_t end = 0; (end = name.find('/', end)) != std::string::npos; ++end)
      groups.push_back({root + name.substr(0, end), is_version_1});
  }
  return groups;
}

unsigned usable_processors(const SystemFolders& folders) {
  int64_t count = std::max(1U, std::thread::hardware_concurrency());
  if (cpu_set_t set{}; sched_getaffinity(0, sizeof(set), &set) == 0) count = CPU_COUNT(&set);
  for (const ControlGroup& group : control_groups(folders, "cpu")) {
    int64_t quota_us = 0;
    int64_t period_us = 0;
    if (group.is_version_1) {
      read_system_file(group.folder + "/cpu.cfs_quota_us") >> quota_us;
      read_system_file(group.folder + "/cpu.cfs_period_us") >> period_us;
    } else {
      read_system_file(group.folder + "/cpu.max") >> quota_us >> period_us;
    }
    if (quota_us > 0 && period_us > 0) count = std::min(count, (quota_us - 1) / period_us + 1);
  }
  return static_cast<unsigned>(count);
}

}  // namespace ashlar
