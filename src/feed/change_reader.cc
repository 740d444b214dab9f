#include "feed/change_reader.h"

#include <algorithm>
#include <utility>

#include "base/head_mark.h"
#include "base/job_keys.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "base/value_pointer.h"

namespace ashlar {
namespace {

constexpr uint64_t kPartsPerLimit = 4;

bool sets_chunked_string(const Operation& operation) {
  return !operation.value_is_pointer && is_chunked_head(operation.value, operation.expires_at_ms);
}

bool has_chunked_string(std::string_view operations) {
  while (!operations.empty()) {
    if (sets_chunked_string(take_operation(&operations))) return true;
  }
  return false;
}

// Of an operation on one key.
Change::Kind kind_of_change(const Operation& operation) {
  if (operation.kind == EntryKind::kDelete) return Change::Kind::kDelete;
  return marks_head(operation.expires_at_ms) && !sets_chunked_string(operation)
             ? Change::Kind::kCollection
             : Change::Kind::kSet;
}

Result<uint64_t> value_bytes_of(const Operation& set) {
  if (sets_chunked_string(set)) {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(set.value));
    return head.length;
  }
  if (!set.value_is_pointer) return uint64_t{set.value.size()};
  ValuePointer pointer;
  if (!ValuePointer::decode(set.value, &pointer)) return Status::corruption("bad value pointer");
  return uint64_t{pointer.length};
}

Status no_such_point() {
  return Status::invalid_argument("the token names a place that its commit does not have");
}

}  // namespace

Result<FeedPoint> point_of_token(const Engine& engine, std::string_view text) {
  ASHLAR_TRY_ASSIGN(const FeedToken token, FeedToken::parse(text));
  const Position position = token.position();
  History history = engine.history();
  SequenceNumber last = engine.last_visible();
  // The writer may have gone on since a read-only database was opened.
  if (engine.read_only() && position.sequence > last) {
    CommitReader later(engine, position.sequence - 1);
    ASHLAR_TRY_ASSIGN(const std::optional<LogFrame> frame, later.next());
    if (frame) last = frame->sequence;
  }
  if (engine.read_only()) {
    ASHLAR_TRY_ASSIGN(history, HistoryWatch(engine.env(), engine.path()).current());
  }
  if (history.includes(position, last)) return token.point;
  if (history.origin == 0 && !history.epochs.empty() &&
      position.sequence <= history.epochs.front().base) {
    return Status::not_found("the token is too old: its epoch is forgotten");
  }
  return Status::invalid_argument(
      "the token is not of this database, or of commits that it has lost or not received yet");
}

ChangeReader::ChangeReader(const Engine& engine, FeedPoint after, ChangeScope scope,
                           PartLimits limits)
    : engine_(engine),
      scope_(std::move(scope)),
      limits_(limits),
      commits_(engine, after.last_whole()),
      strings_(engine),
      token_{engine.history().position_of(after.sequence).epoch, after} {
  if (!engine.read_only()) return;
  mark_ = engine.env().mark_followed(engine.path());
  watch_.emplace(engine.env(), engine.path());
  if (const Result<History> history = watch_->current(); history.ok()) {
    token_.epoch = history->position_of(after.sequence).epoch;
  }
}

template <typename Step>
Status ChangeReader::run(const Step& step) {
  ASHLAR_TRY(failure_);
  failure_ = Status::out_of_memory("memory ran out while a commit was read");  // if it throws
  failure_ = step();
  if (failure_.is(StatusCode::kNotFound)) {
    failure_ = Status::not_found("the token is too old: " + std::string(failure_.message()) +
                                 "; start again from a snapshot");
  }
  return failure_;
}

Result<std::optional<ChangeReader::Part>> ChangeReader::peek() {
  ASHLAR_TRY(failure_);
  if (!part_) ASHLAR_TRY(run([this] { return plan_part(); }));
  return part_;
}

Result<std::optional<ChangeSet>> ChangeReader::next() {
  ASHLAR_TRY_ASSIGN(const std::optional<Part> part, peek());
  if (!part) return std::optional<ChangeSet>();
  ChangeSet set;
  ASHLAR_TRY(run([&, planned = *part] { return read(planned, &set); }));
  return std::optional(std::move(set));
}

