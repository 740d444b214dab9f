#include "remote/write_queue.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ranges>
#include <utility>

#include "api/document_calls.h"
#include "base/mutants.h"
#include "db/write/commit.h"
#include "remote/calls.h"
#include "remote/process_owned.h"

namespace ashlar::remote {
namespace {

using Clock = std::chrono::steady_clock;

// The write that exceeds this is sent at once, with those before it.
constexpr std::size_t kMaximumQueuedBytes = std::size_t{1} << 20;
constexpr std::size_t kMaximumKnownBytes = std::size_t{8} << 20;
constexpr std::size_t kBytesPerEntry = 96;
constexpr std::chrono::seconds kUnqueuedRetryTime{5};

std::atomic<Clock::time_point> last_queue_failure{Clock::time_point::min()};

std::size_t bytes_of(const Call& call) {
  std::size_t bytes = kBytesPerEntry + call.key.size() + call.value.size();
  if (call.batch == nullptr) return bytes;
  call.batch->for_each_write([&](const Batch::Write& write) {
    bytes += kBytesPerEntry + write.key.size() + write.value.size();
  });
  return bytes;
}

bool is_valid(const Batch::Write& write) {
  if (write.operation == Batch::Operation::kDeleteRange)
    return check_range(write.key, write.value).ok();
  return check_key(write.key).ok() && check_ttl(write.ttl).ok();
}

}  // namespace

class WriteQueue::WatchedCursor final : public OwnedCursor {
 public:
  WatchedCursor(std::unique_ptr<DocumentCursor> rows, std::shared_ptr<WriteQueue> queue)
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

std::unique_ptr<DocumentCursor> WriteQueue::watch(std::unique_ptr<DocumentCursor> rows,
                                                  const Call& call) {
  const bool has_documents =
      call.method == Method::kRange || (call.method == Method::kFind && !call.query->keys_only &&
                                        call.query->fields.is_all() && call.query->without.empty());
  if (!has_documents) return rows;
  return std::make_unique<WatchedCursor>(std::move(rows), shared_from_this());
}

const std::string* WriteQueue::find(std::string_view key) const {
  const auto found = known_.find(key);
  if (found == known_.end()) return nullptr;
  const std::optional<std::string>& value = found->second.value;
  return value ? &*value : nullptr;
}

void WriteQueue::learn(std::string_view key, std::optional<std::string_view> value,
                       bool is_written) {
  const bool is_kept = value && value->size() <= kMaximumQueuedBytes;
  const std::string_view kept = is_kept ? *value : std::string_view();
  known_bytes_ += kBytesPerEntry + key.size() + kept.size();
  if (known_bytes_ > kMaximumKnownBytes + 2 * kBytesPerEntry * known_.size()) {
    std::erase_if(known_, [](const auto& entry) { return !entry.second.is_written; });
    for (auto& [name, known] : known_) known.value.reset();
    known_bytes_ = 0;
  }
  Known& known = known_[std::string(key)];
  known.is_written = known.is_written || is_written;
  known.value.reset();  // if memory runs out
  if (is_kept) known.value.emplace(kept);
}

void WriteQueue::forget_prefix(std::string_view prefix) {
  ++unknown_writes_;
  for (auto at = known_.lower_bound(prefix); at != known_.end() && at->first.starts_with(prefix);)
    at = known_.erase(at);
}

std::optional<std::string> WriteQueue::apply_locally(const Call& call) const {
  const std::string* const document = find(call.key);
  if (document == nullptr || !check_ttl(call.write.ttl).ok()) return std::nullopt;
  const Result<JsonUpdate> changes = parse_changes(*call.update);
  if (!changes.ok()) return std::nullopt;
  Result<std::string> changed = changed_text(call.key, *document, *changes, false);
  return changed.ok() ? std::optional(*std::move(changed)) : std::nullopt;
}

bool WriteQueue::needs_no_answer(const Call& call) const {
  bool is_sound = check_ttl(call.write.ttl).ok();
  switch (call.method) {
    case Method::kSet:
    case Method::kDelete:
    case Method::kReplace:
      return is_sound && check_key(call.key).ok();
    case Method::kWrite:
      call.batch->for_each_write(
          [&](const Batch::Write& write) { is_sound = is_sound && is_valid(write); });
      return is_sound;
    case Method::kPersist:
    case Method::kExpire:
      return find(call.key) != nullptr;
    case Method::kSavepoint:
      return true;
    case Method::kRollbackTo:
      return std::ranges::contains(std::views::reverse(savepoints_), call.key);
    default:
      return false;
  }
}

void WriteQueue::note_outcome(const Call& call, const Result<Answer>& answer) {
  const auto* const text = answer.ok() ? std::get_if<std::string>(&*answer) : nullptr;
  const auto* const values = answer.ok() ? std::get_if<rpc::Values>(&*answer) : nullptr;
  if (call.method == Method::kGet && text != nullptr) {
    learn(call.key, *text, false);
  } else if (values != nullptr && values->size() == call.keys->size()) {
    for (std::size_t at = 0; at < values->size(); ++at)
      learn((*call.keys)[at], (*values)[at], false);
  } else if (call.method == Method::kSavepoint && answer.ok()) {
    savepoints_.emplace_back(call.key);
  } else if (call.method == Method::kRollbackTo && answer.ok()) {
    while (!savepoints_.empty() && savepoints_.back() != call.key) savepoints_.pop_back();
    forget_prefix({});
  } else if (is_write(call.method) && call.query != nullptr) {
    forget_prefix(call.key);
  } else if (call.batch != nullptr) {
    call.batch->for_each_write([this](const Batch::Write& write) {
      write.operation == Batch::Operation::kDeleteRange ? forget_prefix({})
                                                        : learn(write.key, std::nullopt, true);
    });
  } else if (is_write(call.method)) {
    const bool is_set = call.method == Method::kSet || call.method == Method::kReplace;
    learn(call.key, is_set && answer.ok() ? std::optional(call.value) : std::nullopt, true);
  }
}

Result<Answer> WriteQueue::run(rpc::Delegate& counterpart, const Call& call) {
  const std::optional<std::string> patched =
      call.method == Method::kUpdate ? apply_locally(call) : std::nullopt;
  Call sent = patched ? Call{.method = Method::kReplace, .key = call.key, .value = *patched} : call;
  queued_bytes_ += bytes_of(sent);
  sent.is_queued = queued_bytes_ <= kMaximumQueuedBytes && needs_no_answer(sent);
  if (!sent.is_queued) queued_bytes_ = 0;
  Result<Answer> answer = counterpart.run(sent);
  note_outcome(sent, answer);
  return answer;
}

void note_queue_failure() {
  last_queue_failure = Clock::now();
}

rpc::Attempt without_failing_queue(rpc::Attempt attempt) {
  if (attempt.conflicts > 0 && last_queue_failure.load() > Clock::now() - kUnqueuedRetryTime)
    attempt.may_queue = false;
  return attempt;
}

}  // namespace ashlar::remote
