// From keys to documents, and which of them match.
#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/immediate.h"
#include "base/kept_by_thread.h"
#include "base/key_space.h"
#include "base/recycled.h"
#include "base/try.h"
#include "document/json_order.h"
#include "env/read_ahead.h"
#include "index/stored_document.h"
#include "query/field_counts.h"
#include "query/limited_matcher.h"
#include "query/row_source.h"
#include "txn/read_probes.h"

namespace ashlar {
namespace {

// The path has names only, and no other one leads through its end.
JsonValue* place_at_path(const SingularPath& path, JsonValue* document) {
  JsonValue* at = document;
  for (const PathStep& step : path.steps()) {
    if (!at->is_object()) *at = JsonValue::object();
    JsonValue* member = at->find(step.name);
    if (member == nullptr) {
      at->as_object().push_back({step.name, JsonValue()});
      member = &at->as_object().back().value;
    }
    at = member;
  }
  return at;
}

// *document must be null, or have been made here for the same index.
Status make_document_of_entry(const Index& index, std::string_view values, JsonValue* document) {
  for (std::size_t field = 0; field < index.field_count(); ++field) {
    Result<JsonValue> value = take_order_key(&values, index.descending(field));
    ASHLAR_TRY(value.status());
    *place_at_path(index.path(field), document) = *std::move(value);
  }
  return values.empty() ? Status()
                        : Status::corruption("an index's entry has more values than fields");
}

// Drops the index entries whose values show that their document cannot match.
class EntryTestSource : public RowSource {
 public:
  EntryTestSource(const IndexAccess& access, std::unique_ptr<RowSource> entries)
      : access_(access), entries_(std::move(entries)) {
    if (access.entry_filter != nullptr) matcher_.emplace(Filter(access.entry_filter));
  }

  Result<bool> next(Row* row) override {
    for (;;) {
      ASHLAR_TRY_ASSIGN(const bool found, entries_->next(row));
      if (!found) return false;
      ASHLAR_TRY_ASSIGN(const bool is_candidate, may_match(*row));
      if (is_candidate) return true;
    }
  }

 private:
  Result<bool> may_match(const Row& row) {
    const std::string_view values = row.order;
    for (const auto& [field, bounds] : access_.field_tests) {
      ASHLAR_TRY_ASSIGN(const std::string_view front, access_.index->front_of(values, field));
      if (!is_within(bounds, values.substr(front.size()))) return false;
    }
    if (!matcher_) return true;
    ASHLAR_TRY(make_document_of_entry(*access_.index, values, &document_));
    // The filter step reports a limit, if the whole document exceeds it too.
    return matcher_->matches(row.key, document_, values.size()).value_or(true);
  }

  const IndexAccess& access_;
  const std::unique_ptr<RowSource> entries_;
  std::optional<LimitedMatcher> matcher_;
  JsonValue document_;
};

std::unique_ptr<RowSource> make_keys_to_fetch(PlanNode& fetch, const RunContext& context) {
  std::unique_ptr<RowSource> keys = make_source(*fetch.children.front(), context);
  if (fetch.access == nullptr || !fetch.access->tests_entries()) return keys;
  return std::make_unique<EntryTestSource>(*fetch.access, std::move(keys));
}

class FetchSource final : public RowSource, public Recycled<FetchSource> {
 public:
  FetchSource(PlanNode& node, const RunContext& context)
      : access_(node.access.get()),
        reverse_(node.order.reverse),
        actual_(node.actual),
        moment_(context.moment),
        spec_(context.spec),
        fetched_(context.fetched),
        child_(make_keys_to_fetch(node, context)) {
    if (access_ != nullptr && access_->may_repeat())
      access_->index->add_wanted_parts(&indexed_parts_);
    // All of a small page will be asked for.
    if (wanted_ <= kMostAhead && context.order != RowOrder::kSorted && are_matches(node))
      most_ = wanted_;
    if (auto* const spare = KeptByThread<std::vector<Ahead>>::get()) ahead_.swap(*spare);
  }
  // The thread's next query takes over the memory of the rows.
  ~FetchSource() override {
    std::size_t bytes = 0;
    for (const auto& [row, found] : std::span(ahead_).first(used_))
      bytes = std::max(bytes, row.key.capacity() + row.order.capacity() + row.text.capacity());
    auto* const spare = KeptByThread<std::vector<Ahead>>::get();
    if (spare == nullptr || bytes > kMaximumSpareRowBytes || ahead_.size() > kMostAhead) return;
    for (auto& [row, found] : std::span(ahead_).first(used_)) {
      if (!row.document.is_null()) row.document = JsonValue();
    }
    ahead_.swap(*spare);
  }

