#include "care/logged_operations.h"

#include "base/value_pointer.h"
#include "care/value_salvage.h"
#include "db/log/log_backlog.h"
#include "version/file_names.h"

namespace ashlar {

Status read_logged_value(Env& env, const std::string& folder, const Operation& set,
                         std::string* value) {
  ValuePointer pointer;
  if (!ValuePointer::decode(set.value, &pointer)) return Status::corruption("bad value pointer");
  const std::string name = file_name(FileType::kValues, pointer.file_number);
  for (const std::string& subfolder : {folder, join_path(folder, kRetainedFolderName)}) {
    ValueSalvage::Place place;
    Status read = ValueSalvage(env, subfolder).read(set.key, set.value, value, &place);
    if (read.ok() || env.is_name_taken(join_path(subfolder, name))) return read;
  }
  return Status::not_found("the WAL no longer has the large value in " + name);
}

}  // namespace ashlar
