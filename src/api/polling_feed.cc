#include "api/polling_feed.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/checked_calls.h"
#include "api/feed_state.h"

namespace ashlar {
namespace {

// A request returns at the first commit. This limit is how soon an idle feed notices interrupt().
constexpr std::chrono::milliseconds kLongestFeedRequest{100};

class PollingFeed final : public ChangeFeed::State {
 public:
  PollingFeed(api::DatabaseParts& database, std::string prefix, std::string token)
      : database_(database), prefix_(std::move(prefix)), token_(std::move(token)) {}

  Status fetch(std::chrono::milliseconds wait) {
    ASHLAR_TRY_ASSIGN(page_, database_.backend().commits_after(prefix_, token_, wait));
    taken_ = 0;
    if (page_.commits.empty()) token_ = page_.token;
    return {};
  }

  Result<std::optional<ChangeSet>> next(std::chrono::nanoseconds timeout) override {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    for (bool is_over = false; !is_interrupted_;) {
      if (taken_ < page_.commits.size()) {
        token_ = page_.commits[taken_].token;
        return std::optional(std::move(page_.commits[taken_++]));
      }
      if (is_over) return std::optional<ChangeSet>();
      token_ = page_.token;
      const auto left =
          std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
      ASHLAR_TRY(fetch(std::clamp(left, {}, kLongestFeedRequest)));
      is_over = std::chrono::steady_clock::now() >= deadline;
    }
    return Status::aborted("the change feed was interrupted");
  }

  std::string token() const override { return token_; }
  void interrupt() override { is_interrupted_ = true; }

 private:
  api::DatabaseParts& database_;
  const std::string prefix_;
  std::string token_;  // after what next() has returned or passed over
  api::Commits page_;
  std::size_t taken_ = 0;
  std::atomic<bool> is_interrupted_{false};
};

}  // namespace

Result<ChangeFeed> open_polling_feed(api::DatabaseParts& database, const ChangeOptions& options) {
  std::string token = options.after;
  if (token.empty()) {
    const api::ChosenReader source(database, options.snapshot);
    api::Backend& reader = options.snapshot != nullptr ? *source : database.backend();
    ASHLAR_TRY_ASSIGN(token, reader.feed_token(options.prefix));
  }
  auto feed = std::make_unique<PollingFeed>(database, options.prefix, std::move(token));
  ASHLAR_TRY(feed->fetch({}));  // refuses a bad token at once
  return ChangeFeed(std::move(feed));
}

}  // namespace ashlar
