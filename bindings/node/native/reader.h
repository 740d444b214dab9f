// Reads a range scan or a query in chunks, so that one call into the addon serves many entries.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "keys.h"
#include "source.h"

namespace ashlar::node {

// How JavaScript wants keys or values. lib/cursor.js has the same numbers.
enum class Format : unsigned char { kSkip, kText, kBuffer };

// The keys or the values of a chunk, concatenated.
struct Column {
  void add(std::string_view item);
  // Short ASCII text becomes one string, which JavaScript slices without decoding.
  napi_value to_js(Js js) const;

  Format format;
  std::string bytes{};
  std::vector<uint32_t> ends{};
};

struct Chunk {
  napi_value to_js(Js js) const;

  Column keys;
  Column values;
  std::size_t count = 0;
  bool is_last = false;
  std::string resume_token{};  // in the last chunk of a query
};

struct Query {
  std::string prefix;
  std::string filter;
  QueryOptions options;
};

// Threads: one at a time, except for abort().
class Reader {
 public:
  Reader(const Source& source, Bounds bounds, bool reverse);
  Reader(const Source& source, Query query);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  const Source& source() const { return source_; }
  const Query& query() const { return query_; }
  // Whether close() has anything to do.
  bool has_cursor() const { return has_cursor_; }

  // Returns at most `limit` entries, and at least one unless it is the last chunk.
  Chunk read(std::size_t limit, Format keys, Format values);
  // The next read starts again within these bounds, at the same snapshot.
  void seek(Bounds bounds);
  // Makes a running query end with kAborted.
  void abort() { aborted_ = true; }
  void close();

 private:
  void open();
  void add_empty_key(Chunk* chunk);

  Source source_;  // outlives the ranges
  Bounds bounds_;
  Query query_;
  bool is_query_ = false;
  bool reverse_ = false;
  bool must_open_ = true;
  bool has_cursor_ = false;
  bool empty_key_is_due_ = false;
  std::atomic<bool> aborted_ = false;
  EntryRange entries_;
  std::unique_ptr<DocumentRange> documents_;
};

}  // namespace ashlar::node
