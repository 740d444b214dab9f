// Gives up a scan that meets far fewer matches than the planner assumed.
//
// Whenever the scan's cost has grown by half, the entries of its fallbacks are counted. Once one of
// them costs no more than the scan has so far, its matches replace the scan's remaining rows, so
// the total is at most 2.5 times the fallback's cost. They become the very rows that the scan would
// have given, in its order. Later steps, resume tokens and other shards see no difference.
//
// [QUERY-2] A fallback adds no conflict to those of the scan. Its rows depend only on the matches
//           between the scan's last row and the last row handed out. So a transaction records none
//           of the fallback's reads, but the query's key range, filtered to those matches [TXN-8].
//           A trace has no filters: a traced scan goes on until its whole prefix counts as read.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/key_space.h"
#include "base/try.h"
#include "query/cost.h"
#include "query/external_sorter.h"
#include "query/index_access.h"
#include "query/row_source.h"
#include "query/scan_remainder.h"

namespace ashlar {
namespace {

constexpr double kFirstCheckCost = 100;
constexpr double kCheckGrowth = 1.5;
constexpr double kFallbackRowCost = kEntryCost + kFetchCost;
// An estimate includes deleted entries, and counting has to pass them. It may cost this multiple of
// what the scan has cost.
constexpr double kMaximumCountingFactor = 4;

// Reads in a transaction, which does not record it.
class UnrecordedMoment final : public ReadMoment {
 public:
  explicit UnrecordedMoment(ReadMoment& inner) : inner_(inner) {}

  Status get(std::string_view key, std::string* value) override {
    const Pause pause(*inner_.recorder());
    return inner_.get(key, value);
  }
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    const Pause pause(*inner_.recorder());
    return inner_.get_many(keys, visit);
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override {
    const Pause pause(*inner_.recorder());
    return inner_.new_cursor(std::move(bounds));
  }
  SequenceNumber sequence() const override { return inner_.sequence(); }
  Engine& engine() override { return inner_.engine(); }
  bool notes_reads() const override { return true; }  // reading ahead would miss own writes
  uint64_t own_changes() const override { return inner_.own_changes(); }

 private:
  struct Pause {
    explicit Pause(TransactionState& paused) : state(paused) { state.pause_recording(true); }
    ~Pause() { state.pause_recording(false); }
    TransactionState& state;
  };

  ReadMoment& inner_;
};

class FallbackSource : public RowSource {
 public:
  FallbackSource(PlanNode& node, const RunContext& context, std::unique_ptr<RowSource> scan)
      : node_(node), context_(context), source_(std::move(scan)) {}

  Result<bool> next(Row* row) override {
    if (inner_) {
      note_consumed(std::nullopt);  // the end, or an error, depends on all of it
      return node_.access != nullptr ? next_entry(row) : next_document(row);
    }
    ASHLAR_TRY_ASSIGN(const bool found, source_->next(row));
    if (!found) return false;
    if (chosen_ == nullptr) {
      if (spent() >= next_check_ && !context_.moment.is_traced()) ASHLAR_TRY(check(*row));
      return true;
    }
    // Several entries of a document can have the same position.
    ASHLAR_TRY_ASSIGN(const std::string place, position_in_scan(node_, row->order, row->key));
    if (place == last_position_) return true;
    ASHLAR_TRY(fall_back(*chosen_));
    return next(row);
  }

 private:
  double spent() const {
    return static_cast<double>(node_.actual.entries) * kEntryCost +
           static_cast<double>(node_.actual.documents) * kScanCost +
           static_cast<double>(context_.fetched) * kFetchCost;
  }

  // Chooses the smallest fallback that costs less than both the scan so far and its rest.
  Status check(const Row& last) {
    next_check_ = spent() * kCheckGrowth;
    const double rest = node_.estimated_rows / static_cast<double>(node_.actual.rows) - 1;
    auto most =
        static_cast<uint64_t>(spent() * (rest > 0 ? std::min(rest, 1.0) : 1.0) / kFallbackRowCost);
    // The counts are only estimates, so a transaction does not record these reads.
    const Snapshot snapshot = context_.moment.engine().take_snapshot();
    SnapshotReadMoment latest(context_.moment.engine(), snapshot);
    for (const IndexAccesses& parts : node_.fallbacks) {
      ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> entries, count(parts, last, latest, most));
      if (!entries) continue;
      chosen_ = &parts;
      most = *entries;
    }
    if (chosen_ == nullptr) return {};
    ASHLAR_TRY_ASSIGN(last_position_, position_in_scan(node_, last.order, last.key));
    return {};
  }

