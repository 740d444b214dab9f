#include "feed/change_reader.h"

#include <algorithm>
#include <utility>

#include "base/head_mark.h"
#include "base/range_tombstones.h"
#include "base/try.h"
#include "feed/token.h"

namespace ashlar {

Result<SequenceNumber> sequence_of_token(const Engine& engine, std::string_view token) {
  ASHLAR_TRY_ASSIGN(const Position position, parse_token(token));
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
  if (history.includes(position, last)) return position.sequence;
  if (history.origin == 0 && !history.epochs.empty() &&
      position.sequence <= history.epochs.front().base) {
    return Status::not_found("the token is too old: its epoch is forgotten");
  }
  return Status::invalid_argument(
      "the token is not of this database, or of commits that it has lost or not received yet");
}

ChangeReader::ChangeReader(const Engine& engine, SequenceNumber after, ChangeScope scope)
    : engine_(engine),
      scope_(std::move(scope)),
      commits_(engine, after),
      strings_(engine),
      position_(engine.history().position_of(after)) {
  if (!engine.read_only()) return;
  watch_.emplace(engine.env(), engine.path());
  if (const Result<History> history = watch_->current(); history.ok()) {
    position_ = history->position_of(after);
  }
}

std::string ChangeReader::token() const {
  return token_of(position_);
}

Result<std::optional<ChangeSet>> ChangeReader::next() {
  ASHLAR_TRY(failure_);
  failure_ = Status::out_of_memory("memory ran out while a commit was read");  // if it throws
  Result<std::optional<ChangeSet>> set = read();
  failure_ = set.status();
  if (!failure_.is(StatusCode::kNotFound)) return set;
  failure_ = Status::not_found("the token is too old: " + std::string(failure_.message()) +
                               "; start again from a snapshot");
  return failure_;
}

Result<std::optional<ChangeSet>> ChangeReader::read() {
  ASHLAR_TRY_ASSIGN(const std::optional<LogFrame> frame, commits_.next());
  if (!frame) return std::optional<ChangeSet>();
  ChangeSet set;
  set.sequence = frame->sequence;
  ASHLAR_TRY(for_each_operation(frame->operations, [&](const Operation& operation) {
    set.timestamp_us = operation.timestamp_us;
    strings_.follow(operation);
    return add(operation, &set.changes);
  }));
  ASHLAR_TRY(fill_chunked_strings(&set));
  ASHLAR_TRY_ASSIGN(const History history, watch_ ? watch_->current() : engine_.history());
  // A replica may have replaced the folder's files under a read-only database.
  if (watch_ && position_.epoch != history.origin &&
      !history.includes(position_, kMaximumSequence)) {
    return Status::not_found("the folder has another history now");
  }
  position_ = history.position_of(frame->sequence);
  set.token = token();
  return std::optional(std::move(set));
}

// A small commit can change many large strings.
Status ChangeReader::fill_chunked_strings(ChangeSet* set) {
  uint64_t bytes = 0;
  for (const auto& [index, operation] : std::exchange(chunked_heads_, {})) {
    if (bytes > engine_.memory_budget().total()) {
      return Status::too_large(
          "the strings of one commit exceed the memory setting; "
          "use a longer prefix, or start again from a snapshot");
    }
    ASHLAR_TRY_ASSIGN(const ChunkedHead head, ChunkedHead::decode(operation.value));
    ASHLAR_TRY_ASSIGN(set->changes[index].value,
                      strings_.value_at(set->sequence, operation.key, head));
    bytes += head.length;
  }
  return {};
}

std::string ChangeReader::name_of(std::string_view stored) const {
  if (!is_system_key(stored)) return std::string(user_key(stored));
  return std::string(stored.substr(std::min(scope_.system_prefix_bytes, stored.size())));
}

Status ChangeReader::add(const Operation& operation, std::vector<Change>* changes) {
  if (operation.kind == EntryKind::kDeleteRange) {
    add_range_deletion(operation, changes);
    return {};
  }
  const auto holds_key = [&](const StoredRange& range) {
    return operation.key >= range.from && before_end(operation.key, range.to);
  };
  if (std::ranges::none_of(scope_.ranges, holds_key)) return {};
  std::string name = name_of(operation.key);
  if (scope_.shows && !scope_.shows(name)) return {};
  Change& change = changes->emplace_back();
  change.key = std::move(name);
  change.expires_at_ms = deadline_of(operation.expires_at_ms);
  if (operation.kind == EntryKind::kDelete) {
    change.kind = Change::Kind::kDelete;
  } else if (!operation.value_is_pointer &&
             is_chunked_head(operation.value, operation.expires_at_ms)) {
    chunked_heads_.emplace_back(changes->size() - 1, operation);
  } else if (marks_head(operation.expires_at_ms)) {
    change.kind = Change::Kind::kCollection;
  } else if (operation.value_is_pointer) {
    return commits_.read_huge_value(operation, &change.value);
  } else {
    change.value = operation.value;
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
    Change change{Change::Kind::kDeleteRange, name_of(from), name_of(to)};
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