  Result<bool> next(Row* row) override {
    for (;;) {
      if (next_ == count_) ASHLAR_TRY(read_ahead());
      if (next_ == count_) return false;
      Ahead& document = ahead_[next_++];
      if (document.found == Found::kLater) ASHLAR_TRY(read_alone(&document));
      if (document.found == Found::kNothing) continue;
      ASHLAR_TRY(immediate::check_parse(document.row.text.size()));
      row->swap(document.row);
      ++actual_.documents;
      ++fetched_;
      if (access_ == nullptr || !access_->may_repeat()) return true;
      ASHLAR_TRY_ASSIGN(const bool is_first, is_first_entry(row));
      if (is_first) return true;
    }
  }

  // Called before next(), and only if each row is a match.
  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    if (access_ != nullptr && access_->may_repeat()) return RowSource::skip(rows, context);
    wanted_ = spec_.limit;
    return child_->skip(rows, context);
  }

 private:
  enum class Found : unsigned char { kLater, kNothing, kDocument };
  struct Ahead {
    Row row;
    Found found = Found::kLater;
  };
  static constexpr std::size_t kMostAhead = 32;
  static constexpr std::size_t kMaximumSpareRowBytes = 8 << 10;
  // What is larger together is read when it is its turn, and the next ones are read one by one.
  static constexpr std::size_t kMostBytesAhead = std::size_t{1} << 20;

  // Reads some documents at once, as they wait for memory together: more each time, but no more
  // than will be asked for if all of them are wanted. One, where whatever is read counts, unless a
  // server's request has met the disk.
  Status read_ahead() {
    most_ = moment_.notes_reads() ? 1 : std::clamp<std::size_t>(2 * most_, 1, kMostAhead);
    if (actual_.documents == wanted_) most_ = 1;  // a sort needs only the ties of its last row
    const bool is_cold = ReadBuffer::is_cold();
    if (is_cold) most_ = ReadPool::kMaximumReadsInFlight;
    const uint64_t left = wanted_ > actual_.documents ? wanted_ - actual_.documents : UINT64_MAX;
    const std::size_t most = std::min<uint64_t>(most_, left);
    if (ahead_.size() < most) ahead_.resize(most);
    used_ = std::max(used_, most);
    next_ = prefetched_ = count_ = 0;
    while (!has_ended_ && count_ < most) {
      ASHLAR_TRY_ASSIGN(const bool found, child_->next(&ahead_[count_].row));
      has_ended_ = !found;
      if (found) ahead_[count_++].found = Found::kLater;
    }
    if (count_ <= 1 || is_cold) return {};
    std::array<std::string_view, kMostAhead> keys;
    for (std::size_t i = 0; i < count_; ++i) {
      keys[i] = ahead_[i].row.key;
      if (begins_with_escape(keys[i])) return {};  // read_alone() knows how it is stored
    }
    std::size_t bytes = 0;
    const auto keep = [&](std::size_t i, const std::string_view* value, uint64_t) {
      bytes += value == nullptr ? 0 : value->size();
      if (i > 0 && bytes > kMostBytesAhead) return;
      ahead_[i].found = value == nullptr ? Found::kNothing : Found::kDocument;
      if (value != nullptr) ahead_[i].row.text.assign(*value);
    };
    // Which document an error is about shows when each of them is read by itself.
    const Status read = moment_.get_many({keys.data(), count_}, std::cref(keep));
    if (!read.ok()) {
      for (Ahead& document : ahead_) document.found = Found::kLater;
    }
    if (!read.ok() || bytes > kMostBytesAhead) most_ = 0;
    return {};
  }

  Status read_alone(Ahead* document) {
    const uint64_t misses = ReadBuffer::thread_misses();
    const Status read = moment_.get(StoredKey(document->row.key), &document->row.text);
    if (ReadBuffer::thread_misses() != misses && next_ >= prefetched_) {
      prefetched_ = prefetch_items(next_, count_, [this](std::size_t i) {
        probe_key(moment_.engine(), moment_.sequence(), StoredKey(ahead_[i].row.key), true);
      });
    }
    if (document->row.text.size() > kMostBytesAhead) most_ = 0;
    document->found = read.ok() ? Found::kDocument : Found::kNothing;
    // Since its entry was read, the query's own transaction may have made the key a collection.
    return read.is(StatusCode::kNotFound) || read.is(StatusCode::kWrongType) ? Status() : read;
  }

