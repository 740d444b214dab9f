// The pages of a query that were fetched ahead of its reader.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ashlar/result.h"
#include "env/posix/spool.h"

namespace ashlar::remote {

using FetchedPage = std::vector<std::string>;

// The newest page is in memory, and the others are spooled.
//
// Threads: one at a time.
class PageQueue {
 public:
  bool empty() const { return !newest_; }
  // Both fail only with the errors of Spool.
  Status push(FetchedPage page);
  Status pop(FetchedPage* page);

 private:
  std::optional<FetchedPage> newest_;
  SpooledQueue older_{Spool::Errors::kOfEnv};
};

}  // namespace ashlar::remote
