#include "connect/holder_backend.h"

#include <algorithm>
#include <utility>

#include "api/feed_state.h"

namespace ashlar::sharing {
namespace {

// A page of commits ends with the one that reaches either limit.
constexpr std::size_t kCommitsPerPage = 1024;
constexpr std::size_t kCommitPageBytes = std::size_t{1} << 20;
constexpr std::chrono::milliseconds kLongestFeedWait{1000};

}  // namespace

Result<ChangeFeed> HolderBackend::open_feed(const ChangeOptions& options,
                                            std::optional<uint64_t> sequence) {
  // The raise is a commit, which would otherwise take a sequence number among those of the feed.
  ASHLAR_TRY(receipts_.enable());
  return open_engine_feed(engine(), options, sequence);
}

Result<std::string> HolderBackend::feed_token(Bytes /*prefix*/) {
  ASHLAR_TRY_ASSIGN(const ChangeFeed feed, open_feed({.snapshot = read_snapshot()}));
  return feed.token();
}

Result<std::string> HolderBackend::feed_token_at(SequenceNumber sequence) {
  if (sequence > engine().last_visible()) return mismatched_call();
  ASHLAR_TRY_ASSIGN(const ChangeFeed feed, open_feed({}, sequence));
  return feed.token();
}

Result<Commits> HolderBackend::commits_after(Bytes prefix, Bytes token,
                                             std::chrono::milliseconds wait) {
  ASHLAR_TRY_ASSIGN(ChangeFeed feed, open_feed({std::string(prefix), std::string(token)}));
  Commits page;
  wait = std::min(wait, kLongestFeedWait);
  for (std::size_t bytes = 0; bytes < kCommitPageBytes && page.commits.size() < kCommitsPerPage;) {
    ASHLAR_TRY_ASSIGN(std::optional<ChangeSet> commit, feed.next(std::exchange(wait, {})));
    if (!commit) break;
    for (const Change& change : commit->changes) {
      bytes += sizeof(Change) + change.key.size() + change.value.size();
    }
    page.commits.push_back(*std::move(commit));
  }
  page.token = feed.token();
  return page;
}

}  // namespace ashlar::sharing
