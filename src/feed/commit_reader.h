// The visible commits of an open database, from any sequence that its WAL still has.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "care/logged_operations.h"
#include "db/engine.h"
#include "wal/log_follower.h"

namespace ashlar {

// Calls visit(operation) for verified operations, until it returns an error.
template <typename Visit>
Status for_each_operation(std::string_view operations, const Visit& visit) {
  while (!operations.empty()) {
    if (Status visited = visit(take_operation(&operations)); !visited.ok()) return visited;
  }
  return {};
}

// In a read-only database it follows the folder's writer, whose commits it sees before their sync.
//
// Ownership: the engine must outlive it.
// Threads:   one at a time.
class CommitReader {
 public:
  // The first commit will be `after` + 1.
  CommitReader(const Engine& engine, SequenceNumber after);
  ~CommitReader();
  CommitReader(const CommitReader&) = delete;
  CommitReader& operator=(const CommitReader&) = delete;

  // Valid until the next call; nullopt if there is no further commit yet.
  //   kNotFound  the WAL no longer has it.
  Result<std::optional<LogFrame>> next();
  // The value of a set whose `value_is_pointer`. kNotFound if its file is gone.
  Status read_huge_value(const Operation& set, std::string* value) const;

  // Returns when next() may have a commit, or after the timeout. To end it early, make `has_ended`
  // true and call wake() of the engine's commit signal.
  void wait(std::chrono::nanoseconds timeout, const std::function<bool()>& has_ended) const;
  SequenceNumber last() const { return follower_.last(); }

 private:
  const Engine& engine_;
  LogFollower follower_;
  bool has_place_ = false;
};

}  // namespace ashlar
