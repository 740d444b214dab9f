// All documents with a prefix, in the order of their keys.
#include "base/immediate.h"
#include "base/try.h"
#include "query/row_source.h"

namespace ashlar {
namespace {

class ScanSource : public RowSource {
 public:
  ScanSource(PlanNode& node, const RunContext& context) : actual_(node.actual) {
    const QuerySpec& spec = context.spec;
    auto [from, to] = spec.key_range();
    CursorBounds bounds{std::move(from), std::move(to)};
    bounds.user_keys = true;
    bounds.reverse = spec.sorts_by_key() && spec.sort.front().descending;
    // A client can forge a token, so its key may be outside the prefix.
    if (spec.after && (context.order == RowOrder::kByKey || spec.sorts_by_key())) {
      const std::string& key = spec.after->key;
      if (!bounds.reverse && key >= bounds.from) bounds.from = key + '\0';
      if (bounds.reverse && key > bounds.from && (bounds.to.empty() || key < bounds.to))
        bounds.to = key;
    }
    cursor_ = context.moment.new_cursor(std::move(bounds));
  }

  Result<bool> next(Row* row) override {
    if (has_begun_) cursor_->next();
    has_begun_ = true;
    if (!cursor_->valid()) {
      ASHLAR_TRY(cursor_->status());
      return false;
    }
    ++actual_.documents;
    const Entry entry = cursor_->entry();
    ASHLAR_TRY(immediate::check_parse(entry.value.size()));
    row->key.assign(entry.key);
    row->text.assign(entry.value);
    row->order.clear();
    row->parsed = Row::Parsed::kNothing;
    return true;
  }

 private:
  PlanNode::Actual& actual_;
  std::unique_ptr<Cursor> cursor_;
  bool has_begun_ = false;
};

}  // namespace

std::unique_ptr<RowSource> make_scan(PlanNode& node, const RunContext& context) {
  return std::make_unique<ScanSource>(node, context);
}

}  // namespace ashlar
