#include "cluster/commit/query_trace.h"

#include <utility>

#include "base/key_space.h"
#include "base/mutants.h"
#include "cluster/commit/records.h"
#include "index/index_keys.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumTraceBytes = std::size_t{64} << 10;

// Keeps `passed`, which begins as the cursor's bounds, at the keys that the cursor has passed.
class TracedCursor final : public Cursor {
 public:
  TracedCursor(std::unique_ptr<Cursor> inner, const CursorBounds& bounds, KeyRange* passed)
      : inner_(std::move(inner)),
        is_reverse_(bounds.reverse),
        rows_left_(bounds.limit),
        edge_(is_reverse_ ? passed->from : passed->to),
        bound_(edge_) {
    follow();
  }
  void next() override {
    inner_->next();
    follow();
  }
  const Status& status() const override { return inner_->status(); }

 private:
  void follow() {
    valid_ = inner_->valid();
    if (valid_) {
      --rows_left_;
      entry_ = inner_->entry();
      edge_.assign(entry_.key).append(is_reverse_ ? 0 : 1, '\0');
    } else if (rows_left_ > 0 && !ASHLAR_MUTANT("trace-ends-at-last-row")) {
      edge_ = bound_;
    }
  }

  const std::unique_ptr<Cursor> inner_;
  const bool is_reverse_;
  uint64_t rows_left_;
  std::string& edge_;
  const std::string bound_;
};

}  // namespace

class QueryTrace::TracedMoment final : public ReadMoment {
 public:
  TracedMoment(std::unique_ptr<ReadMoment> inner, QueryTrace* trace)
      : inner_(std::move(inner)), trace_(*trace) {}

  Status get(std::string_view key, std::string* value) override {
    add_key(key);
    return inner_->get(key, value);
  }
  Status get_many(std::span<const std::string_view> keys, const VisitValue& visit) override {
    for (const std::string_view key : keys) add_key(key);
    return inner_->get_many(keys, visit);
  }
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override {
    std::unique_ptr<Cursor> cursor = inner_->new_cursor(bounds);
    if (ASHLAR_MUTANT("phantom-not-traced")) return cursor;
    // Below the system keys, a user's key is its stored key.
    if (const StoredRanges parts = stored_ranges(bounds.from, bounds.to);
        bounds.user_keys && parts.has_behind) {
      if (parts.has_below) trace_.add({parts.below.from, parts.below.to});
      trace_.add({parts.behind.from, parts.behind.to});
    } else if (KeyRange* const passed = trace_.add({bounds.from, bounds.to})) {
      return std::make_unique<TracedCursor>(std::move(cursor), bounds, passed);
    }
    return cursor;
  }
  SequenceNumber sequence() const override { return inner_->sequence(); }
  Engine& engine() override { return inner_->engine(); }
  bool notes_reads() const override { return true; }
  uint64_t own_changes() const override { return inner_->own_changes(); }
  bool is_traced() const override { return trace_.bytes_ <= kMaximumTraceBytes; }

 private:
  void add_key(std::string_view key) {
    if (!ASHLAR_MUTANT("document-not-traced")) trace_.add(KeyRange::of_key(key));
  }

  const std::unique_ptr<ReadMoment> inner_;
  QueryTrace& trace_;
};

std::unique_ptr<ReadMoment> QueryTrace::wrap(std::unique_ptr<ReadMoment> moment) {
  add({definition_key(0), end_of_definitions()});
  return std::make_unique<TracedMoment>(std::move(moment), this);
}

KeyRange* QueryTrace::add(KeyRange range) {
  bytes_ += sizeof(range) + range.from.size() + range.to.size();
  return bytes_ > kMaximumTraceBytes ? nullptr : &ranges_.emplace_back(std::move(range));
}

std::string QueryTrace::encode() const {
  if (ranges_.empty() || bytes_ > kMaximumTraceBytes) return {};
  return encode_fields(join_ranges({ranges_.begin(), ranges_.end()}));
}

}  // namespace ashlar::cluster
