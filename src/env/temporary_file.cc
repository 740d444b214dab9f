// Temporary files for an Env that has no unnamed files of its own.
#include "base/try.h"
#include "env/env.h"

namespace ashlar {

Result<std::unique_ptr<File>> Env::open_temporary_file() {
  const std::string folder = "/tmp";
  ASHLAR_TRY(create_folder(folder));
  const std::string path = join_path(folder, "ashlar-" + std::to_string(random()));
  ASHLAR_TRY_ASSIGN(auto file, open_file(path, {.mode = OpenMode::kCreate}));
  ASHLAR_TRY(remove(path));
  return file;
}

}  // namespace ashlar
