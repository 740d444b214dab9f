#include "query/query_run.h"

#include <algorithm>
#include <utility>

#include "base/immediate.h"
#include "base/key_space.h"
#include "base/try.h"
#include "document/json_order.h"
#include "index/skipped_documents.h"
#include "query/field_bounds.h"
#include "query/planner.h"

namespace ashlar {
namespace {

// [TXN-6] The caller of a refused query drops its rows and repeats it, so it is no partial scan.
void note_end(const Status& status, ExpiringReads* reads, uint64_t scan) {
  if (reads != nullptr && (status.ok() || immediate::is_refusal(status)))
    reads->set_whole(scan, true);
}

// A read-only database cannot rebuild an index that lacks documents. Finding out takes a scan, so
// it is put off until a plan depends on an index.
Result<Plan> plan_with_complete_indexes(const QuerySpec& spec, const QueryMoment& moment) {
  Result<Plan> plan = make_plan(spec, moment.indexes, *moment.reads);
  const Engine& engine = moment.reads->engine();
  if (!has_unchecked_indexes(engine) || !plan.ok() || plan->name == "scan") return plan;
  std::vector<std::shared_ptr<const Index>> complete;
  for (const auto& index : moment.indexes) {
    const bool is_concerned = spec.prefix.starts_with(index->options().prefix);
    if (is_concerned && !knows_skipped_documents(*index)) ASHLAR_TRY(immediate::check_wait());
    if (!is_concerned || !has_skipped_documents(*index, engine)) complete.push_back(index);
  }
  if (complete.size() == moment.indexes.size()) return plan;
  return make_plan(spec, complete, *moment.reads);
}

// With other values in the filter, an index may be read in another way or give no order at all. So
// its place becomes a sort key, after which every plan can continue.
Status leave_order_of(const Index& index, QuerySpec* spec) {
  ASHLAR_TRY_ASSIGN(const std::vector<JsonValue> values, index.decode_values(spec->after->order));
  ResumePoint sorted{
      .fingerprint = spec->after->fingerprint, .plan = {}, .order = {}, .key = spec->after->key};
  for (const auto& [path, descending, is_key] : spec->sort) {
    std::size_t field = 0;
    while (field < values.size() && !same_path(index.path(field), path)) ++field;
    if (is_key || field == values.size()) return {};  // the planner refuses the token
    append_order_key(values[field], descending, &sorted.order, TimeOrder::kText);
  }
  spec->after = std::move(sorted);
  return {};
}

// Gives the query the order of times in which its token was made.
Status follow_token(const QueryMoment& moment, QuerySpec& spec) {
  const auto take_times = [&](uint64_t marks) {
    spec.times = (marks & ResumePoint::kInstants) != 0 ? TimeOrder::kInstant : TimeOrder::kText;
  };
  spec.times = moment.times;
  if (spec.after && spec.after->follows_sort()) take_times(spec.after->index);
  for (const auto& index : moment.indexes) {
    if (!spec.after || spec.after->plan != plan_name(*index)) continue;
    const auto is_known = [](uint64_t marks) {
      constexpr uint64_t kSmallMarks = ResumePoint::kInstants | ResumePoint::kWidened;
      return marks <= kSmallMarks || (marks ^ ResumePoint::kOrderedTies) <= kSmallMarks;
    };
    uint64_t marks = spec.after->index ^ index->order_number();
    const bool has_other_values = is_known(marks ^ ResumePoint::kOtherValues);
    if (has_other_values) marks ^= ResumePoint::kOtherValues;
    take_times(std::min(marks, marks ^ ResumePoint::kOrderedTies));
    if (has_other_values && !leave_order_of(*index, &spec).ok())
      return Status::invalid_argument("no resume token");
  }
  return {};
}

}  // namespace

// First the snapshot, then the indexes: one that is dropped in between is not used, and one that is
// completed in between is not complete at the snapshot.
QueryMoment QueryMoment::now(Engine& engine, const IndexCatalogue& indexes) {
  auto snapshot = std::make_unique<const Snapshot>(engine.take_snapshot());
  QueryMoment moment = of(engine, indexes.shared_set(), *snapshot);
  moment.snapshot = std::move(snapshot);
  return moment;
}

QueryMoment QueryMoment::of(Engine& engine, std::shared_ptr<const IndexSet> indexes,
                            const Snapshot& snapshot) {
  QueryMoment moment;
  moment.reads = std::make_unique<SnapshotReadMoment>(engine, snapshot);
  moment.indexes = indexes->usable_at(snapshot.sequence());
  return moment;
}

QueryMoment QueryMoment::of(TransactionState& transaction) {
  QueryMoment moment;
  moment.reads = std::make_unique<TransactionMoment>(transaction);
  if (transaction.expiring_reads().is_enabled())
    moment.expiring_reads = &transaction.expiring_reads();
  if (transaction.source() == nullptr) return moment;
  const auto rules = transaction.source()->current();
  if (const auto* const indexes = dynamic_cast<const IndexSet*>(rules.get())) {
    moment.indexes = indexes->usable_at(transaction.sequence());
  }
  return moment;
}

Result<std::unique_ptr<QueryRun>> QueryRun::start(QuerySpec&& spec, QueryMoment moment,
                                                  FieldCounts* field_counts) {
  spec.is_explained = field_counts != nullptr;
  spec.is_loop = moment.is_loop;
  spec.may_change = moment.may_change;
  ASHLAR_TRY(follow_token(moment, spec));
  std::unique_ptr<QueryRun> run(new QueryRun(std::move(spec), std::move(moment)));
  ASHLAR_TRY_ASSIGN(run->plan_, plan_with_complete_indexes(run->spec_, run->moment_));
  ExpiringReads* const reads = run->moment_.expiring_reads;
  run->context_.emplace(RunContext{*run->moment_.reads, run->spec_, run->spec_.wanted_parts(),
                                   run->plan_.order, field_counts != nullptr, reads,
                                   reads != nullptr ? reads->new_scan(run->spec_.limit) : 0});
  run->context_->field_counts = field_counts;
  run->source_ = make_source(*run->plan_.root, *run->context_);
  return run;
}

// A refusal leaves the steps in any state, so new ones continue after the last row.
Status QueryRun::plan_rest() {
  spec_.after = resume_point();
  spec_.skip = 0;
  if (first_limit_ != UINT64_MAX) spec_.limit = first_limit_ - rows_given_;
  ASHLAR_TRY(follow_token(moment_, spec_));
  ASHLAR_TRY_ASSIGN(plan_, plan_with_complete_indexes(spec_, moment_));
  context_->fetched = 0;
  source_ = make_source(*plan_.root, *context_);
  return {};
}

Result<bool> QueryRun::next(bool may_pause) {
  if (source_ == nullptr) [[unlikely]]
    ASHLAR_TRY(plan_rest());
  // What next() leaves in the row at the end is not the last one. The rows' room is used again.
  const Result<bool> found = source_->next(&rows_[1 - current_]);
  if (!found.ok() || !*found) {
    if (!may_pause || !immediate::is_refusal(found.status())) {
      note_end(found.status(), moment_.expiring_reads, context_->scan);
    } else if (plan_.order != RowOrder::kSorted) {  // a sort step has all rows, and stays as it was
      source_.reset();
      rows_before_pause_ = 2 * rows_given_;
    }
    return found;
  }
  context_->note_row(rows_[1 - current_]);
  current_ = 1 - current_;
  ++rows_given_;
  return true;
}

Result<uint64_t> QueryRun::count() {
  Result<uint64_t> rows = source_->skip(UINT64_MAX, *context_);
  note_end(rows.status(), moment_.expiring_reads, context_->scan);
  return rows;
}

Result<JsonValue> QueryRun::read_stored(std::string_view key) {
  Row stored;
  stored.begin(key, {});
  const Status read = moment_.reads->get(StoredKey(key), &stored.text);
  if (read.is(StatusCode::kNotFound)) return JsonValue();
  ASHLAR_TRY(read);
  ASHLAR_TRY(immediate::check_parse(stored.text.size()));
  ASHLAR_TRY_ASSIGN(const bool is_document, stored.parse_parts(context_->wanted));
  return is_document ? std::move(stored.document) : JsonValue();
}

std::string QueryRun::resume_token() const {
  return rows_given_ == 0 ? std::string() : resume_point().to_text();
}

ResumePoint QueryRun::resume_point() const {
  ResumePoint point;
  if (fingerprint_ == 0) fingerprint_ = spec_.fingerprint();
  point.fingerprint = fingerprint_;
  if (plan_.order == RowOrder::kByIndex) {
    point.plan = plan_.name;
    point.index = plan_.index;
  } else if (plan_.order == RowOrder::kSorted && spec_.times == TimeOrder::kInstant) {
    point.index = ResumePoint::kInstants;
  }
  point.order = row().order;
  point.key = row().key;
  return point;
}

}  // namespace ashlar
