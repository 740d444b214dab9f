// The pages of a collection, between reading it from Redis and storing it.
#pragma once

#include <cstdint>
#include <vector>

#include "ashlar/result.h"
#include "tools/io/spool.h"
#include "types/elements.h"

namespace ashlar::tools::migrate {

// The first page stays as it is, and later ones are spooled. Errors are those of Spool.
//
// Threads: one.
class PageQueue {
 public:
  // An empty page is dropped. Call it only before the first pop().
  Status push(std::vector<redis::Element> page);
  bool empty() const { return first_.empty() && read_offset_ == spool_.size(); }
  // No elements if the queue is empty.
  Result<std::vector<redis::Element>> pop();

 private:
  std::vector<redis::Element> first_;
  Spool spool_;
  uint64_t read_offset_ = 0;
};

}  // namespace ashlar::tools::migrate
