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

struct ChangeFormat {
  napi_value to_js(Js js, const Change& change) const {
    const bool is_range = change.kind == Change::Kind::kDeleteRange;
    const std::string_view key = change.key;
    return js.object(
        {{"kind", js.count(static_cast<uint64_t>(change.kind))},
         {"key",
          is_range ? js.buffer(key) : js.value(key == kStoredEmptyKey ? "" : key, text_keys)},
         {"value", js.value(change.value, text_values && change.kind == Change::Kind::kSet)},
         {"offset", js.count(change.offset)},
         {"size", js.count(change.size)},
         {"expiresAt", js.count(change.expires_at_ms)}});
  }

  napi_value to_js(Js js, const ChangeSet& commit) const {
    const auto convert = [&](const Change& change) { return to_js(js, change); };
    return js.object({{"sequence", js.count(commit.sequence)},
                      {"time", js.count(commit.timestamp_us / 1000)},
                      {"token", js.text(commit.token)},
                      {"more", js.boolean(commit.has_more)},
                      {"changes", js.array(commit.changes, convert)}});
  }

  bool text_keys;
  bool text_values;
};

// (feed, keysAsText, valuesAsText) -> {commits, token}
napi_value read_feed(const Call& call) {
  const Feed& feed = call.find(call.addon.feeds);
  const ChangeFormat format{call[1].boolean(), call[2].boolean()};
  return feed.store->scheduler->submit(kWaitingQueue, [feed, format]() -> Reply {
    std::vector<ChangeSet> page = next_commits(*feed.changes);
    return [commits = std::move(page), token = feed.changes->token(), format](Js js) {
      const auto convert = [&](const ChangeSet& commit) { return format.to_js(js, commit); };
      return js.object({{"commits", js.array(commits, convert)}, {"token", js.text(token)}});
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
