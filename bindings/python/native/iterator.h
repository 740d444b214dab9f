// The type _native.Cursor: a Python iterator over a range scan or a query.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "handle.h"

namespace ashlar::python {

// What an iterator yields.
enum class Shape : unsigned char {
  kEntries,      // (key, value)
  kKeys,         // key
  kEntryValues,  // value
  kDocuments,    // (key, value) of a query
  kValues,       // a query's JSON value
};

// Keys and values that were copied out of the engine [PY-1], as a queue of byte strings.
class Rows {
 public:
  static constexpr std::size_t kEnoughBytes = std::size_t{32} << 10;

  void clear();
  void add(std::string_view bytes) {
    const std::size_t start = size_bytes();
    if (bytes_.size() < start + bytes.size()) bytes_.resize(2 * start + bytes.size());
    bytes.copy(bytes_.data() + start, bytes.size());
    ends_.push_back(start + bytes.size());
  }
  void add(const Entry& entry) {
    add(entry.key);
    add(entry.value);
  }
  std::size_t size_bytes() const { return ends_.empty() ? 0 : ends_.back(); }

  std::size_t size() const { return ends_.size(); }
  std::size_t taken() const { return taken_; }
  bool is_used_up() const { return taken_ == ends_.size(); }
  // Valid until the next clear().
  std::string_view operator[](std::size_t index) const {
    const std::size_t start = index == 0 ? 0 : ends_[index - 1];
    return {bytes_.data() + start, ends_[index] - start};
  }
  std::string_view take() { return (*this)[taken_++]; }

 private:
  std::string bytes_;
  std::vector<std::size_t> ends_;
  std::size_t taken_ = 0;
};

// When Source::read() stops.
struct ReadLimits {
  std::size_t rows;
  std::size_t bytes = Rows::kEnoughBytes;
  std::optional<std::chrono::steady_clock::time_point> time{};
  bool may_pause = false;  // a refusal by run_immediately() only ends the read, even without a row
};

// One of the engine's ranges.
class Source : public Resource {
 public:
  // Adds at least one row, or none at the end, and each row's token unless `tokens` is null. It
  // stays on the last one, so that a transaction has read no more than was asked for.
  virtual void read(const ReadLimits& limits, Rows* rows, Rows* tokens) = 0;
  virtual bool has_ended() const = 0;
  virtual Status status() const = 0;
  virtual std::string resume_token() const = 0;
};

template <typename Range>
class RangeSource final : public Source {
 public:
  explicit RangeSource(Range range) : range_(std::move(range)) {}

  void read(const ReadLimits& limits, Rows* rows, Rows* tokens) override {
    auto at = range_.begin();
    for (std::size_t count = 0; count < limits.rows && at != range_.end(); ++count) {
      if (std::exchange(has_started_, true)) {
        if (!limits.may_pause) {
          ++at;
        } else if (!range_.try_advance()) {
          break;
        }
        if (at == range_.end()) break;
      }
      rows->add(*at);
      if (tokens != nullptr) tokens->add(resume_token());
      if (rows->size_bytes() >= limits.bytes) break;
      if (limits.time && std::chrono::steady_clock::now() >= *limits.time) break;
    }
  }
  bool has_ended() const override { return range_.begin() == range_.end(); }
  Status status() const override { return range_.status(); }

  std::string resume_token() const override {
    if constexpr (std::is_same_v<Range, DocumentRange>) return range_.resume_token();
    return {};
  }

 private:
  Range range_;
  bool has_started_ = false;
};

// The state of one iterator.
//
// Threads: any, with the GIL. Like a generator, it refuses a thread while another one is inside.
class Iteration final : public Dependent {
 public:
  Iteration(const Handle& handle, Shape shape);
  ~Iteration() override;

  // `open` takes a Database or a Transaction, and returns a range.
  template <typename Open>
  void start(Open&& open) {
    check(run(scope_, [&](auto& target) {
      auto range = open(target);
      Status status = range.status();
      has_rows_ = range.begin() != range.end();
      source_ = std::make_unique<RangeSource<decltype(range)>>(std::move(range));
      return status;
    }));
  }
  // Whether it has or had any.
  bool has_rows() const { return has_rows_; }
  // Returns no reference at the end.
  Ref next();
  // For the asyncio interface. Copies up to `count` rows out of the engine in one call, unless some
  // are left. Returns how many next() now has at hand, whether they are the last, and whether
  // it runs a hook. See ReadLimits for `may_pause`.
  Ref read_page(std::size_t count, bool may_pause);
  // The caller has not seen the last `unseen` rows that next() returned from that page.
  Ref resume_token(std::size_t unseen);
  void close();
  void release(Released* released) override { released->emplace_back(std::move(source_)); }

 private:
  class Turn;

  bool refill(const ReadLimits& limits, Rows* tokens);
  void note_token();
  void drop_source();
  Ref make_key(std::string_view key) const;
  Ref make_pair(Ref key, Ref value);

  const Scope scope_;
  const Shape shape_;
  const Codec codec_;
  std::unique_ptr<Source> source_;  // null once the last row is in rows_
  Rows rows_;
  Rows tokens_;  // of the documents in rows_, after read_page()
  std::size_t rows_to_read_ = 1;
  Ref last_pair_;
  Status failure_;
  std::string last_token_;
  bool has_rows_ = false;
  bool has_yielded_ = false;
  bool is_running_ = false;
  bool is_finished_ = false;
};

Ref wrap_iteration(std::unique_ptr<Iteration> iteration);

template <typename Open>
Ref make_iterator(const Handle& handle, Shape shape, Open&& open) {
  handle.open_connection();
  auto iteration = std::make_unique<Iteration>(handle, shape);
  iteration->start(open);
  return wrap_iteration(std::move(iteration));
}

// Returns the type; to be called once.
Ref make_cursor_type();

}  // namespace ashlar::python
