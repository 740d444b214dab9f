// Files of which there may be more than the process may have descriptors.
#pragma once

#include <memory>
#include <string>

#include "env/env.h"

namespace ashlar {

// Takes `file`, which was opened for reading at `path` as `descriptor`. It stays open while the
// process has descriptors to spare; then each call opens it anew, as LevelDB does with what exceeds
// its max_open_files. It fails if the file is gone by then:
//   kIoError  this process has locked its folder, so that nobody else should remove anything.
//   kBusy     another process may have, which writes there. While the folder is not locked, files
//             that found a place are kept open whoever needs descriptors.
std::unique_ptr<File> make_one_of_many(std::string path, std::unique_ptr<File> file,
                                       int descriptor);

}  // namespace ashlar
