// The ranges and the change feed of ashlar/ashlar.h.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/error.h"
#include "ashlar/json_conversion.h"
#include "ashlar/rewrite.h"

namespace ashlar {
namespace document_internal {

struct RowContext {
  std::string name{};  // for errors, where an entry has no key
  std::shared_ptr<PartialReads> partial_reads{};
};

}  // namespace document_internal

// The rows of a range or query, for one pass with `for` or std::views:
//
//   for (const auto& [key, user] : db.find<User>("user:") | std::views::take(10)) …
//
// Rows are fetched and converted as the loop reaches them, and an error is thrown from the loop. A
// reference to a row is valid until the loop advances.
//
// Ownership: copies and iterators share the position, and keep the database open.
// Threads:   one at a time.
template <typename Row>
class Rows : public std::ranges::view_base {
  using Context = document_internal::RowContext;
  using Convert = Row (*)(const Entry& entry, const Context& context);
  // The same into the row before, to reuse its memory.
  using Refill = void (*)(const Entry& entry, const Context& context, Row& row);

  struct Source : range_internal::Handle {
    explicit Source(const Handle& range) : Handle(range) {}
    using Handle::cursor;
    using Handle::token;
  };
  struct State {
    std::shared_ptr<Database> database;
    Source source;
    Convert convert;
    Refill refill;
    Context context;
    bool has_tokens;
    std::optional<Row> row{};
    bool is_converted = false;  // otherwise `row` is an earlier one
    bool has_advanced = false;
  };

 public:
  class Iterator {
   public:
    using value_type = Row;
    using reference = Row&;
    using pointer = Row*;
    using difference_type = std::ptrdiff_t;
    using iterator_category = std::input_iterator_tag;

    Iterator() = default;
    explicit Iterator(std::shared_ptr<State> state) : state_(std::move(state)) {}
    Row& operator*() const {
      if (is_end()) throw Error(Status::invalid_argument("the range has no further row"));
      State& state = *state_;
      if (state.row && state.is_converted) return *state.row;
      const Entry& entry = state.source.cursor()->entry();
      const bool refills = state.row && state.refill != nullptr;
      Row& row = refills ? *state.row : state.row.emplace(state.convert(entry, state.context));
      if (refills) state.refill(entry, state.context, row);
      state.is_converted = true;
      return row;
    }
    Row* operator->() const { return &**this; }
    Iterator& operator++() {
      if (is_end()) return *this;
      state_->is_converted = false;
      state_->has_advanced = true;
      state_->source.cursor()->next();
      return *this;
    }
    void operator++(int) { ++*this; }
    friend bool operator==(const Iterator& a, const Iterator& b) {
      return a.is_end() == b.is_end();
    }

   private:
    // Throws the error that has ended the range.
    bool is_end() const {
      if (state_ == nullptr) return true;
      if (state_->source.cursor()->valid()) return false;
      or_throw(state_->source.status());
      return true;
    }

    std::shared_ptr<State> state_;
  };

  Rows() = default;
  // `range` is from `database`.
  template <typename Range>
  Rows(std::shared_ptr<Database> database, const Range& range, Convert convert,
       Context context = {}, Refill refill = nullptr) {
    or_throw(range.status());
    state_.reset(new State{std::move(database), Source(range), convert, refill, std::move(context),
                           std::is_same_v<Range, DocumentRange>});
  }

  Iterator begin() const { return Iterator(state_); }
  Iterator end() const { return {}; }
  // Whether no row is left.
  bool empty() const { return begin() == end(); }
  std::vector<Row> to_vector() const {
    std::vector<Row> rows;
    for (Row& row : *this) rows.push_back(std::move(row));
    return rows;
  }
  // For QueryOptions::after: the place after the row that the loop is at, or after its last row.
  // Ask for a page with QueryOptions::limit, because std::views::take advances one row too far.
  // It throws if there are rows, and none has been read.
  std::string resume_token() const {
    if (state_ == nullptr || !state_->has_tokens)
      throw Error(Status::invalid_argument("only the rows of find() have a resume token"));
    if (!state_->is_converted && !state_->has_advanced && !empty())
      argument_internal::refuse(DocumentRange::kUnreadRows);
    return state_->source.token();
  }

 private:
  std::shared_ptr<State> state_;
};

// The document that a Change::Kind::kSet has stored.
template <typename T = Json>
T document_of(const Change& change) {
  if (change.kind != Change::Kind::kSet)
    throw Error(Status::invalid_argument(change.key + ": only a set has a document"));
  return json_internal::value_of<T>(change.key, change.value);
}

// A ChangeFeed that throws its errors. A loop over it waits for each commit, until interrupt():
//
//   for (const ashlar::ChangeSet& commit : db.changes({.prefix = "user:"}))
//     for (const ashlar::Change& change : commit.changes) …
//
// After a `break`, the next loop or next() starts with the commit that the loop was at.
//
// Ownership: it keeps the database open.
// Threads:   one at a time, except for interrupt().
class Feed {
 public:
  class Iterator {
   public:
    using value_type = ChangeSet;
    using difference_type = std::ptrdiff_t;

    explicit Iterator(Feed* feed) : feed_(feed) {}
    const ChangeSet& operator*() const {
      const std::optional<ChangeSet>& commit = feed_->peek(kForever);
      if (!commit) throw Error(Status::aborted("the change feed was interrupted"));
      return *commit;
    }
    const ChangeSet* operator->() const { return &**this; }
    // It does not wait for the next commit, so that std::views::take can end.
    Iterator& operator++() {
      feed_->next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !feed_->peek(kForever); }

   private:
    Feed* feed_;
  };

  Feed(std::shared_ptr<Database> database, ChangeFeed feed)
      : state_(new State{std::move(database), std::move(feed)}) {}

  // Waits for the next commit; nullopt after interrupt(). It throws kNotFound if the feed is too
  // far behind: start again from a snapshot.
  std::optional<ChangeSet> next() { return next(kForever); }
  // It also returns nullopt after `timeout`.
  std::optional<ChangeSet> next(std::chrono::milliseconds timeout) {
    return std::exchange(peek(timeout), std::nullopt);
  }
  // Resumes after all that next() has returned, and that a loop has advanced past.
  std::string token() const {
    return state_->current ? state_->earlier_token : state_->feed.token();
  }
  void interrupt() {
    state_->is_interrupted = true;
    state_->feed.interrupt();
  }

  Iterator begin() { return Iterator(this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  static constexpr std::chrono::milliseconds kForever = std::chrono::milliseconds::max();

  struct State {
    std::shared_ptr<Database> database;
    ChangeFeed feed;
    std::optional<ChangeSet> current{};  // a loop is at it
    std::string earlier_token{};         // resumes before `current`
    std::atomic<bool> is_interrupted{false};
  };

  std::optional<ChangeSet>& peek(std::chrono::milliseconds timeout) {
    if (state_->current) return state_->current;
    state_->earlier_token = state_->feed.token();
    auto commit = state_->feed.next(timeout);
    if (commit.ok() || !state_->is_interrupted) state_->current = or_throw(std::move(commit));
    return state_->current;
  }

  std::unique_ptr<State> state_;
};

}  // namespace ashlar

template <typename Row>
inline constexpr bool std::ranges::enable_borrowed_range<ashlar::Rows<Row>> = true;
