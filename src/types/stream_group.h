// A consumer group, stored in the items of its stream, after all entries (FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "types/stream.h"

namespace ashlar::redis {

inline constexpr uint64_t kStreamGroupFormat = 5;
// Of a group's or a consumer's name.
inline constexpr std::size_t kMaximumGroupNameBytes = 1024;

// The summary of a group's or a consumer's pending entries.
struct PendingList {
  uint64_t size = 0;
  StreamId floor;       // no entry is below it; scans start there, past older tombstones
  uint64_t erased = 0;  // since the floor was last raised
};

struct Consumer {
  std::string name;
  int64_t seen_ms = 0;
  int64_t active_ms = -1;  // -1: it has never got an entry
  // StreamGroup maintains the rest.
  uint64_t number = 0;
  PendingList pending{};
  std::string stored{};  // the record as it was last read or written
};

// An entry that was delivered and not acknowledged. The stream may no longer have it.
struct PendingEntry {
  StreamId id;
  std::string consumer{};
  int64_t delivered_ms = 0;
  int64_t deliveries = 1;
};

// Delivering and acknowledging take point operations only, and do not write the stream's head.
// Changes take effect with save(); after create() and destroy() the stream must be saved too.
//
// Ownership: the stream must outlive it and stay in place. Threads and errors are as for
// Collection.
class StreamGroup {
 public:
  static constexpr int64_t kUnknown = -1;
  // Returns whether to go on. It may change or erase the entry.
  using VisitPending = std::function<Result<bool>(const PendingEntry& entry)>;

  // Unless the result exists(), only create() may be called.
  static Result<StreamGroup> open(Stream& stream, std::string_view name);
  // In the order of their names.
  static Status for_each(Stream& stream, const std::function<Status(StreamGroup& group)>& visit);

  bool exists() const { return number_ != 0; }
  // The caller has checked kStreamGroupFormat. kInvalidArgument if the name is too long.
  Status create();
  // Its time does not depend on the group's size.
  Status destroy();
  // Writes the records that have changed.
  Status save();
  // Reads all records. kCorruption unless they agree with each other.
  Status verify();

  Stream& stream() const { return *stream_; }
  const std::string& name() const { return name_; }
  uint64_t consumer_count() const { return consumer_count_; }
  uint64_t pending_count() const { return pending_.size; }

  // --- The position in the stream. Deletions can make the counts kUnknown. ---
  StreamId last_id() const { return last_id_; }
  int64_t entries_read() const { return entries_read_; }
  int64_t lag() const;
  void set_position(StreamId last_id, int64_t entries_read);
  // `id` is that of the first entry after last_id().
  void advance(StreamId id);

  // --- Consumers. The group owns them, and save() writes their changes. ---
  // Null if there is none.
  Result<Consumer*> find_consumer(std::string_view name);
  // Finds or creates it. kInvalidArgument if the name is too long.
  Result<Consumer*> add_consumer(std::string_view name);
  // Also drops its pending entries, however many they are.
  Status remove_consumer(Consumer& consumer);
  // The saved ones, in the order of their names.
  Status for_each_consumer(const std::function<Status(const Consumer& consumer)>& visit);

  // --- Pending entries ---
  // False if the id is not pending.
  Result<bool> find_pending(StreamId id, PendingEntry* entry);
  // Takes the entry from any other consumer.
  Status assign(StreamId id, Consumer& consumer, int64_t delivered_ms, int64_t deliveries);
  // False if the id was not pending.
  Result<bool> acknowledge(StreamId id);
  // From `low` to `high`, both included. With a consumer, only its entries.
  Status for_each_pending(const Consumer* consumer, StreamId low, StreamId high,
                          const VisitPending& visit);
  // Visits every stored entry, whatever the group's record says about them.
  Status scan_pending(const VisitPending& visit);
  // The lowest or highest pending id, of which there must be one.
  Result<StreamId> pending_end(bool is_highest);

 private:
  StreamGroup(Stream& stream, std::string_view name) : stream_(&stream), name_(name) {}

  Collection& items() const { return stream_->collection(); }
  // Item keys are views of key_buffer_.
  std::string& key_prefix(char section);
  std::string& list_prefix(const Consumer* consumer);
  std::string_view pending_key(const Consumer* consumer, StreamId id);
  std::string_view own_key();

  Status decode();
  EntryRange list_items(const Consumer* consumer, StreamId low, StreamId high,
                        bool reverse = false);
  Status take_from_consumer(const PendingEntry& entry);
  Status drop_many_pending(const Consumer& consumer);
  Status raise_floor(const Consumer* consumer, PendingList* list);
  Status save_consumer(Consumer& consumer);
  Status verify_list(const Consumer* consumer, const PendingList& list);
  bool has_gap_ahead() const;
  int64_t entries_up_to(StreamId id) const;

  Stream* stream_;
  std::string name_;
  uint64_t number_ = 0;
  StreamId last_id_;
  int64_t entries_read_ = kUnknown;
  uint64_t consumer_count_ = 0;
  uint64_t consumers_created_ = 0;
  PendingList pending_;
  StreamId ceiling_;  // no pending entry is above it
  std::string stored_;
  std::map<std::string, Consumer, std::less<>> consumers_;  // those that were asked for
  std::string key_buffer_;
  std::string value_buffer_;
};

}  // namespace ashlar::redis
