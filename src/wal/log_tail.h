// Examines what follows the last valid frame of a log: nothing, a torn write, or damage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "wal/frame_source.h"

namespace ashlar {

// The position at which no frame verifies.
struct LogBreak {
  uint64_t generation = 0;
  uint64_t position = 0;
  SequenceNumber last_sequence = 0;  // of the last commit before it
  bool sequence_is_exact = false;    // otherwise a lower bound
};

// Commits that verify although they follow a break.
struct LaterCommits {
  uint64_t count = 0;
  uint64_t first_position = 0;
  SequenceNumber first_sequence = 0;
  SequenceNumber last_sequence = 0;
};

// Searches every position after the break and before `end`, and stops at the `most`th commit.
Result<LaterCommits> find_later_commits(FrameSource& source, const LogBreak& at, uint64_t end,
                                        uint64_t most = UINT64_MAX);

// Commits that a replay left out, where a crash may be the cause.
struct DroppedCommits {
  std::string file;
  uint64_t offset = 0;
  SequenceNumber first = 0;  // 0: unknown
  uint64_t intact = 0;       // later commits that verify, at least
  std::string reason;        // what was found

  // For the logger.
  std::string warning() const;
};

// Judges the break, which lies in `segment`, from what follows it there and in `ring`, if any.
// `may_have_writer`: a live writer may be appending, so an incomplete last frame means nothing.
// A live writer may also have completed the frame since the replay read it, so the caller has to
// read it again before it reports anything.
//
// [LOG-16] Frames are written in order. A later commit therefore proves damage if no write can have
//          been lost since (Continuity::kSameCache), or, during the same boot, if the frame differs
//          from a valid one by a single bit; for that, the padding of a sync counts too. The
//          result is then kCorruption.
Result<std::optional<DroppedCommits>> examine_log_tail(Env& env, const std::string& folder,
                                                       SegmentSource& segment, RingSource* ring,
                                                       const LogBreak& at, bool may_have_writer);

}  // namespace ashlar
