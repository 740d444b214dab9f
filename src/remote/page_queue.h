// The pages of a query that were fetched ahead of its reader.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/result.h"
#include "env/env.h"

namespace ashlar::remote {

struct FetchedPage {
  std::string start_token{};  // with which it was fetched
  std::string end_token{};    // may be empty in the last page
  std::vector<std::string> elements{};
};

// The newest page is in memory, and the others are in an unnamed temporary file.
//
// Threads: one at a time.
class PageQueue {
 public:
  bool empty() const { return !newest_; }
  // Both fail only with the errors of that file.
  Status push(FetchedPage page);
  Status pop(FetchedPage* page);

 private:
  Status spill(const FetchedPage& page);

  std::optional<FetchedPage> newest_;
  std::unique_ptr<File> file_;
  std::deque<uint64_t> bounds_{0};  // the offsets of the pages in the file, and of their end
};

}  // namespace ashlar::remote
