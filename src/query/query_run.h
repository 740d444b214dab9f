// A query at work.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/query.h"
#include "base/recycled.h"
#include "index/index_catalogue.h"
#include "index/index_set.h"
#include "index/read_moment.h"
#include "query/plan.h"
#include "query/query_spec.h"
#include "query/row_source.h"

namespace ashlar {

// Where a query reads, and which indexes it may use there.
struct QueryMoment {
  // As of a snapshot of its own.
  static QueryMoment now(Engine& engine, const IndexCatalogue& indexes);
  // As of the caller's snapshot, which must outlive it.
  static QueryMoment of(Engine& engine, std::shared_ptr<const IndexSet> indexes,
                        const Snapshot& snapshot);
  // Inside a transaction.
  static QueryMoment of(TransactionState& transaction);

  std::unique_ptr<const Snapshot> snapshot;
  std::unique_ptr<ReadMoment> reads;
  std::vector<std::shared_ptr<const Index>> indexes;
  bool is_loop = false;                     // a transaction's find(), whose caller takes the rows
  bool may_change = false;                  // the transaction may write between two rows
  ExpiringReads* expiring_reads = nullptr;  // records the rows, unless it is null
  TimeOrder times = TimeOrder::kInstant;    // QuerySpec::times, unless a token decides
};

// Plans a query when it is made, and runs it while rows are taken.
//
// Threads: one at a time.
class QueryRun final : public Recycled<QueryRun> {
 public:
  // Errors of planning. `field_counts` is for explain(), and must outlive the run. With it, steps
  // also take the time.
  static Result<std::unique_ptr<QueryRun>> start(QuerySpec&& spec, QueryMoment moment,
                                                 FieldCounts* field_counts = nullptr);

  // Goes to the next row; false at the end. With `may_pause`, which needs can_pause(), the run goes
  // on after a refusal by run_immediately().
  Result<bool> next(bool may_pause = false);
  bool can_pause() const { return moment_.is_loop && rows_given_ >= rows_before_pause_; }
  // Instead of next(): the number of rows.
  Result<uint64_t> count();
  // The row it is at; its document is parsed if nothing had to be sorted.
  Row& row() { return rows_[current_]; }
  const Row& row() const { return rows_[current_]; }

  // The parts that the query reads of the stored document with this key; null if it is gone. Index
  // entries do not record how a number was written, so a result that shows one has to read it here.
  Result<JsonValue> read_stored(std::string_view key);

  const QuerySpec& spec() const { return spec_; }
  const Plan& plan() const { return plan_; }
  // For QueryOptions::after: behind the row that was come to last; empty before the first one.
  std::string resume_token() const;

 private:
  QueryRun(QuerySpec&& spec, QueryMoment&& moment)
      : spec_(std::move(spec)), moment_(std::move(moment)) {}

  ResumePoint resume_point() const;
  Status plan_rest();

  QuerySpec spec_;
  const QueryMoment moment_;
  Plan plan_;
  std::optional<RunContext> context_;
  std::unique_ptr<RowSource> source_;  // null after a pause
  std::array<Row, 2> rows_;            // the one that it is at, and room for the next
  std::size_t current_ = 0;
  uint64_t rows_given_ = 0;
  uint64_t first_limit_ = spec_.limit;
  // Planning again may read all keys, so a pause must be earned by as many rows as came before.
  uint64_t rows_before_pause_ = 1;
  mutable uint64_t fingerprint_ = 0;  // of spec_, once it was needed
};

}  // namespace ashlar
