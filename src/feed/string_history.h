// The values that chunked strings (base/chunked_string.h) had at the commits of a feed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/chunked_string.h"
#include "base/operation.h"
#include "db/engine.h"

namespace ashlar {

// A commit has only the chunks that it changed. The first time that a string is asked for, it is
// read at a snapshot, and the undo records of the commits since are applied. From then on it is
// kept, within an eighth of the memory budget, and follows the feed's commits.
//
// A piece of a string is read in the same way, but is not kept.
//
// Ownership: the engine must outlive it.
// Threads:   one at a time.
class StringHistory {
 public:
  struct Bytes {
    uint64_t offset = 0;
    uint64_t count = 0;
  };

  explicit StringHistory(const Engine& engine) : engine_(engine) {}

  // To be called for every operation of every commit, in order.
  void follow(const Operation& operation);
  // Bytes of the value after the commit `sequence`, which has been followed and which set `key` to
  // `head`. They lie within its length.
  //   kNotFound  the string was deleted since, and the WAL does not have its bytes.
  Result<std::string> value_at(SequenceNumber sequence, std::string_view key,
                               const ChunkedHead& head, Bytes bytes);

 private:
  Result<std::string> reconstruct(SequenceNumber sequence, std::string_view key,
                                  const ChunkedHead& head, Bytes bytes) const;

  const Engine& engine_;
  std::map<uint64_t, std::string> values_;  // by id
  uint64_t bytes_ = 0;                      // of values_
};

}  // namespace ashlar
