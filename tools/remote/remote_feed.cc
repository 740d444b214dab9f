// RemoteBackend: the change feed.
#include <atomic>
#include <deque>
#include <utility>

#include "base/try.h"
#include "tools/remote/remote_backend.h"
#include "tools/remote/server_errors.h"

namespace ashlar::tools::remote {
namespace {

// How soon an idle feed notices interrupt().
constexpr char kFeedBlockMs[] = "200";

Result<Change> change_of(const std::vector<Reply>& parts) {
  if (parts.size() < 2) return unexpected_reply();
  const std::string& name = parts[0].text;
  const Change::Kind kind = name == "set"        ? Change::Kind::kSet
                            : name == "del"      ? Change::Kind::kDelete
                            : name == "delrange" ? Change::Kind::kDeleteRange
                                                 : Change::Kind::kCollection;
  return Change{kind, parts[1].text, parts.size() > 2 ? parts[2].text : "",
                static_cast<uint64_t>(parts.back().number)};
}

Result<ChangeSet> commit_of(const std::vector<Reply>& parts) {
  if (parts.size() != 3 || parts[2].items.empty()) return unexpected_reply();
  ChangeSet commit{0, static_cast<uint64_t>(parts[1].number) * 1000, parts[0].text, {}};
  for (const Reply& change : parts[2].items) {
    ASHLAR_TRY_ASSIGN(commit.changes.emplace_back(), change_of(change.items));
  }
  return commit;
}

class RemoteFeed final : public Feed {
 public:
  RemoteFeed(Link& link, const ChangeOptions& options)
      : link_(link), prefix_(options.prefix), token_(options.after), page_token_(options.after) {}

  Status fetch(bool blocks) {
    Words words = {"ASH.CHANGES", "PREFIX", prefix_};
    if (!page_token_.empty()) words.insert(words.end(), {"AFTER", page_token_});
    if (blocks) words.insert(words.end(), {"BLOCK", kFeedBlockMs});
    ASHLAR_TRY_ASSIGN(const Reply reply,
                      link_.call({.words = std::move(words), .is_repeatable = true}));
    if (reply.items.size() != 2) return unexpected_reply();
    for (const Reply& commit : reply.items[1].items) {
      ASHLAR_TRY_ASSIGN(commits_.emplace_back(), commit_of(commit.items));
    }
    page_token_ = reply.items[0].text;
    if (token_.empty()) token_ = page_token_;
    return {};
  }

  // Any timeout but 0 is endless.
  Result<std::optional<ChangeSet>> next(std::chrono::milliseconds timeout) override {
    while (commits_.empty()) {
      token_ = page_token_;
      if (is_interrupted_) return Status::aborted("interrupted");
      ASHLAR_TRY(fetch(timeout.count() != 0));
      if (timeout.count() == 0 && page_token_ == token_) return std::optional<ChangeSet>();
    }
    std::optional<ChangeSet> commit = std::move(commits_.front());
    commits_.pop_front();
    token_ = commit->token;
    return commit;
  }

  std::string token() const override { return token_; }
  void interrupt() override { is_interrupted_ = true; }

 private:
  Link& link_;
  const std::string prefix_;
  std::string token_;       // after what next() has returned
  std::string page_token_;  // after `commits_`
  std::deque<ChangeSet> commits_;
  std::atomic<bool> is_interrupted_ = false;
};

}  // namespace

Result<std::unique_ptr<Feed>> RemoteBackend::changes(const ChangeOptions& options) {
  auto feed = std::make_unique<RemoteFeed>(*link_, options);
  ASHLAR_TRY(feed->fetch(false));
  return {std::move(feed)};
}

}  // namespace ashlar::tools::remote
