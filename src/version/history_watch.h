// The history of a folder that another process writes to.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "env/env.h"
#include "version/history.h"

namespace ashlar {

// Threads: one at a time.
class HistoryWatch {
 public:
  HistoryWatch(Env& env, std::string folder) : env_(env), folder_(std::move(folder)) {}

  // Reads the manifest again if it has changed. The result covers every commit that was in the WAL
  // before the call.
  Result<History> current();
  // As of the last successful current().
  uint64_t database_id() const { return database_id_; }

 private:
  Status refresh();

  Env& env_;
  const std::string folder_;
  History history_;
  uint64_t database_id_ = 0;
  uint64_t manifest_number_ = 0;
  uint64_t manifest_bytes_ = 0;
};

}  // namespace ashlar
