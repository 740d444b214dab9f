// The pages of a collection, between reading it from Redis and storing it.
#pragma once

#include <vector>

#include "ashlar/result.h"
#include "env/posix/spool.h"
#include "types/elements.h"

namespace ashlar::tools::migrate {

// The first page stays as it is, and later ones are spooled. Errors are those of Spool.
//
// Threads: one.
class PageQueue {
 public:
  // An empty page is dropped. Call it only before the first pop().
  Status push(std::vector<redis::Element> page);
  bool empty() const { return first_.empty() && later_.empty(); }
  // No elements if the queue is empty.
  Result<std::vector<redis::Element>> pop();

 private:
  std::vector<redis::Element> first_;
  SpooledQueue later_;
};

}  // namespace ashlar::tools::migrate
