// The control groups that limit this process, and the files in which Linux describes them.
#pragma once

#include <sstream>
#include <string>
#include <vector>

namespace ashlar {

// Tests replace these folders.
struct SystemFolders {
  std::string proc = "/proc";             // proc(5)
  std::string groups = "/sys/fs/cgroup";  // cgroups(7), version 1 or 2
};

struct ControlGroup {
  std::string folder;
  bool is_version_1 = false;
};

// The process's groups for a controller such as "memory", and their ancestors. A container may
// mount its own group as the root, so some of the folders may not exist.
std::vector<ControlGroup> control_groups(const SystemFolders& folders,
                                         const std::string& controller);

// The processors that the calling thread may run on, or the smallest CPU quota of the groups if
// that is less. A quota is rounded up.
unsigned usable_processors(const SystemFolders& folders);

// Empty if the file cannot be read. If descriptors have run out, it takes one from a file that can
// be opened again.
std::istringstream read_system_file(const std::string& path);

}  // namespace ashlar
