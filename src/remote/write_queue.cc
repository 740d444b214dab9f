#include "remote/write_queue.h"

#include <atomic>
#include <chrono>
#include <utility>

#include "api/document_calls.h"
#include "base/mutants.h"
#include "remote/process_owned.h"

namespace ashlar::remote {
namespace {

using Clock = std::chrono::steady_clock;

// The write that exceeds this is sent at once, with those before it.
constexpr std::size_t kMaximumQueuedBytes = std::size_t{1} << 20;
constexpr std::size_t kMaximumKnownBytes = std::size_t{8} << 20;
constexpr std::chrono::seconds kUnqueuedRetryTime{5};

std::atomic<Clock::time_point> last_queue_failure{Clock::time_point::min()};

}  // namespace

class WriteQueue::WatchedCursor final : public OwnedCursor {
 public:
  WatchedCursor(std::unique_ptr<Cursor> rows, std::shared_ptr<WriteQueue> queue)
      : OwnedCursor(std::move(rows)), queue_(std::move(queue)) {
    teach();
  }
  void next() override {
    OwnedCursor::next();
    teach();
  }

 private:
  void teach() const {
    if (valid_ && queue_->unknown_writes_ == unknown_writes_ &&
        (!queue_->known_.contains(entry_.key) || ASHLAR_MUTANT("stale-row-patched")))
      queue_->learn(entry_.key, entry_.value, false);
  }

  const std::shared_ptr<WriteQueue> queue_;
  const uint64_t unknown_writes_ = queue_->unknown_writes_;
};

std::unique_ptr<Cursor> WriteQueue::watch(std::shared_ptr<WriteQueue> queue,
                                          std::unique_ptr<Cursor> rows) {
  if (!queue->is_enabled_) return rows;
  return std::make_unique<WatchedCursor>(std::move(rows), std::move(queue));
}

const std::string* WriteQueue::find(std::string_view key) const {
  const auto found = known_.find(key);
  if (found == known_.end()) return nullptr;
  const std::optional<std::string>& value = found->second.value;
  return value ? &*value : nullptr;
}

void WriteQueue::learn(std::string_view key, std::optional<std::string_view> value,
                       bool is_written) {
  if (!is_enabled_) return;
  const bool is_kept = value && value->size() <= kMaximumQueuedBytes;
  const std::string_view kept = is_kept ? *value : std::string_view();
  known_bytes_ += kBytesPerEntry + key.size() + kept.size();
  if (known_bytes_ > kMaximumKnownBytes + 2 * kBytesPerEntry * known_.size()) {
    std::erase_if(known_, [](const auto& entry) { return !entry.second.is_written; });
    for (auto& [name, known] : known_) known.value.reset();
    known_bytes_ = 0;
  }
  bool was_written = false;
  if (const auto old = known_.find(key); old != known_.end()) {
    was_written = old->second.is_written;
    old->second.value.reset();  // if memory runs out
  }
  known_.insert_or_assign(
      std::string(key),
      Known{is_kept ? std::optional(std::string(kept)) : std::nullopt, was_written || is_written});
}

void WriteQueue::forget_prefix(std::string_view prefix) {
  ++unknown_writes_;
  for (auto at = known_.lower_bound(prefix); at != known_.end() && at->first.starts_with(prefix);)
    at = known_.erase(at);
}

std::optional<std::string> WriteQueue::patched(std::string_view key, const Update& update) const {
  const std::string* const document = find(key);
  if (document == nullptr) return std::nullopt;
  const Result<JsonUpdate> changes = parse_changes(update);
  if (!changes.ok()) return std::nullopt;
  Result<std::string> changed = changed_text(key, *document, *changes, false);
  return changed.ok() ? std::optional(*std::move(changed)) : std::nullopt;
}

bool WriteQueue::admit(std::size_t bytes, bool needs_no_answer) {
  queued_bytes_ += kBytesPerEntry + bytes;
  const bool is_queued = is_enabled_ && needs_no_answer && queued_bytes_ <= kMaximumQueuedBytes;
  if (!is_queued) queued_bytes_ = 0;
  return is_queued;
}

void note_queue_failure() {
  last_queue_failure = Clock::now();
}

Attempt without_failing_queue(Attempt attempt) {
  if (attempt.conflicts > 0 && last_queue_failure.load() > Clock::now() - kUnqueuedRetryTime)
    attempt.may_queue = false;
  return attempt;
}

}  // namespace ashlar::remote