Status ChangeReader::load_commit() {
  ASHLAR_TRY_ASSIGN(const std::optional<LogFrame> frame, commits_.next());
  if (!frame) return {};
  rest_ = *frame;
  has_commit_ = true;
  for (std::string_view operations = rest_.operations; !operations.empty();) {
    const Operation operation = take_operation(&operations);
    timestamp_us_ = operation.timestamp_us;
    strings_.follow(operation);
  }
  for (uint64_t i = 0; i < token_.point.operations; ++i) {
    if (!rest_.operations.empty()) take_operation(&rest_.operations);
    if (rest_.operations.empty()) return no_such_point();
  }
  return {};
}

Status ChangeReader::plan_part() {
  if (!has_commit_) ASHLAR_TRY(load_commit());
  if (!has_commit_) return {};
  if (!token_.point.is_inside()) {
    ASHLAR_TRY_ASSIGN(const Part whole, plan(limits_.bytes));
    part_ = whole;
    if (!whole.has_more) return {};
    if (!limits_.splits_plain_values && !has_chunked_string(rest_.operations)) {
      ASHLAR_TRY_ASSIGN(part_, plan(UINT64_MAX));
      return {};
    }
  }
  ASHLAR_TRY_ASSIGN(part_, plan(limits_.bytes / kPartsPerLimit));
  return {};
}

// A part ends only before a change, so the last one of a commit is never empty.
Result<ChangeReader::Part> ChangeReader::plan(uint64_t target_bytes) const {
  Part part;
  for (std::string_view operations = rest_.operations; !operations.empty(); ++part.operations) {
    const Operation operation = take_operation(&operations);
    ASHLAR_TRY_ASSIGN(Size size, measure(operation));
    if (size.bytes == 0) continue;
    const bool deletes_range = operation.kind == EntryKind::kDeleteRange;
    // The second half of a range that spans the system keys stays with the first.
    const bool is_apart = limits_.isolates_range_deletions &&
                          (deletes_range ? !part.deletes_range || operation.key != kSystemKeysEnd
                                         : part.deletes_range);
    part.has_more = part.bytes > 0 && (is_apart || part.bytes + size.bytes > target_bytes);
    if (part.has_more) break;
    part.deletes_range = part.deletes_range || deletes_range;
    const uint64_t offset = part.operations == 0 ? token_.point.offset : 0;
    const bool may_split = limits_.splits_plain_values || sets_chunked_string(operation);
    if (offset > 0 || (size.bytes > limits_.bytes && may_split && size.value_bytes > 0)) {
      if (offset >= size.value_bytes) return no_such_point();
      part.piece_bytes = std::min(size.value_bytes - offset, limits_.bytes / kPartsPerLimit);
      part.has_more = offset + part.piece_bytes < size.value_bytes;
      size.bytes -= size.value_bytes - part.piece_bytes;
    }
    part.bytes += size.bytes;
    if (part.has_more) {
      part.ends_in_value = true;
      break;
    }
  }
  return part;
}

Result<ChangeReader::Size> ChangeReader::measure(const Operation& operation) const {
  Size size;
  if (operation.kind == EntryKind::kDeleteRange) {
    std::vector<Change> changes;
    add_range_deletion(operation, &changes);
    for (const Change& change : changes) {
      size.bytes += limits_.bytes_per_change + change.key.size() + change.value.size();
    }
  } else if (shows(operation.key)) {
    if (kind_of_change(operation) == Change::Kind::kSet) {
      ASHLAR_TRY_ASSIGN(size.value_bytes, value_bytes_of(operation));
    }
    size.bytes = limits_.bytes_per_change + operation.key.size() + size.value_bytes;
  }
  return size;
}