  // Nullopt if there are more than `most` entries.
  Result<std::optional<uint64_t>> count(const IndexAccesses& parts, const Row& last,
                                        ReadMoment& moment, uint64_t most) const {
    uint64_t all = 0;
    for (const auto& part : parts) {
      if (part->entries * kDeadEntryCost > kMaximumCountingFactor * spent() ||
          part->bounds.size() > most)
        return std::optional<uint64_t>();
      IndexAccess counted;
      counted.index = part->index;
      counted.bounds = part->bounds;
      // Such a part ends as early as a scan of the documents, so only the keys up to here compare.
      if (part->in_key_order && context_.order == RowOrder::kByKey &&
          context_.spec.limit != UINT64_MAX)
        counted.bounds.front().to =
            part->bounds.front().from + std::string(StoredKey(last.key).view());
      ASHLAR_TRY_ASSIGN(const auto entries, count_entries(counted, moment, most - all));
      if (!entries) return entries;
      all += *entries;
    }
    return std::optional(all);
  }

  Status fall_back(const IndexAccesses& parts) {
    double rows = 0;
    for (const auto& part : parts) rows += part->entries;
    auto matches = make_plan_node(PlanNode::Kind::kFilter, rows,
                                  make_merged_fetch_node(PlanNode::Kind::kUnion, parts, rows));
    node_.children.push_back(make_plan_node(PlanNode::Kind::kFallback, rows, std::move(matches)));
    remainder_ = std::make_shared<ScanRemainder>(node_, context_.spec.filter, last_position_);
    ReadMoment* moment = &context_.moment;
    if (TransactionState* const transaction = moment->recorder()) {
      const auto [from, to] = context_.spec.key_range();
      transaction->record_range(from, to, remainder_);
      moment = &unrecorded_.emplace(context_.moment);
    }
    // The order is kSorted so that no step applies the resume token to another order.
    RunContext& inner =
        inner_.emplace(RunContext{*moment, context_.spec, context_.wanted, RowOrder::kSorted,
                                  context_.is_timed, context_.expiring_reads, context_.scan});
    inner.outer = &context_;
    source_ = make_source(*node_.children.back(), inner);
    return node_.access != nullptr ? sort_entries() : Status();
  }

  // Sorts the entries that the matches have in the rest of the scanned index.
  Status sort_entries() {
    sorter_ = std::make_unique<ExternalSorter>(context_.moment.engine(), ExternalSorter::Options());
    Row match;
    const auto add = [&](std::string place, std::string_view values) {
      return sorter_->add({std::move(place), match.key, std::string(values)});
    };
    for (;;) {
      ASHLAR_TRY_ASSIGN(const bool found, source_->next(&match));
      if (!found) return sorter_->finish();
      ASHLAR_TRY(remainder_->visit_entries(match.key, match.text, add));
    }
  }

  // Only a transaction's validation looks at it.
  void note_consumed(std::optional<std::string> position) const {
    remainder_->set_consumed(std::move(position));
  }

  Result<bool> next_entry(Row* row) {
    if (!sorter_->valid()) return false;
    row->begin(sorter_->record().key, sorter_->record().payload);
    std::string place = sorter_->record().order;
    ASHLAR_TRY(sorter_->next());
    note_consumed(std::move(place));
    return true;
  }

  Result<bool> next_document(Row* row) {
    for (;;) {
      ASHLAR_TRY_ASSIGN(const bool found, source_->next(row));
      if (!found) return false;
      if (row->key <= last_position_) continue;
      note_consumed(row->key);
      return true;
    }
  }

  PlanNode& node_;
  const RunContext& context_;
  double next_check_ = kFirstCheckCost;
  const IndexAccesses* chosen_ = nullptr;  // takes over after the last position
  std::string last_position_;              // of the scan's last row
  std::shared_ptr<ScanRemainder> remainder_;
  std::optional<UnrecordedMoment> unrecorded_;
  std::optional<RunContext> inner_;    // of the fallback, once it has taken over
  std::unique_ptr<RowSource> source_;  // the scan, and then the fallback's matches
  std::unique_ptr<ExternalSorter> sorter_;
};

}  // namespace

std::unique_ptr<RowSource> make_fallback(PlanNode& node, const RunContext& context,
                                         std::unique_ptr<RowSource> scan) {
  return std::make_unique<FallbackSource>(node, context, std::move(scan));
}

}  // namespace ashlar
