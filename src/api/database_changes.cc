// Database::changes() and ChangeFeed.
#include <algorithm>
#include <atomic>
#include <utility>

#include "api/database_internals.h"
#include "api/feed_state.h"
#include "api/polling_feed.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "feed/change_reader.h"

namespace ashlar {
namespace {

class EngineFeed final : public ChangeFeed::State {
 public:
  EngineFeed(const Engine& engine, FeedPoint after, ChangeScope scope)
      : engine_(engine),
        reader_(engine, after, std::move(scope), {engine.memory_budget().total()}) {}

  // Reads one commit ahead, so that a token that is too old is refused at once.
  Status begin() {
    first_token_ = reader_.token().text();
    ASHLAR_TRY_ASSIGN(first_, reader_.next());
    return {};
  }

  Result<std::optional<ChangeSet>> next(std::chrono::nanoseconds timeout) override {
    ASHLAR_TRY(engine_.check_process());
    const auto start = std::chrono::steady_clock::now();
    const SequenceNumber known = engine_.last_visible();
    while (!is_interrupted_) {
      std::optional<ChangeSet> set = std::exchange(first_, std::nullopt);
      if (!set) {
        ASHLAR_TRY_ASSIGN(set, reader_.next());
      }
      if (set && !set->changes.empty()) return set;
      // Commits that were there at the call are passed over whatever the timeout is.
      if (set && set->sequence <= known) continue;
      const std::chrono::nanoseconds left = timeout - (std::chrono::steady_clock::now() - start);
      if (left.count() <= 0 && (!set || !engine_.read_only())) return std::optional<ChangeSet>();
      if (!set) reader_.commits().wait(left, [this] { return is_interrupted_.load(); });
    }
    return Status::aborted("the change feed was interrupted");
  }

  std::string token() const override { return first_ ? first_token_ : reader_.token().text(); }

  void interrupt() override {
    is_interrupted_ = true;
    engine_.commit_signal().wake();
  }

 private:
  const Engine& engine_;
  ChangeReader reader_;
  std::string first_token_;
  std::optional<ChangeSet> first_;
  std::atomic<bool> is_interrupted_{false};
};

}  // namespace

ChangeFeed::ChangeFeed(std::unique_ptr<State> state) : state_(std::move(state)) {}
ChangeFeed::ChangeFeed(ChangeFeed&&) noexcept = default;
ChangeFeed& ChangeFeed::operator=(ChangeFeed&&) noexcept = default;
ChangeFeed::~ChangeFeed() = default;

Result<ChangeSet> ChangeFeed::next() {
  while (true) {
    ASHLAR_TRY_ASSIGN(std::optional<ChangeSet> set, next(std::chrono::milliseconds::max()));
    if (set) return std::move(*set);
  }
}

Result<std::optional<ChangeSet>> ChangeFeed::next(std::chrono::milliseconds timeout) {
  // Far from overflowing in nanoseconds.
  constexpr std::chrono::milliseconds kLongest = std::chrono::years(100);
  return state_->next(std::clamp(timeout, std::chrono::milliseconds(0), kLongest));
}

std::string ChangeFeed::token() const {
  return state_->token();
}

void ChangeFeed::interrupt() {
  state_->interrupt();
}

Result<ChangeFeed> open_engine_feed(Engine& engine, const ChangeOptions& options,
                                    std::optional<uint64_t> sequence) {
  ASHLAR_TRY(engine.check_process());
  if (engine.is_foreign(options.snapshot)) return engine.refuse_snapshot();
  if (!engine.read_only()) ASHLAR_TRY(engine.require_history());
  FeedPoint after{options.snapshot != nullptr ? options.snapshot->sequence()
                                              : sequence.value_or(engine.last_visible())};
  if (!options.after.empty()) {
    ASHLAR_TRY_ASSIGN(after, point_of_token(engine, options.after));
  }
  StoredRanges ranges = stored_ranges(options.prefix, end_of_prefix(options.prefix));
  ChangeScope scope;
  if (ranges.has_below) scope.ranges.push_back(std::move(ranges.below));
  if (ranges.has_behind) scope.ranges.push_back(std::move(ranges.behind));
  auto state = std::make_unique<EngineFeed>(engine, after, std::move(scope));
  ASHLAR_TRY(state->begin());
  return ChangeFeed(std::move(state));
}

Result<ChangeFeed> Database::changes(const ChangeOptions& options) const {
  if (options.snapshot != nullptr && !options.after.empty()) {
    return Status::invalid_argument("a change feed starts after a token or a snapshot, not both");
  }
  ASHLAR_TRY_ASSIGN(ChangeFeed feed, parts_->engine != nullptr
                                         ? open_engine_feed(*parts_->engine, options)
                                         : open_polling_feed(*parts_, options));
  feed.state_->lease = DatabaseInternals::lease(*this);
  return feed;
}

}  // namespace ashlar
