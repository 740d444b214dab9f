// A stream, stored in the items of a collection. types/stream_group.h has its consumer groups.
//
// An entry's item key is its id, and its value holds its fields and values in turn, each with a
// varint length in front:
//
//   +--------------+----------+       +----------+----------+- - -
//   | milliseconds | sequence |  ->   | field    | value    | ...
//   | 8            | 8        |       | prefixed | prefixed |
//   +--------------+----------+       +----------+----------+- - -
//
// The two numbers are big-endian. The metadata is a sequence of varints, two for each id:
//
//   +---------+----------+----------------+---------------+
//   | last id | first id | max deleted id | entries added |
//   +---------+----------+----------------+---------------+
//
// Once it has had a group, the numbers of present and of ever created groups follow.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "types/collection.h"

namespace ashlar::redis {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  // Nullopt beyond the greatest id, or below 0-0.
  std::optional<StreamId> next() const;
  std::optional<StreamId> previous() const;
  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};
inline constexpr StreamId kGreatestStreamId{UINT64_MAX, UINT64_MAX};
// The item keys of entries are below this one, and those of consumer groups begin with it.
inline constexpr std::string_view kStreamEntriesEnd =
    "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";

// "MS-SEQUENCE".
std::string to_string(StreamId id);
// Reads "MS-SEQUENCE", or "MS" with `missing_sequence`.
std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_sequence = 0);

// What a stream remembers apart from its entries; XSETID sets it.
struct StreamHistory {
  StreamId last_id;  // no entry's id is above it
  StreamId max_deleted_id;
  uint64_t entries_added = 0;
};

// Changes take effect with save(). Ownership, threads and errors are as for Collection.
class Stream {
 public:
  // Fields and values in turn.
  using Fields = std::span<const std::string_view>;
  // Returns whether to go on.
  using Visit = std::function<Result<bool>(StreamId id, Fields fields)>;

  // The stream at `key`, or a new empty one if the key is absent. kWrongType for another type.
  static Result<Stream> open(Store& store, Key key);
  // From a collection of type kStream, for example from Collection::replace().
  static Result<Stream> open(Collection collection);

  bool exists() const { return collection_.exists(); }
  uint64_t size() const { return collection_.size(); }
  Collection& collection() { return collection_; }
  // Of the oldest entry; 0-0 if there is none.
  StreamId first_id() const { return first_id_; }
  const StreamHistory& history() const { return history_; }
  // The caller checks that no entry's id is above history.last_id.
  void set_history(const StreamHistory& history) { history_ = history; }

  uint64_t group_count() const { return group_count_; }
  uint64_t groups_created() const { return groups_created_; }
  // Returns the group's number, which is never used again.
  uint64_t count_new_group() {
    ++group_count_;
    return ++groups_created_;
  }
  void count_destroyed_group() { --group_count_; }

  Result<bool> contains(StreamId id);
  // Visits all entries, oldest first.
  Status for_each(const Visit& visit) { return for_each({}, kGreatestStreamId, false, visit); }
  // Visits the entries from `low` to `high`, both included.
  Status for_each(StreamId low, StreamId high, bool reverse, const Visit& visit);
  // The number of entries below `id`, but at most `limit`.
  Result<uint64_t> count_below(StreamId id, uint64_t limit);

  // Reads nothing. kInvalidArgument unless `id` is above the last id and there are whole pairs.
  Status append(StreamId id, Fields fields);
  // False if there is no such entry.
  Result<bool> erase(StreamId id);
  // Removes the `count` oldest entries, at most size().
  Status drop(uint64_t count);

  // Call it once after any change, and only then. An empty stream keeps its key.
  Status save();
  // Reads all entries. kCorruption unless they agree with the size and the metadata.
  Status verify();

 private:
  using VisitItem = std::function<Result<bool>(StreamId id, std::string_view value)>;

  explicit Stream(Collection collection) : collection_(std::move(collection)) {}

  Status decode_metadata();
  Status walk(StreamId low, StreamId high, bool reverse, const VisitItem& visit);
  Result<StreamId> locate(uint64_t index);

  Collection collection_;
  StreamId first_id_;
  StreamHistory history_;
  uint64_t group_count_ = 0;
  uint64_t groups_created_ = 0;
};

}  // namespace ashlar::redis
