// Exported functions for the change feed.
#include <chrono>
#include <utility>

#include "addon.h"
#include "keys.h"

namespace ashlar::node {
namespace {

// A page ends with the commit that reaches this size.
constexpr std::size_t kFeedPageBytes = std::size_t{256} << 10;
// An idle feed returns an empty page, whose token passes over the commits outside its prefix.
constexpr std::chrono::milliseconds kFeedWait{1000};

// (database or snapshot, prefix, token, defer) -> {handle, token}; with `defer` a promise of the
// token
napi_value open_feed(const Call& call) {
  const Source& source = call.source();
  const ChangeOptions options{call[1].bytes(), call[2].bytes(), source.snapshot.get()};
  const auto open = [source, options] {
    return std::make_shared<ChangeFeed>(require(source.database().changes(options)));
  };
  const bool defers = call[3].boolean();
  const Feed feed{source.store, defers ? nullptr : open()};
  const Handle handle = call.addon.add(feed);
  const auto open_later = [open, &feeds = call.addon.feeds, handle]() -> Reply {
    return [changes = open(), &feeds, handle](Js js) {
      if (feeds.contains(handle)) feeds[handle].changes = changes;
      return js.text(changes->token());
    };
  };
  napi_value token =
      defers ? source.submit_read(kSlowQueue, open_later) : call.js.text(feed.changes->token());
  return call.js.object({{"token", token}, {"handle", call.js.count(handle)}});
}

std::vector<ChangeSet> next_commits(ChangeFeed& feed) {
  std::vector<ChangeSet> commits;
  for (std::size_t bytes = 0; bytes < kFeedPageBytes;) {
    auto next = feed.next(commits.empty() ? kFeedWait : std::chrono::milliseconds(0));
    if (!next.ok() && !commits.empty()) break;  // the commits before an error are delivered first
    std::optional<ChangeSet> commit = require(std::move(next));
    if (!commit) break;
    for (const Change& change : commit->changes) {
      bytes += sizeof(Change) + change.key.size() + change.value.size();
    }
    commits.push_back(*std::move(commit));
  }
  return commits;
}

// Commits in few JavaScript values, which cost much less than an object for each change.
struct FeedPage {
  void add(ChangeSet commit) {
    add_numbers(
        {commit.sequence, commit.timestamp_us / 1000, commit.has_more, commit.changes.size()});
    tokens.push_back(std::move(commit.token));
    for (const Change& change : commit.changes) {
      const bool is_empty_key =
          change.kind != Change::Kind::kDeleteRange && change.key == kStoredEmptyKey;
      entries.add(is_empty_key ? std::string_view() : change.key, change.value);
      add_numbers(
          {std::to_underlying(change.kind), change.offset, change.size, change.expires_at_ms});
    }
  }
  void add_numbers(std::initializer_list<uint64_t> more) {
    for (const uint64_t number : more) numbers.append(std::to_string(number)).push_back(',');
  }

  Chunk entries;
  std::string numbers{};  // four of each commit, and then four of each of its changes
  std::vector<std::string> tokens{};
};

// (feed, key format, value format) -> [numbers, chunk, the commits' tokens, the feed's token]
napi_value read_feed(const Call& call) {
  const Feed& feed = call.find(call.addon.feeds);
  const Chunk empty{{static_cast<Format>(call[1].integer())},
                    {static_cast<Format>(call[2].integer())}};
  return feed.store->scheduler->submit(kWaitingQueue, [feed, empty]() -> Reply {
    FeedPage page{empty};
    for (ChangeSet& commit : next_commits(*feed.changes)) page.add(std::move(commit));
    return [page = std::move(page), token = feed.changes->token()](Js js) {
      const auto text = [&](const std::string& each) { return js.text(each); };
      return js.tuple(
          {text(page.numbers), page.entries.to_js(js), js.array(page.tokens, text), text(token)});
    };
  });
}

// (feed). A pending read fails with kAborted.
napi_value release_feed(const Call& call) {
  if (call.addon.feeds.contains(call.handle())) call.take(call.addon.feeds).interrupt();
  return nullptr;
}

}  // namespace

std::span<const Export> feed_exports() {
  static constexpr Export kExports[] = {
      {"openFeed", open_feed},
      {"readFeed", read_feed},
      {"releaseFeed", release_feed},
  };
  return kExports;
}

}  // namespace ashlar::node