  // A document with several entries is shown at the first of them that the scan meets: which one
  // that is follows from the document, so that nothing has to be remembered. Of those with many it
  // is, while there is room, as finding out takes long and is asked for at each of them.
  Result<bool> is_first_entry(Row* row) {
    constexpr std::size_t kManyEntries = 16;
    constexpr std::size_t kMostRemembered = 10'000;
    if (const auto known = first_entries_.find(row->key); known != first_entries_.end()) {
      return known->second == row->order;
    }
    JsonValue document;
    if (!parse_indexed_document(row->text, indexed_parts_, &document)) return false;
    DocumentEntries all;
    const StoredKey stored(row->key);
    ASHLAR_TRY(access_->index->append_entries(stored, document, &all));
    const std::size_t count = all.entries.size();
    for (std::size_t number = 0; number < count; ++number) {
      const auto& entry = all.entries[reverse_ ? count - 1 - number : number];
      ASHLAR_TRY_ASSIGN(const IndexEntry parts, split_entry(entry.key, entry.value));
      if (!is_within(access_->bounds, parts.values)) continue;
      if (count >= kManyEntries && first_entries_.size() < kMostRemembered) {
        first_entries_.emplace(row->key, parts.values);
      }
      return parts.values == row->order;
    }
    return false;
  }

  const IndexAccess* const access_;  // null: of several indexes
  const bool reverse_;
  PlanNode::Actual& actual_;
  ReadMoment& moment_;
  const QuerySpec& spec_;
  uint64_t& fetched_;
  const std::unique_ptr<RowSource> child_;
  uint64_t wanted_ = spec_.wanted_rows();
  WantedParts indexed_parts_;  // for is_first_entry()
  std::vector<Ahead> ahead_;
  std::size_t used_ = 0;                                        // of those, by this query
  std::size_t count_ = 0;                                       // of those, that were read last
  std::size_t next_ = 0;                                        // of those
  std::size_t prefetched_ = 0;                                  // of those
  std::size_t most_ = 1;                                        // that were read at once
  bool has_ended_ = false;                                      // child_
  std::unordered_map<std::string, std::string> first_entries_;  // their values, by document
};

class CoveredSource : public RowSource {
 public:
  CoveredSource(PlanNode& node, const RunContext& context)
      : index_(*node.access->index),
        is_read_(!node.access->exact || !context.spec.read_paths.empty() ||
                 context.order == RowOrder::kSorted),
        child_(make_source(*node.children.front(), context)) {}

  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    return child_->skip(rows, context);
  }

  Result<bool> next(Row* row) override {
    ASHLAR_TRY_ASSIGN(const bool found, child_->next(row));
    if (!found || !is_read_) return found;
    ASHLAR_TRY(make_document_of_entry(index_, row->order, &row->document));
    row->parsed = Row::Parsed::kWantedParts;
    return true;
  }

 private:
  const Index& index_;
  const bool is_read_;  // by a later step
  const std::unique_ptr<RowSource> child_;
};

class FilteringSource final : public RowSource, public Recycled<FilteringSource> {
 public:
  FilteringSource(PlanNode& node, const RunContext& context)
      : filter_(context.spec.filter),
        wanted_(context.wanted),
        moment_(context.moment),
        field_counts_(context.field_counts),
        are_matches_(are_matches(*node.children.front())),
        is_fetched_(node.children.front()->kind == PlanNode::Kind::kFetch),
        is_read_(!context.spec.read_paths.empty()),
        may_move_(context.spec.may_change && context.order == RowOrder::kByIndex),
        shown_(context.shown),
        child_(make_source(*node.children.front(), context)) {}

