// Turns commits into the changes of some keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/changes.h"
#include "base/key_space.h"
#include "feed/commit_reader.h"
#include "feed/string_history.h"
#include "feed/token.h"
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

// A commit whose changes exceed `bytes` is read in parts of about a quarter of that. A change that
// is larger than a part is a part of its own, and a value above `bytes` is read in pieces.
struct PartLimits {
  uint64_t bytes = 0;
  uint64_t bytes_per_change = 64;  // besides its key and value
  // False: only chunked strings are read in pieces, and only commits that set one in parts.
  bool splits_plain_values = false;
  // Each range deletion is a part of its own, whatever the commit's size is.
  bool isolates_range_deletions = false;
};

// The point of a token, if the database has had its commit. Errors of Database::changes().
Result<FeedPoint> point_of_token(const Engine& engine, std::string_view text);

// Ownership: the engine must outlive it.
// Threads:   one at a time.
class ChangeReader {
 public:
  // A whole commit, or a part of one.
  struct Part {
    uint64_t bytes = 0;  // as PartLimits counts them; 0 if it has no change
    bool has_more = false;
    bool deletes_range = false;
    uint64_t operations = 0;     // that it completes
    uint64_t piece_bytes = 0;    // of its first change, if that is a piece
    bool ends_in_value = false;  // further pieces follow
  };

  ChangeReader(const Engine& engine, FeedPoint after, ChangeScope scope, PartLimits limits);

  // Reads one commit or part, whose changes may all be outside the scope; nullopt if there is none
  // yet. After an error every call fails.
  //   kNotFound         the WAL no longer has it; the message says that the token is too old.
  //   kInvalidArgument  the commit has no such point as `after`.
  Result<std::optional<ChangeSet>> next();
  // What next() will return, without reading any large value. Errors of next().
  Result<std::optional<Part>> peek();
  // For the state after the changes that were returned.
  const FeedToken& token() const { return token_; }
  const CommitReader& commits() const { return commits_; }

 private:
  // Of an operation's changes; zeros if it has none in the scope.
  struct Size {
    uint64_t bytes = 0;
    uint64_t value_bytes = 0;  // of a set; included in `bytes`
  };

  // Records a failure of `step`, also an exception, for all later calls.
  template <typename Step>
  Status run(const Step& step);
  Status load_commit();
  Status plan_part();
  Result<Part> plan(uint64_t target_bytes) const;
  Result<Size> measure(const Operation& operation) const;
  Status read(const Part& part, ChangeSet* set);
  Status move_to(FeedPoint point);
  // An empty `piece` means the whole value.
  Status add(const Operation& operation, StringHistory::Bytes piece, std::vector<Change>* changes);
  Status read_value(const Operation& set, StringHistory::Bytes bytes, std::string* value);
  void add_range_deletion(const Operation& operation, std::vector<Change>* changes) const;
  bool shows(std::string_view stored) const;
  std::string_view name_of(std::string_view stored) const;

  const Engine& engine_;
  const ChangeScope scope_;
  const PartLimits limits_;
  CommitReader commits_;
  StringHistory strings_;
  std::optional<HistoryWatch> watch_;  // of a read-only database
  std::unique_ptr<FileLock> mark_;     // the same; its writer then sheds no WAL
  FeedToken token_;
  bool has_commit_ = false;    // one is loaded, and not read to its end
  LogFrame rest_{};            // of that commit, from the token's point on
  uint64_t timestamp_us_ = 0;  // of that commit
  std::optional<Part> part_;   // the next one, once it is planned
  Status failure_;
};

}  // namespace ashlar
