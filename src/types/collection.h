// The storage under hashes, lists, sets, sorted sets and streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ashlar/range.h"
#include "ashlar/result.h"
#include "base/recycled.h"
#include "types/head.h"
#include "types/store.h"

namespace ashlar::redis {

class Staging;

// A collection has two maps, of which a type uses one or both:
//
//   members  name -> value, with names of any length and no useful order: a hash's fields, a set's
//            members, a sorted set's scores
//   items    key -> value, in key order, with keys of at most kMaximumItemKeyBytes: a list's
//            elements, a sorted set's order, a stream's entries
//
// While both are small they are stored in the head, and members keep their insertion order. Beyond
// that they move to system keys under an id, for good. Callers see no other difference.
//
// After an error the object must be dropped, and the command undone.
//
// Ownership: the store and the key's name must outlive it. Two objects that are open on one key do
//            not see each other's unsaved changes.
// Threads:   one at a time.
class Collection {
 public:
  static constexpr std::size_t kMaximumItemKeyBytes = 2048;

  // The collection at `key`, or a new empty one if the key is absent. kWrongType for another type.
  static Result<Collection> open(Store& store, Key key, KeyType type);
  // The same for what Store::load() or describe() gave, which is a collection.
  static Result<Collection> open(Store& store, Key key, const Object& object);
  // A new empty one without an expiry time. Saving it replaces whatever the key holds. Until then
  // it may grow beyond one commit, if the store allows staging.
  static Result<Collection> replace(Store& store, Key key, KeyType type);
  // The same for this one's key, type and expiry time.
  Collection successor() const;

  // Whether the key held this collection when it was opened.
  bool exists() const { return exists_; }
  KeyType type() const { return head_->type; }
  uint64_t id() const { return head_->id; }
  bool is_inline() const { return head_->id == 0; }
  Store& store() const { return *store_; }
  Key key() const { return key_; }

  // The number of elements. put_member() and erase_member() maintain it; a type that has only
  // items sets it itself.
  uint64_t size() const { return head_->size; }
  void set_size(uint64_t size) { head_->size = size; }
  // A few bytes of the type's own, stored in the head. Empty in a new collection.
  const std::string& metadata() const { return head_->metadata; }
  void set_metadata(std::string metadata) { head_->metadata = std::move(metadata); }
  void set_expires_at_ms(uint64_t at_ms) { expires_at_ms_ = at_ms; }

  // --- Members ---
  // False if there is none. `value` may be null.
  Result<bool> get_member(std::string_view name, std::string* value);
  // For a ReadAhead.
  void probe_member(std::string_view name) {
    if (!is_inline()) store_->probe_record(member_key(name));
  }
  // True if the member is new. Otherwise *old_value, unless null, gets the value that was replaced.
  Result<bool> put_member(std::string_view name, std::string_view value,
                          std::string* old_value = nullptr);
  // False if there was none.
  Result<bool> erase_member(std::string_view name, std::string* old_value = nullptr);
  // These two do not read first: the caller knows that the member is absent, or present.
  Status put_absent_member(std::string_view name, std::string_view value);
  Status erase_present_member(std::string_view name);
  // Names and values. Members that were already shown may be changed or erased while it is open.
  EntryRange members();

  using VisitMember = std::function<Status(std::string_view name, std::string_view value)>;
  // Visits about `count` members from `cursor` on, 0 being the start. Returns the next cursor, or 0
  // at the end. Cursors are below 2^53, and stay valid across writes and restarts.
  Result<uint64_t> scan_members(uint64_t cursor, uint64_t count, const VisitMember& visit);
  // Visits the members in one of `parts` disjoint parts of about equal size. A name is in the same
  // part in every collection.
  Status visit_part(uint64_t part, uint64_t parts, const VisitMember& visit);
  // Visits one member of a collection that has any, chosen by `random`: uniformly in a small
  // collection, and nearly so in a large one, at a cost that does not grow with its size.
  Status random_member(uint64_t random, const VisitMember& visit);

  // --- Items. Writes do not read first, and do not change size(). ---
  Result<bool> get_item(std::string_view key, std::string* value);
  // Store::read_many() for the items key_at(0) to key_at(count - 1). Not if it is inline.
  Status get_items(std::size_t count, const std::function<std::string_view(std::size_t)>& key_at,
                   const Store::VisitRecord& visit);
  Status put_item(std::string_view key, std::string_view value);
  Status erase_item(std::string_view key);
  // Erases [from, to) with one range tombstone. These are costly to the engine when there are many:
  // use it for thousands of items, not for a few. An empty `to` means no end.
  Status erase_items(std::string_view from, std::string_view to);
  // Erases any number of items of a collection that is not inline, by copying all other records to
  // a new id. That may exceed one commit, if the store allows staging. It writes the head.
  using ItemTest = std::function<bool(std::string_view key, std::string_view value)>;
  Status rewrite_without(const ItemTest& is_erased);
  // The items in [from, to); an empty `to` means no end. Items that were already shown may be
  // changed or erased while it is open. Check its status() after the loop. `expected` is a hint of
  // how many will be read.
  EntryRange items(std::string_view from, std::string_view to, bool reverse = false,
                   uint64_t expected = UINT64_MAX);

  // Counts a tombstone that scans have to step over; those of a set or hash count by themselves.
  // When a small collection has many, the next save() that stores a member moves its records to a
  // new id.
  void note_tombstone();
  // Moves the members and items of an inline collection out of the head.
  Status spill();
  // Writes the head; call it once after any change, and only then. If size() is 0 it deletes the
  // key instead, unless this is a stream.
  Status save();
  // Deletes the key, in a time that does not depend on the size.
  Status destroy();
  // Moves the collection to another key, replacing what is there, in a time that does not depend on
  // the size, unless the key is on another shard. Nothing else may be called afterwards.
  Status move_to(Key key);
  // Writes a copy with the same expiry time to another key, replacing what is there.
  Status copy_to(Key key);

 private:
  // A head that is cheap to move, because opening a collection moves it several times.
  class BoxedHead {
   public:
    BoxedHead() : box_(std::make_unique<Box>()) {}
    BoxedHead(const BoxedHead& other) : box_(std::make_unique<Box>(*other.box_)) {}
    BoxedHead(BoxedHead&&) = default;
    BoxedHead& operator=(BoxedHead&&) = default;
    Head& operator*() const { return *box_; }
    Head* operator->() const { return box_.get(); }

   private:
    struct Box final : Head, Recycled<Box> {};
    std::unique_ptr<Box> box_;
  };

  Collection(Store& store, Key key, KeyType type);

  Status spill_if_needed(std::size_t added_bytes);
  // Takes a new id, and writes its owner record.
  Status take_id();
  // Returns the id of the saved copy. `is_omitted` may be empty.
  Result<uint64_t> copy_records_to(Key key, const ItemTest& is_omitted);
  Status leave_tombstones_if_due();
  Store& records() const;
  Status write_record(std::string_view stored, std::string_view value);
  Status write_owner();
  Status write_member(std::string_view name, std::string_view value);
  EntryRange stored_members(uint64_t from_hash);
  std::string_view member_key(std::string_view name);
  std::string_view item_key(std::string_view key);

  Store* store_;
  Key key_;
  BoxedHead head_;
  uint64_t expires_at_ms_ = 0;
  bool exists_ = false;
  bool key_is_occupied_ = false;
  bool is_replacement_ = false;
  bool has_written_member_ = false;
  std::shared_ptr<Staging> staging_;  // of a replacement, until it is saved
};

}  // namespace ashlar::redis
