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
#include "txn/scan_stop.h"

namespace ashlar::remote {

// Means the same as Link::query().
using PageFetcher = std::function<Result<Reply>(Request request, const QueryProgress& progress)>;

// The link must outlive the result.
inline PageFetcher fetcher_of(Link& link) {
  return std::bind_front(&Link::query, &link);
}

// What the commit of a serializable transaction reports about its scans.
struct UsedRows {
  // [TXN-10] Of the ranges that have a limit, or whose reader has not reached the end. The keys are
  // users' keys.
  ScanStops stops;
  uint64_t last_scan = 0;
  // [TXN-6] The commands of other scans that the server takes for whole ones, although they have a
  // limit or unread rows.
  std::multiset<Words> unfinished;
};

struct Paging {
  // For ranges: unused rows must not count as read. A query would run again for each small page.
  bool is_cautious = false;
  // On a gateway, a transaction that has written cannot resume in the order of an index.
  bool loses_indexes = false;
  std::shared_ptr<UsedRows> used{};  // null unless the transaction validates its reads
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
  bool has_tokens = false;  // for ASH.FIND: each row comes with its resume token
  bool is_reverse = false;
  uint64_t first_rows = 0;  // of a cautious range's first page; 0: as usual
};

// The first page is small, so that output starts at once. Later ones take a few MiB, because the
// server may run a sorted or grouped query again for each.
//
// Threads: one at a time.
class PagedCursor final : public Cursor {
 public:
  PagedCursor(PageFetcher fetcher, PagedQuery query);

  void next() override;
  const Status& status() const override { return status_; }
  std::string resume_token() const override;

  // Fetches all remaining rows if the server could not resume them after a write: it would sort or
  // group again, or lack the index. Returns whether that is so. An error ends the cursor later.
  bool secure_rest();

 private:
  std::size_t width() const {
    return (query_.rows == PagedQuery::Rows::kEntries ? 2U : 1U) + (query_.has_tokens ? 1U : 0U);
  }
  Words command() const;
  // `rows` is 0 for the server's own limit.
  Result<Reply> request_page(uint64_t rows) const;
  Result<Reply> request_huge_entry() const;
  bool can_fetch() const { return !is_last_page_ && rows_left_ > 0 && failure_.ok(); }
  uint64_t rows_to_request() const;
  Status fetch();
  bool turn_page();

  const PageFetcher fetcher_;
  PagedQuery query_;
  uint64_t rows_to_drop_ = 0;  // the server ignores SKIP after a token
  uint64_t rows_left_;         // to fetch
  uint64_t scan_ = 0;          // its number in UsedRows::stops, if it has one
  uint64_t rows_fetched_ = 0;
  uint64_t page_rows_ = 0;  // of the next page
  std::string next_token_;
  bool is_last_page_ = false;
  bool has_shown_row_ = false;
  bool is_listed_ = false;  // in UsedRows::unfinished
  Status failure_;          // becomes the status after the fetched rows
  PageQueue fetched_;
  FetchedPage page_;
  std::size_t at_ = 0;
  Status status_;
};

}  // namespace ashlar::remote
