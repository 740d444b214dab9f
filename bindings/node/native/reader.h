// Reads a range scan or a query in chunks, so that one call into the addon serves many entries.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/batch_job.h"
#include "ashlar/database.h"
#include "keys.h"
#include "source.h"

namespace ashlar::node {

// How JavaScript wants keys or values. lib/cursor.js has the same numbers.
enum class Format : unsigned char { kSkip, kText, kBuffer };

// The keys or the values of a chunk, concatenated.
struct Column {
  // Short ASCII text becomes one string, which JavaScript slices without decoding.
  napi_value to_js(Js js) const;

  Format format;
  std::string bytes{};
};

struct Chunk {
  void add(std::string_view key, std::string_view value);
  std::size_t count() const { return ends.size() / 2; }
  // [ends, keys, values], followed by the resume token if it is the last chunk. The ends are a
  // string of their bytes, which costs much less than a typed array.
  napi_value to_js(Js js) const;

  Column keys;
  Column values;
  std::vector<uint32_t> ends{};  // of each key and its value
  bool is_last = false;
  std::string resume_token{};  // in the last chunk of a query
};

struct Query {
  std::string prefix;
  std::string filter;
  QueryOptions options;
};

// If its snapshot would have to wait for another process, a reader takes it only in pin(). A query
// for one page needs none, and gets its rows there instead.
//
// Threads: one at a time, except for abort() and pin().
class Reader {
 public:
  Reader(const Source& source, Bounds bounds, bool reverse, bool has_limit = false);
  Reader(const Source& source, Query query, bool reads_rows);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  const Source& source() const { return source_; }
  const Query& query() const { return query_; }
  // Whether release() may take time.
  bool needs_release() const {
    if (pins_late_ && may_pin_) return true;  // pin() may be running
    return has_cursor_ || (source_.store->is_connected && source_.snapshot && !has_own_snapshot_);
  }
  // Whether its moment is fixed only by pin().
  bool pins_late() const { return pins_late_; }
  // Whether the next read may be tried under run_immediately(). A refusal ends the cursor, so only
  // a read that opens it can be repeated, after rewind().
  bool is_at_start() const { return !pins_late_ && must_open_ && !has_cursor_; }
  void rewind();
  // Whether a later read may be tried there too, with `may_pause`.
  bool can_pause() const { return source_.transaction && has_cursor_ && !must_open_; }

  void pin();
  // Returns read() at the snapshot. If that snapshot has ended with the folder's holder before it
  // gave anything, another is taken.
  template <typename Read>
  auto at_snapshot(const Read& read) {
    constexpr int kMaximumAttempts = 5;
    pin();
    for (int attempts = 1;; ++attempts) {
      try {
        auto result = read();
        may_pin_ = false;
        return result;
      } catch (const Failure& failure) {
        if (!may_pin_ || aborted_ || !failure.status.is(StatusCode::kAborted) ||
            attempts == kMaximumAttempts)
          throw;
      }
      take_snapshot();
    }
  }

  // Returns at most `limit` entries, and at least one unless it is the last chunk. With `is_final`,
  // the caller wants none beyond that limit. With `may_pause`, a refusal by run_immediately() only
  // ends the chunk, which may then be empty.
  Chunk read(std::size_t limit, Format keys, Format values, bool is_final = false,
             bool may_pause = false);
  // The next read starts again within these bounds, at the same snapshot.
  void seek(Bounds bounds);
  // Makes a running query end with kAborted.
  void abort() { aborted_ = true; }
  // Ends the cursor and the snapshot.
  void release();

  // Set if the query changes its documents in batches.
  std::unique_ptr<BatchJob> job;

 private:
  bool try_snapshot();
  void take_snapshot();
  Chunk read_pinned(std::size_t limit, Format keys, Format values, bool may_pause);
  void close();
  void open();
  void add_empty_key(Chunk* chunk);

  Source source_;  // outlives the ranges
  bool may_pin_ = source_.is_connection();
  const bool has_own_snapshot_ = may_pin_ && try_snapshot();
  const bool pins_late_ = may_pin_ && !has_own_snapshot_;
  std::mutex pinning_;
  bool is_pinned_ = !pins_late_;  // under that mutex
  Bounds bounds_;
  Query query_;
  bool is_query_ = false;
  bool is_one_page_ = false;
  bool was_just_opened_ = false;
  bool reverse_ = false;
  bool has_limit_ = false;  // JavaScript applies it
  bool must_open_ = true;
  bool is_on_taken_row_ = false;
  bool has_cursor_ = false;
  bool empty_key_is_due_ = false;
  std::string value_of_empty_key_;
  std::atomic<bool> aborted_ = false;
  EntryRange entries_;
  std::unique_ptr<DocumentRange> documents_;
};

}  // namespace ashlar::node
