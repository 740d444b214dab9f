#include "connect/polling_feed.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/feed_state.h"

namespace ashlar::sharing {
namespace {

// A request returns at the first commit. This limit is how soon an idle feed notices interrupt().
constexpr std::chrono::milliseconds kLongestFeedRequest{100};

class PollingFeed final : public ChangeFeed::State {
 public:
  PollingFeed(rpc::Delegate& database, std::string prefix, std::string token)
      : database_(database), prefix_(std::move(prefix)), token_(std::move(token)) {}

  Status fetch(std::chrono::milliseconds wait) {
    const rpc::Call call{
        .method = rpc::Method::kChanges, .key = prefix_, .value = token_, .number = wait.count()};
    ASHLAR_TRY(database_.ask(call, &page_));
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
  rpc::Delegate& database_;
  const std::string prefix_;
  std::string token_;  // after what next() has returned or passed over
  rpc::Commits page_;
  std::size_t taken_ = 0;
  std::atomic<bool> is_interrupted_{false};
};

}  // namespace

Result<ChangeFeed> open_polling_feed(rpc::Delegate& database, const ChangeOptions& options) {
  std::string token = options.after;
  if (token.empty()) {
    const rpc::Call call{
        .method = rpc::Method::kFeedToken, .key = options.prefix, .snapshot = options.snapshot};
    ASHLAR_TRY(database.ask(call, &token));
  }
  auto feed = std::make_unique<PollingFeed>(database, options.prefix, std::move(token));
  ASHLAR_TRY(feed->fetch({}));  // refuses a bad token at once
  return ChangeFeed(std::move(feed));
}

}  // namespace ashlar::sharing
