#include "remote/open_query.h"

#include <utility>

#include "remote/paged_cursor.h"

namespace ashlar::remote {
namespace {

// A short query that sees no write need not learn its order.
constexpr std::size_t kRowsOfUnknownOrder = 1000;

}  // namespace

OpenQuery::OpenQuery(std::unique_ptr<Cursor> rows, const QueryCall& call, Fetch fetch)
    : rows_(std::move(rows)),
      fetch_(std::move(fetch)),
      prefix_(call.prefix),
      filter_(call.filter.text()),
      options_(*call.options),
      rows_left_(call.has_groups() ? UINT64_MAX : options_.limit) {
  if (call.has_groups()) order_ = Order::kFixed;
  if (rows_->valid()) show(rows_->entry());
}

void OpenQuery::learn_order() {
  if (order_ != Order::kUnknown) return;
  const Result<ResumePoint> point = ResumePoint::parse(rows_->resume_token());
  if (!point.ok() || point->follows_sort()) {
    order_ = Order::kFixed;
  } else {
    order_ = point->plan.empty() ? Order::kByKey : Order::kByIndex;
    position_.fingerprint = point->fingerprint;
  }
  if (order_ != Order::kByIndex) shown_.clear();
}

void OpenQuery::before_write(std::string_view key, bool is_prefix) {
  if (!valid_ || rows_left_ == 0) return;
  if (!std::exchange(has_seen_write_, true)) {
    learn_order();
    if (auto* const pages = dynamic_cast<PagedCursor*>(rows_.get()))
      can_resume_ = !pages->secure_rest();
  }
  if (order_ == Order::kFixed) return;
  if (is_prefix) {
    has_unknown_writes_ =
        has_unknown_writes_ || key.starts_with(prefix_) || prefix_.starts_with(key);
    return;
  }
  const bool is_ahead =
      order_ == Order::kByKey ? key > position_.key : !shown_.contains(std::string(key));
  if (is_ahead && key.starts_with(prefix_)) written_.emplace(key);
}

Scan OpenQuery::find(std::string_view prefix, const QueryOptions& options) const {
  return fetch_({.prefix = prefix, .filter = filter_, .options = &options, .first_rows = 1});
}

// Rows that were left out do not count towards the limit, so the query may have to go on.
Status OpenQuery::pass_row() {
  rows_->next();
  if (++rows_passed_ == options_.limit && order_ != Order::kFixed && can_resume_) {
    options_.after = rows_->resume_token();
    options_.skip = rows_passed_ = 0;
    ASHLAR_TRY_ASSIGN(rows_, find(prefix_, options_));
  }
  return rows_->status();
}

// Unknown writes may have made other documents match. In the order of an index, so may any write
// ahead. A server shows such documents only on later pages, which saves a request for each write.
Status OpenQuery::reopen_after_writes() {
  const bool is_outdated = order_ == Order::kByKey
                               ? has_unknown_writes_
                               : order_ == Order::kByIndex &&
                                     (has_unknown_writes_ || !written_.empty()) &&
                                     dynamic_cast<PagedCursor*>(rows_.get()) == nullptr;
  if (!is_outdated || rows_left_ == 0) return {};
  options_.after = resume_token();
  options_.skip = rows_passed_ = 0;
  ASHLAR_TRY_ASSIGN(rows_, find(prefix_, options_));
  has_used_row_ = has_unknown_writes_ = false;
  written_.clear();
  return rows_->status();
}

Status OpenQuery::advance() {
  ASHLAR_TRY(reopen_after_writes());
  while (!valid_ && rows_left_ > 0) {
    if (has_used_row_) ASHLAR_TRY(pass_row());
    has_used_row_ = order_ != Order::kByKey || written_.empty() ||
                    (rows_->valid() && rows_->entry().key <= *written_.begin());
    if (has_used_row_ && !rows_->valid()) break;
    const std::string key(has_used_row_ ? rows_->entry().key : *written_.begin());
    if (shown_.contains(key)) continue;
    if (written_.erase(key) > 0 || has_unknown_writes_) {
      ASHLAR_TRY(read_again(key));
    } else {
      show(rows_->entry());
    }
  }
  return {};
}

// A key comes first among those that it is a prefix of.
Status OpenQuery::read_again(const std::string& key) {
  const QueryOptions first{.limit = 1,
                           .fields = options_.fields,
                           .without = options_.without,
                           .keys_only = options_.keys_only,
                           .plan = "scan"};
  ASHLAR_TRY_ASSIGN(reread_, find(key, first));
  if (reread_->valid() && reread_->entry().key == key) show(reread_->entry());
  return reread_->status();
}

void OpenQuery::show(const Entry& entry) {
  entry_ = entry;
  valid_ = true;
  --rows_left_;
  position_.key = entry.key;
  if (shown_.size() == kRowsOfUnknownOrder) learn_order();
  if (order_ == Order::kUnknown || order_ == Order::kByIndex) shown_.emplace(entry.key);
}

void OpenQuery::next() {
  if (std::exchange(valid_, false)) failure_ = advance();
}

std::string OpenQuery::resume_token() const {
  return order_ == Order::kByKey ? position_.to_text() : rows_->resume_token();
}

}  // namespace ashlar::remote
