// The operations of one commit, encoded for log and memtable.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "base/byte_buffer.h"
#include "base/limits.h"
#include "base/operation.h"
#include "base/value_pointer.h"

namespace ashlar {

// What is wrong with a key or value of this size: kInvalidArgument or kTooLarge.
Status refuse_key(std::size_t bytes);
Status refuse_stored_key(std::size_t bytes);
Status refuse_value(std::size_t bytes);

// Whether a user's key can be stored. Of an empty one, the size less 1 is above every limit.
inline bool is_storable_key(std::string_view key) {
  return key.size() - 1 < kMaximumKeyBytes;
}
inline Status check_key(std::string_view key) {
  return is_storable_key(key) ? Status() : refuse_key(key.size());
}
// The same of a key as it is stored; see base/key_space.h.
inline Status check_stored_key(std::string_view key) {
  return key.size() - 1 < kMaximumStoredKeyBytes ? Status() : refuse_stored_key(key.size());
}
inline Status check_value(std::string_view value) {
  return value.size() <= kMaximumValueBytes ? Status() : refuse_value(value.size());
}

// Whether [from, to) of users' keys can be deleted. A bound may be a byte longer than any key, to
// lie right behind one. kInvalidArgument, kTooLarge.
Status check_range(std::string_view from, std::string_view to);

// Operations in the order in which they take effect.
//
// [COMMIT-1] All operations of a commit have the same sequence, and a range tombstone deletes only
//            older ones; so a set that a later delete-range of the same commit covers is left out.
//
// Threads: one at a time. Meant to be reused: clear() keeps the memory.
class Commit {
 public:
  // Arguments have been checked. `expires_at_ms` 0: never.
  void set(std::string_view key, std::string_view value, uint64_t expires_at_ms,
           bool value_is_pointer);
  void del(std::string_view key);
  void del_range(std::string_view from, std::string_view to);

  // The same for a value that was written to a value file; keeps the pointer's bytes itself.
  void set_pointer(std::string_view key, const ValuePointer& pointer, uint64_t expires_at_ms);

  // It repeats another database's commit: it keeps that one's time, and no size limit applies.
  void mark_as_copy(uint64_t timestamp_us) { copied_us_ = timestamp_us == 0 ? 1 : timestamp_us; }
  bool is_copy() const { return copied_us_ != 0; }

  // Encodes everything with the time of the commit. Must come last.
  void seal(uint64_t timestamp_us);
  void clear();

  // The rules that this commit was made under: it is refused once the engine has others
  // (Engine::write_rules). clear() keeps them.
  void set_rules(uint64_t rules) { rules_ = rules; }
  uint64_t rules() const { return rules_; }

  bool empty() const { return items_.empty(); }
  // Sealed, and nothing is set or it was marked since: such a commit goes on on a full disk.
  bool frees_space() const { return frees_space_; }
  void mark_as_freeing_space() { frees_space_ = true; }
  // It cannot be refused, like a Raft entry, so on a full disk it is treated as one that frees
  // space.
  void mark_as_essential() { is_essential_ = true; }
  bool is_essential() const { return is_essential_; }
  // Sealed, and a single key is deleted.
  bool has_deletes() const { return has_deletes_; }
  // Sealed or not.
  bool deletes_ranges() const { return deletes_ranges_; }
  std::size_t count() const { return items_.size(); }
  std::string_view bytes() const { return encoded_.view(); }
  uint32_t digest() const { return digest_; }
  // Key and value bytes handed in.
  uint64_t user_bytes() const { return user_bytes_; }

  struct Item {
    Item() {}  // not defaulted, or a vector would clear all of it first, in a slow way

    Operation operation;  // views of the caller's bytes; they must outlive the commit
    uint64_t hash = 0;
    std::size_t offset = 0;  // in bytes(), once sealed
    std::size_t size = 0;
  };
  const std::vector<Item>& items() const { return items_; }
  // Value files that are written for this commit; clear() keeps their numbers, until the engine
  // takes them.
  void add_value_file(uint64_t number) { value_files_.push_back(number); }
  bool has_value_files() const { return !value_files_.empty(); }
  std::vector<uint64_t> take_value_files() noexcept { return std::exchange(value_files_, {}); }

 private:
  void add(EntryKind kind, std::string_view key, std::string_view value, uint64_t expires_at_ms,
           bool value_is_pointer);

  std::vector<Item> items_;
  std::vector<std::unique_ptr<const std::string>> pointers_;  // encoded; items look at them
  std::vector<uint64_t> value_files_;
  bool frees_space_ = false;
  bool is_essential_ = false;
  bool has_deletes_ = false;
  bool deletes_ranges_ = false;
  ByteBuffer encoded_;
  uint32_t digest_ = 0;
  uint64_t user_bytes_ = 0;
  uint64_t rules_ = 0;
  uint64_t copied_us_ = 0;
};

// An empty commit whose memory is used again and again, one for each thread; another one, if what
// the thread is doing with that has led here: a wait in which background work is done.
//
// Threads: must be destroyed on the thread that made it.
class ThreadCommit {
 public:
  ThreadCommit();
  ~ThreadCommit();
  ThreadCommit(const ThreadCommit&) = delete;
  ThreadCommit& operator=(const ThreadCommit&) = delete;

  Commit& operator*() { return *commit_; }

 private:
  std::unique_ptr<Commit> other_;
  Commit* commit_;
};

}  // namespace ashlar
