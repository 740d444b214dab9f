// Tells apart the states of different folders that have the same sequence number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "base/entry.h"

namespace ashlar {

// A state of a database, the same in every copy of it: all commits up to `sequence`.
struct Position {
  uint64_t epoch = 0;  // the id of an epoch that includes the state
  SequenceNumber sequence = 0;

  friend bool operator==(const Position&, const Position&) = default;
};

// A run of commits by one writer. It includes the states from `base` to the next epoch's base.
struct Epoch {
  SequenceNumber base = 0;  // the last commit before it
  uint64_t id = 0;          // random, never 0

  friend bool operator==(const Epoch&, const Epoch&) = default;
};

// A folder has epochs from its first change feed or replica on.
//
// [HIST-1] Every opening for writing and every promotion begins an epoch before it commits. So two
//          folders that include the same Position have the same commits up to it.
struct History {
  static constexpr std::size_t kMostEpochs = 1000;

  // Adds an epoch after the commit `last`. Forgets those that have no commit, and the oldest.
  void begin_epoch(SequenceNumber last, uint64_t id);
  // With the oldest epoch that includes the state; with `origin` if none does.
  Position position_of(SequenceNumber sequence) const;
  // Whether a database with this history and commits up to `last` has had that state.
  bool includes(const Position& position, SequenceNumber last) const;

  std::string encode() const;
  // kCorruption if the bytes are not those of a history.
  static Result<History> decode(std::string_view bytes);

  friend bool operator==(const History&, const History&) = default;

  // Stands for an epoch in the states up to the first epoch's base: the database's id at that time,
  // or 0 once an epoch was forgotten. Copies made with `cp` share it, so it proves less.
  uint64_t origin = 0;
  std::vector<Epoch> epochs;  // oldest first
};

}  // namespace ashlar
