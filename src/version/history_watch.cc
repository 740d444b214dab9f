#include "version/history_watch.h"

#include <chrono>

#include "base/try.h"
#include "version/current_file.h"
#include "version/file_names.h"
#include "version/manifest.h"

namespace ashlar {

Result<History> HistoryWatch::current() {
  // The writer may replace the manifest, or append to it, while it is read.
  constexpr int kAttempts = 20;
  Status refreshed = refresh();
  for (int attempt = 1; attempt < kAttempts && !refreshed.ok(); ++attempt) {
    env_.sleep(std::chrono::milliseconds(5));
    refreshed = refresh();
  }
  ASHLAR_TRY(refreshed);
  return history_;
}

Status HistoryWatch::refresh() {
  ASHLAR_TRY_ASSIGN(const uint64_t number, read_current(env_, folder_));
  const std::string name = file_name(FileType::kManifest, number);
  ASHLAR_TRY_ASSIGN(const auto file, env_.open_file(join_path(folder_, name), {}));
  ASHLAR_TRY_ASSIGN(const uint64_t size, file->size());
  if (number == manifest_number_ && size == manifest_bytes_) return {};
  std::string bytes(size, '\0');
  ASHLAR_TRY(file->read(0, bytes.data(), bytes.size()));
  History history;
  uint64_t database_id = 0;
  ASHLAR_TRY(read_manifest(bytes, number, name, [&](uint64_t, const VersionEdit& edit) {
    if (edit.database_id) history.origin = database_id = *edit.database_id;
    if (edit.history) history = *edit.history;
    return Status();
  }));
  history_ = std::move(history);
  database_id_ = database_id;
  manifest_number_ = number;
  manifest_bytes_ = size;
  return {};
}

}  // namespace ashlar