Status ChangeReader::read(const Part& part, ChangeSet* set) {
  FeedPoint point{rest_.sequence, token_.point.operations + part.operations};
  for (uint64_t i = 0; i < part.operations + (part.ends_in_value ? 1 : 0); ++i) {
    std::string_view after = rest_.operations;
    const StringHistory::Bytes piece{i == 0 ? token_.point.offset : 0,
                                     set->changes.empty() ? part.piece_bytes : 0};
    ASHLAR_TRY(add(take_operation(&after), piece, &set->changes));
    if (i < part.operations) {
      rest_.operations = after;
    } else {
      point.offset = piece.offset + piece.count;
    }
  }
  ASHLAR_TRY(move_to(part.has_more ? point : FeedPoint{point.sequence}));
  set->sequence = point.sequence;
  set->timestamp_us = timestamp_us_;
  set->token = token_.text();
  set->has_more = part.has_more;
  return {};
}

Status ChangeReader::move_to(FeedPoint point) {
  ASHLAR_TRY_ASSIGN(const History history, watch_ ? watch_->current() : engine_.history());
  // A replica may have replaced the folder's files under a read-only database.
  if (watch_ && token_.epoch != history.origin &&
      !history.includes(token_.position(), kMaximumSequence)) {
    return Status::not_found("the folder has another history now");
  }
  token_ = {history.position_of(point.sequence).epoch, point};
  part_.reset();
  has_commit_ = point.is_inside();
  return {};
}

std::string_view ChangeReader::name_of(std::string_view stored) const {
  if (!is_system_key(stored)) return user_key(stored);
  return stored.substr(std::min(scope_.system_prefix_bytes, stored.size()));
}

bool ChangeReader::shows(std::string_view stored) const {
  const auto holds_key = [&](const StoredRange& range) {
    return stored >= range.from && before_end(stored, range.to) &&
           (!stored.starts_with(kJobKeyPrefix) || has_only_job_keys(range.from, range.to));
  };
  return std::ranges::any_of(scope_.ranges, holds_key) &&
         (!scope_.shows || scope_.shows(name_of(stored)));
}

Status ChangeReader::add(const Operation& operation, StringHistory::Bytes piece,
                         std::vector<Change>* changes) {
  if (operation.kind == EntryKind::kDeleteRange) {
    add_range_deletion(operation, changes);
    return {};
  }
  if (!shows(operation.key)) return {};
  Change& change = changes->emplace_back();
  change.kind = kind_of_change(operation);
  change.key = name_of(operation.key);
  change.expires_at_ms = deadline_of(operation.expires_at_ms);
  if (change.kind != Change::Kind::kSet) return {};
  ASHLAR_TRY_ASSIGN(const uint64_t size, value_bytes_of(operation));
  if (piece.count == 0) return read_value(operation, {0, size}, &change.value);
  change.kind = Change::Kind::kPiece;
  change.offset = piece.offset;
  change.size = size;
  return read_value(operation, piece, &change.value);
}

Status ChangeReader::read_value(const Operation& set, StringHistory::Bytes bytes,
                                std::string* value) {
  if (sets_chunked_string(set)) {
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(set.value));
    ASHLAR_TRY_ASSIGN(*value, strings_.value_at(rest_.sequence, set.key, head, bytes));
  } else if (set.value_is_pointer) {
    // Its checksum covers all of it.
    ASHLAR_TRY(commits_.read_huge_value(set, value));
    if (bytes.count < value->size()) *value = value->substr(bytes.offset, bytes.count);
  } else {
    value->assign(set.value.substr(bytes.offset, bytes.count));
  }
  return {};
}

// A user's range that spans the system keys is stored as two, which become one again.
void ChangeReader::add_range_deletion(const Operation& operation,
                                      std::vector<Change>* changes) const {
  for (const StoredRange& range : scope_.ranges) {
    const std::string_view from = std::max<std::string_view>(operation.key, range.from);
    const bool ends_inside = !operation.value.empty() && before_end(operation.value, range.to);
    const std::string_view to = ends_inside ? operation.value : std::string_view(range.to);
    if (!before_end(from, to)) continue;
    Change change{Change::Kind::kDeleteRange, std::string(name_of(from)), std::string(name_of(to))};
    if (to == kSystemKeysBegin) change.value = kSystemKeysBegin;
    Change* const before = changes->empty() ? nullptr : &changes->back();
    if (before != nullptr && before->kind == change.kind && !before->value.empty() &&
        before->value == change.key) {
      before->value = std::move(change.value);
    } else {
      changes->push_back(std::move(change));
    }
  }
}

}  // namespace ashlar
