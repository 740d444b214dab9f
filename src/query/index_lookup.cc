#include "query/index_lookup.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/recycled.h"
#include "base/try.h"
#include "query/index_access.h"
#include "query/planner.h"

namespace ashlar {
namespace {

constexpr std::size_t kUsualEntryKeyBytes = 100;

class IndexLookup final : public Cursor, public Recycled<IndexLookup> {
 public:
  IndexLookup(const QuerySpec& spec, std::shared_ptr<const Index> index, std::string entry_key,
              ReadMoment& moment)
      : prefix_(spec.prefix),
        filter_(spec.filter),
        index_(std::move(index)),
        entry_key_(std::move(entry_key)) {
    Status status = read(moment);
    if (!status.is(StatusCode::kNotFound) && !status.is(StatusCode::kWrongType))
      status_ = std::move(status);
  }

  void next() override { valid_ = false; }
  bool try_next() override {
    next();
    return true;
  }
  const Status& status() const override { return status_; }
  std::string resume_token() const override {
    if (entry_.key.empty()) return {};
    const bool has_instants = index_->times() == TimeOrder::kInstant;
    ResumePoint point;
    point.fingerprint = QuerySpec{.prefix = prefix_, .filter = filter_}.fingerprint();
    point.plan = plan_name(*index_);
    point.index = index_->order_number() ^ (has_instants ? ResumePoint::kInstants : 0);
    point.order = values_;
    point.key = entry_.key;
    return point.to_text();
  }

 private:
  Status read(ReadMoment& moment) {
    ASHLAR_TRY(index_->options().unique ? moment.get(entry_key_, &entry_value_)
                                        : read_first_entry(moment));
    ASHLAR_TRY_ASSIGN(const IndexEntry found, split_entry(entry_key_, entry_value_));
    if (!user_key(found.key).starts_with(prefix_)) return {};
    ASHLAR_TRY(moment.get(found.key, &text_));
    values_ = found.values;
    entry_ = {user_key(found.key), text_};
    valid_ = true;
    return {};
  }

  Status read_first_entry(ReadMoment& moment) {
    const auto entries =
        moment.new_cursor({.from = entry_key_, .to = end_of_prefix(entry_key_), .limit = 1});
    ASHLAR_TRY(entries->status());
    if (!entries->valid()) return Status::no_such_key();
    entry_key_ = entries->entry().key;
    entry_value_ = entries->entry().value;
    return {};
  }

  const std::string prefix_;
  const Filter filter_;
  const std::shared_ptr<const Index> index_;
  std::string entry_key_;  // until it is read, only as far as the values go
  std::string entry_value_;
  std::string_view values_;  // of the entry
  std::string text_;
  Status status_;
};

}  // namespace

std::unique_ptr<Cursor> try_index_lookup(const QuerySpec& spec, const QueryMoment& moment) {
  ReadMoment& reads = *moment.reads;
  if (!spec.sort.empty() || spec.limit == 0 || spec.skip != 0 || spec.after ||
      !spec.forced_plan.empty() || spec.collation != nullptr ||
      spec.projection.kind != Projection::Kind::kWhole || moment.times != TimeOrder::kInstant ||
      reads.notes_reads() || has_unchecked_indexes(reads.engine()))
    return nullptr;
  const auto is_candidate = [&](const auto& index) {
    return is_usable(*index, spec.prefix, spec.filter.root()) && may_help(*index, spec);
  };
  const auto first = std::ranges::find_if(moment.indexes, is_candidate);
  if (first == moment.indexes.end()) return nullptr;
  // The planner looks at no index after a unique one. It is sure to take another only for a page.
  const IndexOptions& options = (*first)->options();
  if (!options.unique && (spec.limit != 1 || options.prefix != spec.prefix ||
                          std::any_of(first + 1, moment.indexes.end(), is_candidate)))
    return nullptr;
  std::string key;
  key.reserve(kUsualEntryKeyBytes);
  if (!append_fixed_values(**first, spec.filter.root(), &key)) return nullptr;
  return std::make_unique<IndexLookup>(spec, *first, std::move(key), reads);
}

}  // namespace ashlar
