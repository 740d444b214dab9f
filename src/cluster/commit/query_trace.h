// The stored keys that a query reads on one shard, for the validation of its transaction.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "cluster/commit/messages.h"
#include "index/read_moment.h"

namespace ashlar::cluster {

// [QUERY-1] A query gives the same result as long as no key in its trace changes. The trace has
//           each key that the query has looked up, each range as far as a cursor has moved, and the
//           definitions of the indexes. Unlike a ReadSet, it includes the keys of an overlay.
//
// Ownership: it must outlive the moments that it wraps, and their cursors.
// Threads:   one at a time.
class QueryTrace {
 public:
  std::unique_ptr<ReadMoment> wrap(std::unique_ptr<ReadMoment> moment);
  // The fields of a vector of KeyRange. Empty if nothing was wrapped, or too much was read.
  std::string encode() const;

 private:
  class TracedMoment;

  // Null once the trace is too large.
  KeyRange* add(KeyRange range);

  std::deque<KeyRange> ranges_;
  std::size_t bytes_ = 0;
};

}  // namespace ashlar::cluster
