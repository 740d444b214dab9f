// The rows of ASH.RANGE, ASH.FIND and their relatives, fetched a page at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "ashlar/query.h"
#include "remote/link.h"
#include "remote/page_queue.h"

namespace ashlar::remote {

// Means the same as Link::query().
using PageFetcher = std::function<Result<Reply>(Request request, const QueryProgress& progress)>;

// The link must outlive the result.
inline PageFetcher fetcher_of(Link& link) {
  return std::bind_front(&Link::query, &link);
}

struct Paging {
  // For ASH.FIND. It spares resume_token() a second run of the query.
  bool asks_last_token = false;
  // For ranges; see cautious_page_rows(). A query would run again for each of those pages.
  bool is_cautious = false;
  // On a gateway, a transaction that has written cannot resume in the order of an index.
  bool loses_indexes = false;
  // [TXN-6] If set, a cursor lists its command here while the server takes it for a whole scan,
  // although it has a limit or unread rows.
  std::shared_ptr<std::multiset<Words>> stopped{};
};

struct PagedQuery {
  enum class Rows : unsigned char { kEntries, kKeys, kValues };

  Words words;  // without LIMIT, SKIP and AFTER
  Rows rows = Rows::kEntries;
  uint64_t limit = UINT64_MAX;
  uint64_t skip = 0;
  std::string after{};
  // Called before each later page with the rows so far; false ends the range with kAborted.
  QueryProgress progress{};
  Paging paging{};
  bool is_sorted = false;
};

// The first page is small, so that output starts at once. Later ones take a few MiB, because the
// server may run a sorted or grouped query again for each.
//
// Threads: one at a time.
class PagedCursor final : public DocumentCursor {
 public:
  PagedCursor(PageFetcher fetcher, PagedQuery query);

  void next() override;
  const Status& status() const override { return status_; }
  std::string resume_token() const override;

  // The token of some row, which tells the order of all. It rarely needs a request.
  std::string any_token() const;
  // Fetches all remaining rows if the server could not resume them after a write: it would sort or
  // group again, or lack the index. Returns whether that is so. An error ends the cursor later.
  bool secure_rest();

 private:
  std::size_t width() const { return query_.rows == PagedQuery::Rows::kEntries ? 2 : 1; }
  Words command() const;
  // `rows` is 0 for the server's own limit.
  Result<Reply> request_page(const std::string& after, uint64_t rows) const;
  Result<Reply> request_huge_entry() const;
  bool can_fetch() const { return !is_last_page_ && rows_left_ > 0 && failure_.ok(); }
  Status fetch();
  bool turn_page();

  const PageFetcher fetcher_;
  PagedQuery query_;
  uint64_t rows_to_drop_ = 0;  // the server ignores SKIP after a token
  uint64_t rows_left_;         // to fetch
  uint64_t rows_fetched_ = 0;
  uint64_t page_rows_ = 0;  // of the next page
  std::string next_token_;
  bool is_last_page_ = false;
  bool has_shown_row_ = false;
  bool is_listed_ = false;  // in Paging::stopped
  Status failure_;          // becomes the status after the fetched rows
  PageQueue fetched_;
  FetchedPage page_;
  std::size_t at_ = 0;
  Status status_;
};

}  // namespace ashlar::remote