  Result<bool> next(Row* row) override {
    for (;;) {
      ASHLAR_TRY_ASSIGN(const bool found, next_match(row));
      if (!found || !may_move_ || shown_.insert(row->key).second) return found;
    }
  }

  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    return are_matches_ ? child_->skip(rows, context) : RowSource::skip(rows, context);
  }

 private:
  Result<bool> next_match(Row* row) {
    for (;;) {
      ASHLAR_TRY_ASSIGN(const bool found, child_->next(row));
      if (!found) return false;
      if (field_counts_ != nullptr && !row->text.empty() &&
          row->parse_parts(wanted_).value_or(false))
        field_counts_->add(row->document);
      // A transaction may have changed a document since its key was found.
      const bool is_match = are_matches_ && !(is_fetched_ && moment_.own_changes() != changes_);
      // What has an entry in an index is a document.
      if (is_match && !is_read_) return true;
      if (!is_match && !matcher_) matcher_.emplace(filter_);
      if (!is_match && misses_ >= kMissesBeforeShortCut && is_ruled_out(row)) continue;
      ASHLAR_TRY_ASSIGN(const bool is_document, row->parse_parts(wanted_));
      if (!is_document) continue;
      if (is_match) return true;
      // A row made from an index entry has no text.
      const Result<bool> matched =
          matcher_->matches(row->key, row->document, std::max(row->text.size(), row->order.size()));
      if (!matched.ok()) return about_document(row->key, matched.status());
      misses_ = *matched ? 0 : misses_ + 1;
      if (*matched) return true;
    }
  }

  // Whether the front of the text shows that the row is no match. A match has to be parsed again,
  // since the rest may be no JSON, so this pays only while matches are rare.
  bool is_ruled_out(Row* row) {
    return row->parsed == Row::Parsed::kNothing && matcher_->counts_nothing() &&
           parse_front_of_document(row->text, wanted_, &row->document) &&
           !matcher_->matches(row->key, row->document, row->text.size()).value_or(true);
  }

  static constexpr uint64_t kMissesBeforeShortCut = 3;

  const Filter& filter_;
  std::optional<LimitedMatcher> matcher_;  // once it is needed
  uint64_t misses_ = 0;                    // documents since the last match
  const WantedParts& wanted_;
  const ReadMoment& moment_;
  FieldCounts* const field_counts_;
  const uint64_t changes_ = moment_.own_changes();  // when the query began
  const bool are_matches_;
  const bool is_fetched_;
  const bool is_read_;   // by grouping, which expects the documents to be parsed here
  const bool may_move_;  // a write can put a document ahead of the scan again
  std::unordered_set<std::string>& shown_;  // keys, if may_move_
  const std::unique_ptr<RowSource> child_;
};

class LimitSource final : public RowSource, public Recycled<LimitSource> {
 public:
  LimitSource(PlanNode& node, const RunContext& context)
      : context_(context),
        to_skip_(context.spec.skip),
        left_(context.spec.limit),
        child_(make_source(*node.children.front(), context)) {}

  Result<bool> next(Row* row) override {
    ASHLAR_TRY(begin());
    if (left_ == 0) return false;
    Result<bool> found = child_->next(row);
    if (found.ok()) --left_;
    return found;
  }

  Result<uint64_t> skip(uint64_t rows, const RunContext& context) override {
    ASHLAR_TRY(begin());
    if (left_ == 0) return 0;
    ASHLAR_TRY_ASSIGN(const uint64_t passed, child_->skip(std::min(rows, left_), context));
    left_ -= passed;
    return passed;
  }

 private:
  Status begin() {
    if (to_skip_ == 0 || left_ == 0) return {};
    ASHLAR_TRY_ASSIGN(const uint64_t passed, child_->skip(to_skip_, context_));
    if (passed < std::exchange(to_skip_, 0)) left_ = 0;
    return {};
  }

  const RunContext& context_;
  uint64_t to_skip_;
  uint64_t left_;
  const std::unique_ptr<RowSource> child_;
};

}  // namespace

std::unique_ptr<RowSource> make_fetch(PlanNode& node, const RunContext& context) {
  return std::make_unique<FetchSource>(node, context);
}
std::unique_ptr<RowSource> make_covered(PlanNode& node, const RunContext& context) {
  return std::make_unique<CoveredSource>(node, context);
}
std::unique_ptr<RowSource> make_filter(PlanNode& node, const RunContext& context) {
  return std::make_unique<FilteringSource>(node, context);
}
std::unique_ptr<RowSource> make_limit(PlanNode& node, const RunContext& context) {
  return std::make_unique<LimitSource>(node, context);
}

}  // namespace ashlar
