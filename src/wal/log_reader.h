// The reading end of the log: replay after a crash or a clean end, beside a live writer, too.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/env.h"
#include "wal/log_format.h"
#include "wal/log_tail.h"

namespace ashlar {

// One commit. `operations` is valid during the call that it is handed to.
struct LogFrame {
  uint64_t position = 0;
  SequenceNumber sequence = 0;
  std::string_view operations;
  bool from_ring = false;  // no segment has it yet
  uint64_t durable = 0;    // position before which segments had all of the log by then
};

// Consecutive bytes of the log.
struct LogRange {
  uint64_t start = 0;
  uint64_t end = 0;
};

// What a replay found.
struct LogEnd {
  uint64_t position = 0;  // behind the last valid frame
  uint64_t durable = 0;   // before which segments had all of the log when that was written
  // Of the last commit; if none was read, the largest that a segment's header proves.
  SequenceNumber last_sequence = 0;
  std::vector<SegmentInfo> segments;  // that hold the log from `from` on, in order
  // Numbers of segment files that hold nothing of the log, to be removed when a LogWriter has been
  // created: made ahead of need and not used, wiped, left by a crash, or wholly before `from`.
  std::vector<uint64_t> leftovers;
  std::vector<SegmentInfo> finished;      // of the leftovers, those that hold the log before `from`
  bool ended = false;                     // by whoever wrote it: nobody needs the ring
  uint64_t ring_bytes_used = 0;           // in frames that only the ring holds
  std::vector<LogRange> ring_ranges;      // where those are
  std::optional<DroppedCommits> dropped;  // found after `position`; the caller should warn
};

struct ReplayOptions {
  // Of an archive, which lacks segments of openings that did without it: the last commit that the
  // caller has from elsewhere, before `from` or not. Segments that are missing are passed where no
  // commit is; else everything before them is visited first.
  std::optional<SequenceNumber> known_before{};
  // Nobody will read this log again soon: the system's cache gets back what has been read, and
  // takes the same memory for what follows.
  bool read_once = false;
  // How what follows the last valid frame is examined; see examine_log_tail().
  enum class Tail : unsigned char { kIgnored, kBesideWriter, kWithoutWriter };
  Tail tail = Tail::kBesideWriter;
};

// Hands every commit at or behind `from` to `visit`, in order. `from` is where a frame begins or
// where the log ends. The first error of `visit` ends the replay and is returned.
//   kCorruption  damage before the end of the log, a missing segment; names file and offset. Some
//                commits may have been visited.
//   kBusy        a live writer changed the files meanwhile: throw away what was visited, try again.
Result<LogEnd> replay_log(Env& env, const std::string& folder, uint64_t from,
                          const std::function<Status(const LogFrame&)>& visit,
                          const ReplayOptions& options = {});

// Puts what only the ring holds into its place in the newest generation's segments, and makes all
// of these durable, so that the ring may be used again and the log may go on behind them. May be
// repeated. To be called, by the process that holds the database's lock, before LogWriter::create.
//
// [LOG-14] What was not durable when the log was written is written anew: where that failed once,
//          the system's cache may still have it, but no later sync brings it to the disk.
Status complete_newest_generation(Env& env, const std::string& folder, const LogEnd& end);

}  // namespace ashlar
