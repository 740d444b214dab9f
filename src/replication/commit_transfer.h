// Commits on a channel, and their repetition in another database.
//
// A kCommit message has the sequence (8 bytes) and the operations as they are in the WAL. For each
// value pointer among them, the value follows in kChunk messages.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/database.h"
#include "db/begun_commit.h"
#include "feed/commit_reader.h"
#include "replication/channel.h"

namespace ashlar::replication {

// `frame` is the last one that `commits` has returned.
Status send_commit(const CommitReader& commits, const LogFrame& frame, ChannelWriter* channel);

// Another database's commit, from its operations to its writing. Indexes are not maintained: their
// entries are among the operations.
//
// Threads: the one that made it.
class CommitCopy {
 public:
  explicit CommitCopy(Database& database);

  // Takes a kCommit message, and the values that follow it from `channel`.
  //   kCorruption  it is malformed; nothing is written.
  Status receive(std::string_view payload, ChannelReader* channel);
  // Takes operations without value pointers, which must outlive the copy.
  Status add(std::string_view operations) { return add(operations, nullptr); }
  // With Durability::kProcess. After receive(), kConflict unless it gets the same sequence here.
  Status write();

  Commit& commit() { return *commit_; }
  uint64_t timestamp_us() const { return timestamp_us_; }

 private:
  Status add(std::string_view operations, ChannelReader* channel);
  Status add_set(const Operation& set, ChannelReader* channel);

  Database& database_;
  Engine& engine_;
  BegunCommit commit_;
  std::string kept_;  // the payload, if reading values would overwrite it
  SequenceNumber sequence_ = 0;
  uint64_t timestamp_us_ = 0;
};

}  // namespace ashlar::replication
