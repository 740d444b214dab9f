// The rows of ASH.RANGE, ASH.FIND and their relatives, fetched a page at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ashlar/query.h"
#include "tools/remote/link.h"

namespace ashlar::tools::remote {

struct PagedQuery {
  enum class Rows : unsigned char { kEntries, kKeys, kValues };

  Words words;  // without LIMIT, SKIP and AFTER
  Rows rows = Rows::kEntries;
  uint64_t limit = UINT64_MAX;
  uint64_t skip = 0;
  std::string after{};
  Link::Scope scope = Link::Scope::kTransaction;
  // Called before each later page with the rows so far; false ends the range with kAborted.
  std::function<bool(uint64_t rows)> progress{};
};

// The first page is small, so that output starts at once. Later ones take a few MiB, because the
// server runs a sorted or grouped query again for each.
//
// Ownership: the link must outlive it.
// Threads:   one.
class PagedCursor final : public DocumentCursor {
 public:
  PagedCursor(Link& link, PagedQuery query);

  void next() override;
  const Status& status() const override { return status_; }
  // Only after the last row.
  std::string resume_token() const override;

 private:
  std::size_t width() const { return query_.rows == PagedQuery::Rows::kEntries ? 2 : 1; }
  // `rows` is 0 for the server's own limit.
  Result<Reply> request_page(const std::string& after, uint64_t rows) const;
  Result<Reply> request_huge_entry() const;
  Status fetch();

  Link& link_;
  const PagedQuery query_;
  uint64_t rows_to_drop_ = 0;  // the server ignores SKIP after a token
  uint64_t rows_left_;         // to fetch
  uint64_t rows_fetched_ = 0;
  uint64_t page_rows_ = 0;  // of the next page
  std::string page_token_;  // with which `page_` was fetched
  std::string next_token_;
  bool is_last_page_ = false;
  std::vector<Reply> page_;
  std::size_t at_ = 0;
  Status status_;
};

}  // namespace ashlar::tools::remote
