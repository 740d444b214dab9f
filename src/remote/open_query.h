// A query in a remote transaction, which may write while the query's rows are being read.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <unordered_set>

#include "query/resume_token.h"
#include "remote/endpoint.h"

namespace ashlar::remote {

// Rows arrive in pages, ahead of the reader. This cursor corrects them to what an engine's own
// cursor shows:
// - A sort step and a grouping have read everything before their first row, so they see no write.
// - Any other plan shows a document as it is when the reader reaches it, and only once. A document
//   that was written meanwhile is therefore read again.
//
// Threads: one at a time, together with its transaction.
class OpenQuery final : public Cursor {
 public:
  // Runs a query in the transaction.
  using Fetch = std::function<Scan(const QueryCall& call)>;

  // `rows` is the result of `call`.
  OpenQuery(std::unique_ptr<Cursor> rows, const QueryCall& call, Fetch fetch);

  // For a write to that key, or to unknown keys with that prefix. Keeps the current entry valid,
  // since the write's arguments may refer to it.
  void before_write(std::string_view key, bool is_prefix);

  void next() override;
  const Status& status() const override { return failure_.ok() ? rows_->status() : failure_; }
  std::string resume_token() const override;

 private:
  enum class Order : unsigned char { kUnknown, kFixed, kByKey, kByIndex };

  void learn_order();
  Scan find(std::string_view prefix, const QueryOptions& options) const;
  Status pass_row();
  Status reopen_after_writes();
  Status advance();
  Status read_again(const std::string& key);
  void show(const Entry& entry);

  std::unique_ptr<Cursor> rows_;
  const Fetch fetch_;
  const std::string prefix_;
  const std::string filter_;
  QueryOptions options_;  // of rows_
  Order order_ = Order::kUnknown;
  ResumePoint position_;  // has the current key, and is complete in key order
  uint64_t rows_left_;    // to show
  uint64_t rows_passed_ = 0;
  bool has_used_row_ = true;  // the one that rows_ is at
  bool has_seen_write_ = false;
  bool can_resume_ = true;
  std::unordered_set<std::string> shown_;  // keys, while they may come again
  std::set<std::string> written_;          // keys that have not been reached
  bool has_unknown_writes_ = false;
  std::unique_ptr<Cursor> reread_;
  Status failure_;
};

}  // namespace ashlar::remote
