#include "query/row_source.h"

#include <utility>

#include "base/immediate.h"
#include "base/key_space.h"
#include "base/try.h"
#include "index/stored_document.h"

namespace ashlar {
namespace {

// Rows of a scan between two calls of QueryOptions::progress.
constexpr uint64_t kRowsBetweenCalls = 256;
constexpr uint64_t kRowsBetweenClocks = 32;

// Counts the rows of a step and takes its time. Unless the query is explained, only a leaf has one.
class MeasuredSource final : public RowSource, public Recycled<MeasuredSource> {
 public:
  MeasuredSource(std::unique_ptr<RowSource> source, PlanNode& node, const RunContext& context)
      : source_(std::move(source)),
        actual_(node.actual),
        context_(context),
        is_leaf_(node.children.empty()) {}

  Result<bool> next(Row* row) override {
    if (is_leaf_) ASHLAR_TRY(context_.count_row());
    return measure([&] { return source_->next(row); });
  }
  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    return measure([&] { return source_->skip(rows, context); });
  }

 private:
  template <typename Step>
  std::invoke_result_t<Step> measure(const Step& step) {
    const auto now_ns = [this] { return context_.moment.engine().env().monotonic_ns(); };
    const uint64_t start = context_.is_timed ? now_ns() : 0;
    auto rows = step();
    if (context_.is_timed) actual_.time_ns += now_ns() - start;
    if (rows.ok()) actual_.rows += *rows;
    return rows;
  }

  const std::unique_ptr<RowSource> source_;
  PlanNode::Actual& actual_;
  const RunContext& context_;
  const bool is_leaf_;
};

}  // namespace

Result<uint64_t> RowSource::skip(uint64_t rows, const RunContext& context) {
  Row row;
  for (uint64_t passed = 0; passed < rows; ++passed) {
    ASHLAR_TRY_ASSIGN(const bool found, next(&row));
    if (!found) return passed;
    context.note_row(row);
  }
  return rows;
}

void RunContext::note_row(const Row& row) const {
  if (expiring_reads != nullptr) expiring_reads->note_row(scan, StoredKey(row.key));
}

Status RunContext::count_row(uint64_t rows) const {
  if (outer != nullptr) return outer->count_row(rows);
  looked_at += rows;
  if (looked_at % kRowsBetweenClocks < rows) ASHLAR_TRY(immediate::check_time());
  const bool goes_on =
      looked_at % kRowsBetweenCalls >= rows || !spec.progress || spec.progress(looked_at);
  return goes_on ? Status() : Status::aborted("the query was ended by its caller");
}

namespace {

std::unique_ptr<RowSource> make_step(PlanNode& node, const RunContext& context) {
  switch (node.kind) {
    case PlanNode::Kind::kScan:
      return make_scan(node, context);
    case PlanNode::Kind::kKeyList:
      return make_key_list(context);
    case PlanNode::Kind::kIndexScan:
      return make_index_scan(node, context);
    case PlanNode::Kind::kByKey:
      return make_by_key(node, context);
    case PlanNode::Kind::kIntersect:
      return make_intersection(node, context);
    case PlanNode::Kind::kUnion:
      return make_union(node, context);
    case PlanNode::Kind::kFetch:
      return make_fetch(node, context);
    case PlanNode::Kind::kCovered:
      return make_covered(node, context);
    case PlanNode::Kind::kFilter:
      return make_filter(node, context);
    case PlanNode::Kind::kSort:
      return make_sort(node, context);
    case PlanNode::Kind::kLimit:
      return make_limit(node, context);
    case PlanNode::Kind::kFallback:
      return make_source(*node.children.front(), context);
  }
  return nullptr;
}

}  // namespace

void Row::begin(std::string_view new_key, std::string_view new_order) {
  key.assign(new_key);
  order.assign(new_order);
  text.clear();
  parsed = Parsed::kNothing;
}

void Row::swap(Row& other) noexcept {
  key.swap(other.key);
  order.swap(other.order);
  text.swap(other.text);
  std::swap(count, other.count);
  std::swap(parsed, other.parsed);
  if (parsed != Parsed::kNothing || other.parsed != Parsed::kNothing)
    std::swap(document, other.document);
}

Result<bool> Row::parse_parts(const WantedParts& wanted) {
  if (parsed != Parsed::kNothing) return true;
  Result<bool> is_document = parse_document(text, wanted, &document);
  if (!is_document.ok()) return about_document(key, is_document.status());
  if (*is_document) parsed = Parsed::kWantedParts;
  return is_document;
}

std::unique_ptr<RowSource> make_source(PlanNode& node, const RunContext& context) {
  std::unique_ptr<RowSource> step = make_step(node, context);
  if (context.is_timed || node.children.empty())
    step = std::make_unique<MeasuredSource>(std::move(step), node, context);
  if (node.fallbacks.empty()) return step;
  return make_fallback(node, context, std::move(step));
}

}  // namespace ashlar
