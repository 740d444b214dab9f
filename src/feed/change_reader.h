// Turns commits into the changes of some keys.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/changes.h"
#include "base/key_space.h"
#include "feed/commit_reader.h"
#include "feed/string_history.h"
#include "version/history_watch.h"

namespace ashlar {

// The keys that a feed shows.
struct ChangeScope {
  // In ascending order of the names that their stored keys stand for.
  std::vector<StoredRange> ranges;
  // The length of what precedes the name in a system key among them.
  std::size_t system_prefix_bytes = 0;
  // If set, a key must also pass this test. Range deletions are not tested.
  std::function<bool(std::string_view name)> shows{};
};

// The sequence of a token, if the database has had that state. Errors of Database::changes().
Result<SequenceNumber> sequence_of_token(const Engine& engine, std::string_view token);

// Ownership: the engine must outlive it.
// Threads:   one at a time.
class ChangeReader {
 public:
  ChangeReader(const Engine& engine, SequenceNumber after, ChangeScope scope);

  // Reads one commit, whose changes may all be outside the scope; nullopt if there is none yet.
  // After an error every call fails.
  //   kNotFound  the WAL no longer has it; the message says that the token is too old.
  Result<std::optional<ChangeSet>> next();
  // For the state after the commits that were returned.
  std::string token() const;
  const CommitReader& commits() const { return commits_; }

 private:
  Result<std::optional<ChangeSet>> read();
  Status add(const Operation& operation, std::vector<Change>* changes);
  Status fill_chunked_strings(ChangeSet* set);
  void add_range_deletion(const Operation& operation, std::vector<Change>* changes) const;
  std::string name_of(std::string_view stored) const;

  const Engine& engine_;
  const ChangeScope scope_;
  CommitReader commits_;
  StringHistory strings_;
  // The commit's heads of chunked strings, each with the index of its change.
  std::vector<std::pair<std::size_t, Operation>> chunked_heads_;
  std::optional<HistoryWatch> watch_;  // of a read-only database
  Position position_;
  Status failure_;
};

}  // namespace ashlar
