// Copies of the database at one moment, made beside its writers.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "db/core/engine_context.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_plan.h"
#include "version/version_set.h"

namespace ashlar {

// A table or value file that belongs to a checkpoint.
struct CheckpointFile {
  std::string source;  // its path, where it may be no more if another process writes
  const File& open;    // the same file, while the checkpoint is made
  std::string name;    // in the copy
  uint64_t bytes = 0;
  uint32_t checksum = 0;           // as the manifest has it
  std::function<Status()> verify;  // all of it; the same
};

// The moment of a checkpoint.
struct CheckpointInfo {
  SequenceNumber last_sequence = 0;
  uint64_t log_position = 0;     // where the original's log goes on
  uint64_t taken_us = 0;         // no commit in it is younger
  uint64_t database_id = 0;      // the original's
  uint64_t copy_generation = 0;  // of the copy's log
  // The caller may set it. It is called once no later commit can become part of the checkpoint.
  std::function<void()> on_moment;
};

// How much of the WAL a checkpoint gets.
enum class CheckpointLog : unsigned char {
  kUnflushed,
  // Also the backlog, so that change feeds can continue on the copy. It is left out as far as it is
  // damaged or cannot be linked.
  kWithBacklog,
};

// Puts an SSTable or value file into the copy, by a link or otherwise.
using PlaceCheckpointFile = std::function<Status(const CheckpointFile&)>;

// The parts of the engine that a checkpoint reads.
struct CheckpointSource {
  const EngineContext& context;
  const MemoryPlan& plan;
  const VersionSet& versions;
  LogRetention& log;
  std::function<uint64_t()> log_end;  // the WAL position after the newest commit
};

// Writes the WAL, manifest and CURRENT of a copy into the empty `folder`, and calls `place` for
// every other file. Does not sync the folder's entries.
//   kBusy  only in a read-only database: the writer has removed files that the copy needs.
Status copy_database(const CheckpointSource& source, const std::string& folder,
                     const PlaceCheckpointFile& place, CheckpointInfo* info, CheckpointLog log);

}  // namespace ashlar
