// What a transaction has written and not committed.
#pragma once

#include <cstdint>
#include <map>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/byte_arena.h"
#include "db/engine.h"
#include "txn/key_ranges.h"

namespace ashlar {

// A journal of writes in order, and what it comes to for each key: of a few writes found by looking
// through the journal, of more by a hash table. That table and the order of the keys, which
// scans and range deletions need, are each made when first needed.
//
// Threads: one at a time.
class WriteSet {
 public:
  struct Write {
    EntryKind kind = EntryKind::kSet;
    std::string_view key;    // of a range: its start
    std::string_view value;  // of a range: its end, empty for none
    uint64_t expires_at_ms = 0;
  };

  void set(std::string_view key, std::string_view value, uint64_t expires_at_ms);
  void del(std::string_view key);
  void del_range(std::string_view from, std::string_view to);
  // Appends the writes of `other` without copying their bytes, so `other` must outlive this set.
  void borrow_all(const WriteSet& other);
  void borrow(const Write& write);

  bool empty() const { return journal_.empty(); }
  std::size_t size() const { return journal_.size(); }
  // How many writes were made or undone.
  uint64_t changes() const { return journal_.size() + 2 * undone_; }
  // How many writes, from the first on, need not be put in order any more.
  std::size_t ordered() const { return replaced_.size(); }
  // Whether it has a range deletion, or had one that was undone.
  bool has_ranges() const { return has_ranges_; }
  // About how many writes the next find(), or with `in_order` next_point(), may have to process.
  std::size_t backlog(bool in_order) const {
    if (in_order || has_ranges_) return size() - ordered();
    // Hashing a write takes an eighth of the time that ordering it does.
    return (slots_.size() < 2 * size() ? size() : size() - displaced_.size()) / 8;
  }
  // How many writes may have to be moved if `added` more are made.
  std::size_t moved_by(std::size_t added) const {
    return size() + added > journal_.capacity() ? size() : 0;
  }

  // What its keys take in a commit; ranges are left out.
  std::size_t commit_bytes() const {
    put_in_order();
    return commit_bytes_;
  }

  std::size_t held_bytes() const { return held_bytes_; }
  // The writes in their order.
  std::span<const Write> journal() const { return journal_; }

  // The write that decides about the key, a set or a deletion; null if there is none. Valid until
  // the set changes.
  const Write* find(std::string_view key) const;
  // The same for points alone, in key order: the first with a key at or behind `key` (strictly
  // behind, if `after`), and the last one before `key` (empty: of all).
  const Write* next_point(std::string_view key, bool after) const;
  const Write* previous_point(std::string_view key) const;
  // False if no point lies in [from, to), or with `after` in (from, to), as far as that is known
  // without putting them in order.
  bool may_have_points(std::string_view from, bool after, std::string_view to) const;
  // Whether a range deletion covers the key, points aside.
  bool deletes(std::string_view key) const;
  // A key in [from, to) that is set or deleted, if there is one. An empty `to` means no end.
  std::optional<std::string_view> find_written(std::string_view from, std::string_view to) const;
  // The keys that it leaves with a value that has not expired by `now_ms`.
  std::vector<std::string_view> keys_alive_at(uint64_t now_ms) const;

  // Tells that the transaction, which has looked at all keys from `first` to `last`, sees nothing
  // there, neither of its snapshot nor of its own. Remembered until a write changes it.
  void note_empty(std::string_view first, std::string_view last);
  // Keys around this one, which the transaction doesn't see, of which it sees none either; none, if
  // nothing is known of its neighbours.
  std::optional<KeyRanges::Range> empty_around(std::string_view key);

  // Undoes what was written after the set had this size.
  void truncate(std::size_t size);
  void mark(std::string_view name);
  // False if there is no such mark.
  bool rollback_to(std::string_view name);

  // Adds what the journal comes to, and raises the folder's format if a write needs that. The set
  // must outlive the commit.
  Status fill(Engine& engine, Commit* commit) const;

 private:
  static constexpr std::size_t kFewWrites = 8;
  static constexpr std::size_t kNone = SIZE_MAX;

  bool are_few() const { return journal_.size() <= kFewWrites; }
  void append(EntryKind kind, std::string_view key, std::string_view value, uint64_t expires_at_ms);
  void record(const Write& write);
  // The last of the writes that decides about the key, point or range; null if there is none.
  const Write* last_about(std::string_view key) const;
  // Of many writes, those that decide about their keys, by their places in the journal.
  std::vector<bool> deciding() const;
  // The slot of the hash table that has the key's last write, or the free one where it belongs.
  std::size_t slot_of(std::string_view key) const;
  // Brings the hash table up to the journal, which has no range deletions.
  void hash_rest() const;
  // Brings the order up to the journal.
  void put_in_order() const {
    if (replaced_.size() < journal_.size()) put_rest_in_order();
  }
  void put_rest_in_order() const;
  // Takes the first write into account that the order lacks.
  void apply_next() const;
  // Takes the journal's last write, which it has, out of the order.
  void take_back_last();
  // Forgets that nothing is seen where the write is.
  void forget_empty(const Write& write);
  // The key that comes next after this one.
  std::string_view keep_successor(std::string_view key);

  ByteArena bytes_;  // what the views below look at
  std::pmr::vector<Write> journal_{&bytes_};
  std::size_t held_bytes_ = 0;
  uint64_t undone_ = 0;      // writes that the journal has had
  bool has_ranges_ = false;  // or had, before they were undone
  // Open addressing; places in the journal, or kNone. Writes leave it in reverse order only, so a
  // slot can simply get back what it held before.
  mutable std::vector<std::size_t> slots_;
  mutable std::vector<std::size_t> displaced_;  // by each write that the table has
  // The lowest and highest keys ever written, by a hash of their first bytes.
  mutable std::vector<std::pair<std::string_view, std::string_view>> zones_;
  mutable std::size_t zoned_ = 0;  // the writes that they cover
  // Of each write that the order has, the one whose place it took in points_; or kNone.
  mutable std::vector<std::size_t> replaced_;
  // The last write of a key since its deletion, by its place in the journal.
  mutable std::map<std::string_view, std::size_t> points_;
  mutable std::size_t commit_bytes_ = 0;  // of points_
  mutable KeyRanges deleted_;
  KeyRanges empty_;  // where nothing is seen, as far as somebody has looked
  std::vector<std::pair<std::string, std::size_t>> marks_;  // name, length of the journal
};

}  // namespace ashlar
