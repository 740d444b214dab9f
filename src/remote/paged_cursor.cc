#include "remote/paged_cursor.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "query/resume_token.h"
#include "remote/server_errors.h"

namespace ashlar::remote {
namespace {

constexpr uint64_t kServerPageRows = 1000;  // without LIMIT
// A sort with at most this limit is one page, so that the server need not sort the other rows.
constexpr uint64_t kSortedPageRows = 10'000;
// A cautious range's pages grow from this size, each by this factor.
constexpr uint64_t kFirstRangeRows = 128;
constexpr uint64_t kRangeGrowth = 8;
constexpr uint64_t kPageMemoryBytes = uint64_t{8} << 20;
constexpr uint64_t kLargestCount = INT64_MAX;

}  // namespace

PagedCursor::PagedCursor(PageFetcher fetcher, PagedQuery query)
    : fetcher_(std::move(fetcher)),
      query_(std::move(query)),
      rows_to_drop_(query_.after.empty() ? 0 : std::min(query_.skip, kLargestCount)),
      rows_left_(std::min(query_.limit, kLargestCount) + rows_to_drop_),
      next_token_(query_.after) {
  if (query_.paging.is_cautious && query_.limit > 1) scan_ = ++query_.paging.used->last_scan;
  next();
}

void PagedCursor::next() {
  for (;; --rows_to_drop_) {
    valid_ = at_ < page_.size() || turn_page();
    if (!valid_) return;
    entry_ = {};
    if (query_.rows != PagedQuery::Rows::kValues) entry_.key = page_[at_++];
    if (query_.rows != PagedQuery::Rows::kKeys) entry_.value = page_[at_++];
    if (query_.has_tokens) ++at_;
    if (scan_ != 0) query_.paging.used->stops[scan_] = {std::string(entry_.key), query_.is_reverse};
    has_shown_row_ = rows_to_drop_ == 0;
    if (has_shown_row_) return;
  }
}

bool PagedCursor::turn_page() {
  while (fetched_.empty() && can_fetch()) failure_ = fetch();
  if (fetched_.empty()) {
    if (query_.limit >= kLargestCount && std::exchange(is_listed_, false))
      query_.paging.used->unfinished.extract(command());
    if (scan_ != 0 && has_shown_row_ && failure_.ok()) {
      ScanStops& stops = query_.paging.used->stops;
      query_.limit >= kLargestCount ? void(stops.erase(scan_)) : stops[scan_].last_key.clear();
    }
    status_ = failure_;
    return false;
  }
  status_ = fetched_.pop(&page_);
  at_ = status_.ok() ? 0 : page_.size();
  return status_.ok();
}

bool PagedCursor::secure_rest() {
  if (query_.has_tokens) {
    const Result<ResumePoint> point = ResumePoint::parse(resume_token());
    if (!point.ok()) return false;
    if (!(point->plan.empty() ? point->follows_sort() : query_.paging.loses_indexes)) return false;
  }
  query_.progress = nullptr;  // it belongs to the calls on the cursor
  while (can_fetch()) failure_ = fetch();
  return true;
}

Words PagedCursor::command() const {
  Words words = query_.words;
  if (query_.has_tokens) words.emplace_back("TOKENS");
  if (scan_ != 0) words.insert(words.end(), {"SCAN", std::to_string(scan_)});
  return words;
}

Result<Reply> PagedCursor::request_page(uint64_t rows) const {
  Words words = command();
  if (rows != 0) words.insert(words.end(), {"LIMIT", std::to_string(rows)});
  if (!next_token_.empty()) {
    words.insert(words.end(), {"AFTER", next_token_});
  } else if (query_.skip != 0) {
    words.insert(words.end(), {"SKIP", std::to_string(std::min(query_.skip, kLargestCount))});
  }
  ASHLAR_TRY_ASSIGN(Reply reply, fetcher_(long_read(std::move(words)), query_.progress));
  if (reply.items.size() < 2) return unexpected_reply();
  const std::size_t elements = reply.items[1].items.size();
  if (elements % width() != 0 || elements / width() > (rows != 0 ? rows : rows_left_))
    return unexpected_reply();
  return reply;
}

// A range needs twice the memory of GET, so a server may hold values that only GET can return.
Result<Reply> PagedCursor::request_huge_entry() const {
  Words words = query_.words;
  words.insert(words.end(), {"KEYSONLY", "LIMIT", "1", "AFTER", next_token_});
  ASHLAR_TRY_ASSIGN(Reply page, fetcher_(long_read(std::move(words)), query_.progress));
  if (page.items.size() != 2 || page.items[1].items.size() > 1) return unexpected_reply();
  std::vector<Reply>& row = page.items[1].items;
  if (row.empty()) return page;
  ASHLAR_TRY_ASSIGN(Reply value, fetcher_(key_read({"GET", row[0].text}), query_.progress));
  if (value.kind == Reply::Kind::kNull) {
    row.clear();
  } else {
    row.push_back(std::move(value));
  }
  return page;
}

uint64_t PagedCursor::rows_to_request() const {
  const uint64_t fitting = std::min(rows_left_, page_rows_ != 0 ? page_rows_ : UINT64_MAX);
  if (scan_ != 0) {
    const uint64_t first = query_.first_rows != 0 ? query_.first_rows : kFirstRangeRows;
    return std::min(fitting, std::max(first, kRangeGrowth * rows_fetched_));
  }
  const bool is_free =
      page_rows_ == 0 && rows_left_ > (query_.is_sorted ? kSortedPageRows : kServerPageRows);
  return is_free ? 0 : fitting;
}

Status PagedCursor::fetch() {
  if (rows_fetched_ > 0 && query_.progress && !query_.progress(rows_fetched_))
    return Status::aborted("the query was ended by its caller");
  uint64_t rows = rows_to_request();
  Result<Reply> reply = request_page(rows);
  // The rows may be much larger than those before them.
  while (reply.status().is(StatusCode::kTooLarge) && rows != 1) {
    rows = std::max<uint64_t>(1, rows / 8);
    reply = request_page(rows);
  }
  if (reply.status().is(StatusCode::kTooLarge) && width() == 2 && !query_.has_tokens) {
    reply = request_huge_entry();
  }
  ASHLAR_TRY(reply.status());
  is_last_page_ = reply->items[0].text.empty();
  const bool has_rows = rows_fetched_ > 0 || !reply->items[1].items.empty();
  is_listed_ = query_.paging.used != nullptr && scan_ == 0 && is_last_page_ && has_rows &&
               (rows == 0 || !next_token_.empty());
  if (is_listed_) query_.paging.used->unfinished.insert(command());
  next_token_ = std::move(reply->items[0].text);
  if (reply->items[1].items.empty()) return {};
  FetchedPage page;
  uint64_t bytes = 0;
  for (Reply& element : reply->items[1].items) {
    bytes += sizeof(Reply) + element.text.size();
    page.push_back(std::move(element.text));
  }
  const uint64_t fetched = page.size() / width();
  page_rows_ = std::max<uint64_t>(1, kPageMemoryBytes * fetched / std::max<uint64_t>(1, bytes));
  rows_fetched_ += fetched;
  rows_left_ -= fetched;
  return fetched_.push(std::move(page));
}

std::string PagedCursor::resume_token() const {
  return query_.has_tokens && has_shown_row_ && at_ > 0 ? page_[at_ - 1] : std::string();
}

}  // namespace ashlar::remote
