// Reading entries in key order: single-pass ranges for `for` loops and std::views.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/status.h"

#pragma GCC visibility push(default)
namespace ashlar {

// One entry of a range. The views are valid until the range is advanced or destroyed.
struct Entry {
  std::string_view key;
  std::string_view value;
};

namespace range_internal {
class Handle;
struct Outcome;
struct Access;

// What the ranges of one cursor share. A copy of the cursor shares nothing.
struct Sharing {
  Sharing() = default;
  Sharing(const Sharing&) noexcept {}
  Sharing& operator=(const Sharing&) noexcept { return *this; }

  // Keeps the database open, and logs an unread error. Null until the range reaches the program.
  std::shared_ptr<void> database;
  std::shared_ptr<Outcome> outcome;  // null until the range is moved
  std::atomic<unsigned> copies{0};
  uint64_t shape = 0;  // of a program's query, which its tokens carry
  bool is_error_read = false;
  bool has_begun = false;  // begin() was called
};
}  // namespace range_internal

// What produces the entries of a range; implemented by the engine, transactions and queries.
class Cursor {
 public:
  virtual ~Cursor() = default;
  // False at the end and after an error.
  bool valid() const { return valid_; }
  virtual void next() = 0;
  // As BasicRange::try_advance().
  virtual bool try_next() { return false; }
  // The entry that the cursor is at, if it is valid.
  const Entry& entry() const { return entry_; }
  // The error that ended the range early, if any.
  virtual const Status& status() const = 0;
  // As DocumentRange::resume_token(). Only a query has one.
  virtual std::string resume_token() const { return {}; }

 protected:
  // Where every move leaves them: a loop asks for both at each entry.
  bool valid_ = false;
  Entry entry_{};

 private:
  friend class range_internal::Handle;
  friend struct range_internal::Access;

  range_internal::Sharing sharing_;
};

namespace range_internal {

// The part of a range that owns its cursor, or holds the reason why it has none.
class Handle {
 public:
  Handle() = default;
  explicit Handle(std::unique_ptr<Cursor> cursor) : cursor_(cursor.release()) {}
  explicit Handle(Status status) : failure_(std::move(status)) {}
  Handle(const Handle& other)
      : failure_(other.failure_), cursor_(other.cursor_), moved_to_(other.moved_to_) {
    if (cursor_ != nullptr) ++cursor_->sharing_.copies;
  }
  Handle(Handle&& other) noexcept {
    swap(other);
    if (cursor_ != nullptr ? cursor_->sharing_.database != nullptr : !failure_.ok())
      other.follow(*this);
  }
  Handle& operator=(Handle other) noexcept {
    swap(other);
    return *this;
  }
  ~Handle() {
    if (cursor_ != nullptr) release();
  }

  // Why the range ended before its last entry; ok at a true end. A range that was moved from has
  // the status of the one that it was moved to.
  const Status& status() const;

 protected:
  // Null if the range could not be opened, or was moved from.
  Cursor* cursor() const { return cursor_; }
  Cursor* begin_loop() const {
    if (cursor_ != nullptr) cursor_->sharing_.has_begun = true;
    return cursor_;
  }
  bool has_begun() const { return cursor_->sharing_.has_begun; }
  std::string token() const;

 private:
  friend struct Access;

  void swap(Handle& other) noexcept {
    std::swap(failure_, other.failure_);
    std::swap(cursor_, other.cursor_);
    moved_to_.swap(other.moved_to_);
  }
  void follow(const Handle& heir) noexcept;
  void release() noexcept;

  Status failure_;
  Cursor* cursor_ = nullptr;  // owned together with the copies
  std::shared_ptr<Outcome> moved_to_;
};

}  // namespace range_internal

// The entries of one consistent moment, in key order (bytewise, unsigned), or reversed.
//
//   auto range = db.range("user:1", "user:999");
//   for (const auto& [key, value] : range) …
//   if (!range.status().ok()) …   // the loop ended early: an error, not the end of the data
//
// A range holds the moment at which it was made, however long it lives, and the disk space and
// memory that this takes. It keeps the database open. If advancing it throws std::bad_alloc, it has
// ended there, whatever its status says.
//
// Copies share their position and status, as those of std::filesystem::directory_iterator do. So
// `range | std::views::take(2)` advances `range`, whose status() then tells of an error.
//
// Threads: one at a time, for a range and its copies together.
template <typename Element, Element (*Project)(const Entry&)>
class BasicRange : public range_internal::Handle, public std::ranges::view_base {
 public:
  class Iterator {
   public:
    using value_type = Element;
    using difference_type = std::ptrdiff_t;
    using iterator_concept = std::input_iterator_tag;

    Iterator() = default;
    explicit Iterator(Cursor* cursor) : cursor_(cursor) {}
    Element operator*() const { return Project(cursor_->entry()); }
    Iterator& operator++() {
      cursor_->next();
      return *this;
    }
    void operator++(int) { cursor_->next(); }
    friend bool operator==(const Iterator& it, std::default_sentinel_t) {
      return it.cursor_ == nullptr || !it.cursor_->valid();
    }

   private:
    Cursor* cursor_ = nullptr;
  };

  BasicRange() = default;
  explicit BasicRange(std::unique_ptr<Cursor> cursor) : Handle(std::move(cursor)) {}
  // A range that is empty because it could not be opened.
  explicit BasicRange(Status status) : Handle(std::move(status)) {}

  Iterator begin() const { return Iterator(begin_loop()); }
  std::default_sentinel_t end() const { return {}; }
  Iterator cbegin() const { return begin(); }
  std::default_sentinel_t cend() const { return {}; }

  // For run_immediately(): advances as ++begin() does, but a refusal does not end the range. After
  // false it has no current entry, and the next advance makes the same step. Only the scans and
  // queries of a transaction in this process can succeed.
  bool try_advance() const { return cursor()->try_next(); }

  // Copies out what is left. Check status() afterwards.
  auto to_vector() const {
    using Owned = std::conditional_t<std::is_same_v<Element, Entry>,
                                     std::pair<std::string, std::string>, std::string>;
    std::vector<Owned> out;
    for (const Element& element : *this) {
      if constexpr (std::is_same_v<Element, Entry>) {
        out.emplace_back(element.key, element.value);
      } else {
        out.emplace_back(element);
      }
    }
    return out;
  }
};

// Word by word, as a cursor has just stored them: a wider load would wait for them to reach the
// cache.
inline std::string_view key_of(const Entry& entry) {
  return {entry.key.data(), entry.key.size()};
}
inline Entry whole_entry(const Entry& entry) {
  return {key_of(entry), {entry.value.data(), entry.value.size()}};
}

using EntryRange = BasicRange<Entry, whole_entry>;
using KeyRange = BasicRange<std::string_view, key_of>;

}  // namespace ashlar
#pragma GCC visibility pop
