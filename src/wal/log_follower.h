// Reads the WAL's commits from any sequence on, while a writer appends to it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "wal/frame_source.h"
#include "wal/log_chain.h"
#include "wal/log_reader.h"

namespace ashlar {

// A frame's border in the WAL, and the last commit before it.
struct LogPlace {
  uint64_t position = 0;
  SequenceNumber sequence = 0;
};

// It uses only the files, so the writer may be another process and pays nothing. Recent frames come
// from the ring, older ones from their segments.
//
// Threads: one at a time.
class LogFollower {
 public:
  // The first commit will be `after` + 1. `hint`, if its sequence is at most `after`, saves reading
  // its segment from the start.
  LogFollower(Env& env, std::string folder, SequenceNumber after, LogPlace hint = {})
      : env_(env), folder_(std::move(folder)), last_(after), hint_(hint) {}

  // The next commit, valid until the next call; nullopt if no frame follows before the position
  // `end`. Damage looks the same, so a caller that knows of more commits has to report it.
  //   kNotFound  the WAL no longer has the next commit.
  Result<std::optional<LogFrame>> next(uint64_t end = UINT64_MAX);

  // The sequence of the last commit that was returned; `after` before the first.
  SequenceNumber last() const { return last_; }
  // For the `hint` of a follower that goes on from here.
  LogPlace place() const { return {position_, last_}; }

 private:
  Result<LogChain> list();
  Status seek();
  // Whether the link's first frame shows that the next commit is not in an earlier one.
  Result<bool> starts_early_enough(const ChainLink& link);
  Status enter(const ChainLink& link, uint64_t position);
  // Moves to the segment that continues the WAL. False if that is the present one, or none is yet.
  Result<bool> change_segment();
  Result<bool> read(VerifiedFrame* frame, uint64_t end);
  Result<bool> read_again(VerifiedFrame* frame, uint64_t end);
  Result<bool> read_from(FrameSource* source, VerifiedFrame* frame);
  Status gone() const;

  Env& env_;
  const std::string folder_;
  SequenceNumber last_;
  const LogPlace hint_;
  uint64_t position_ = 0;
  ChainLink link_;
  std::unique_ptr<SegmentSource> segment_;  // null before the first seek()
  std::unique_ptr<RingSource> ring_;
  bool is_in_ring_ = false;  // the last frame came from there
};

}  // namespace ashlar
