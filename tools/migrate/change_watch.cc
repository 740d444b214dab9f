#include "tools/migrate/change_watch.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/job_keys.h"
#include "base/try.h"
#include "remote/cluster_token.h"

namespace ashlar::tools::migrate {
namespace {

constexpr int kMostFeedPagesPerPoll = 16;
constexpr const char* kFlushLoss = "the source was flushed, or has deleted a range of keys";
constexpr const char* kFeedAdvice =
    "--follow needs that command, and in a cluster a gateway's port";

Status watch_refusal(std::string_view command, const Reply& error, std::string_view advice) {
  const client::ErrorKind kind = client::error_kind(error);
  Status failure = unexpected(command, error);
  if (!redis::is_generic(kind) && kind != client::ErrorKind::kNoPermission) return failure;
  return Status::invalid_argument(fmt::format("{}; {}", failure.message(), advice));
}

Result<Reply> call_for_tracking(client::Connection& link, const client::Words& words) {
  ASHLAR_TRY_ASSIGN(Reply reply, link.call(words));
  if (!client::is_error(reply)) return reply;
  return watch_refusal(words.front(), reply,
                       "--follow needs Redis 6.2, and the rights +client|id +client|tracking "
                       "+subscribe +ping &__redis__:invalidate");
}

// The connection redirects the messages to itself, which works without RESP3.
Status track_by_messages(client::Connection& link) {
  ASHLAR_TRY_ASSIGN(const Reply id, call_for_tracking(link, {"CLIENT", "ID"}));
  const client::Words track = {"CLIENT", "TRACKING", "ON",
                               "BCAST",  "REDIRECT", std::to_string(id.number)};
  ASHLAR_TRY(call_for_tracking(link, track).status());
  return call_for_tracking(link, {"SUBSCRIBE", "__redis__:invalidate"}).status();
}

// False if the server refuses.
Result<bool> track_by_pushes(client::Connection& link) {
  ASHLAR_TRY_ASSIGN(const Reply hello, link.call({"HELLO", "3"}));
  // In RESP2 the server would accept the next command too, but report nothing.
  if (hello.kind != Reply::Kind::kMap) return false;
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call({"CLIENT", "TRACKING", "ON", "BCAST"}));
  return !client::is_error(reply);
}

class TrackingWatch final : public ChangeWatch {
 public:
  Status subscribe(const client::Url& server, const client::ConnectionOptions& options) {
    ASHLAR_TRY_ASSIGN(auto link, client::Connection::open(server, options));
    ASHLAR_TRY(call_for_tracking(*link, {"PING"}).status());
    if (Status refusal = track_by_messages(*link); !refusal.ok()) {
      ASHLAR_TRY_ASSIGN(link, client::Connection::open(server, options));
      ASHLAR_TRY_ASSIGN(const bool is_tracking, track_by_pushes(*link));
      if (!is_tracking) return refusal;
    }
    links_.push_back(std::move(link));
    return {};
  }

  Status add_database(int /*database*/) override { return {}; }

  Result<bool> poll(bool is_exact, const OnChange& on_change) override {
    Status status = receive(on_change);
    // Redis broadcasts after the commands of one turn of its event loop, which PING may be among.
    if (status.ok() && is_exact) status = receive(on_change);
    if (!status.ok()) loss_ = "the link that reports changes broke";
    ASHLAR_TRY(status);
    return true;
  }

 private:
  Status receive(const OnChange& on_change) {
    for (const auto& link : links_) {
      link->send(client::Words{"PING"});
      ASHLAR_TRY(link->flush());
    }
    for (const auto& link : links_) {
      for (ChangeNotice notice{.has_more = true}; notice.has_more;) {
        ASHLAR_TRY_ASSIGN(const Reply reply, link->receive());
        ASHLAR_TRY_ASSIGN(notice, parse_invalidation(reply, on_change));
        if (notice.is_flush) loss_ = kFlushLoss;
      }
    }
    return {};
  }

  std::vector<std::unique_ptr<client::Connection>> links_;
};

// Whether the feed of each shard is at least as far as in `goal`.
Result<bool> has_reached(const std::string& token, const std::string& goal) {
  ASHLAR_TRY_ASSIGN(const auto position, remote::ClusterToken::parse(token));
  ASHLAR_TRY_ASSIGN(const auto wanted, remote::ClusterToken::parse(goal));
  for (int slot = 0; slot < redis::kHashSlots; ++slot) {
    if (remote::sequence_in(position.of_shard(slot)) < remote::sequence_in(wanted.of_shard(slot)))
      return false;
  }
  return true;
}

class FeedWatch final : public ChangeWatch {
 public:
  explicit FeedWatch(const ServerDataset& source) : source_(source) {}

  Status add_database(int database) override {
    Feed feed{database};
    ASHLAR_TRY_ASSIGN(feed.token, newest_token(feed));
    feeds_.push_back(std::move(feed));
    if (database != 0) return {};
    // Other feeds skip the records of jobs. A user that may not read them copies none.
    Feed jobs{database, std::string(kJobKeyPrefix)};
    const Result<std::string> token = newest_token(jobs);
    if (token.status().is(StatusCode::kInvalidArgument)) return {};
    ASHLAR_TRY_ASSIGN(jobs.token, token);
    feeds_.push_back(std::move(jobs));
    return {};
  }

  Result<bool> poll(bool is_exact, const OnChange& on_change) override {
    bool is_current = true;
    for (Feed& feed : feeds_) {
      std::string goal;
      if (is_exact) {
        ASHLAR_TRY_ASSIGN(goal, newest_token(feed));
      }
      ASHLAR_TRY_ASSIGN(bool is_at_end, read_pages(feed, on_change));
      if (is_at_end && is_exact) {
        ASHLAR_TRY_ASSIGN(is_at_end, has_reached(feed.token, goal));
      }
      is_current = is_current && is_at_end;
    }
    return is_current;
  }

 private:
  struct Feed {
    int database = 0;
    std::string prefix{};
    std::string token{};
    std::unique_ptr<client::Connection> link{};
  };

  Result<Reply> call(Feed& feed, client::Words words) const {
    if (!feed.prefix.empty()) words.insert(words.end(), {"PREFIX", feed.prefix});
    if (feed.link == nullptr || !feed.link->is_usable()) {
      client::Url url = source_.url();
      url.database = feed.database;
      ASHLAR_TRY_ASSIGN(feed.link, client::Connection::open(url, source_.options()));
    }
    return feed.link->call(words);
  }

  Result<std::string> newest_token(Feed& feed) const {
    ASHLAR_TRY_ASSIGN(const Reply reply, call(feed, {"ASH.CHANGES"}));
    if (client::is_error(reply)) return watch_refusal("ASH.CHANGES", reply, kFeedAdvice);
    const auto ignore = [](std::optional<int> /*database*/, const std::string& /*name*/) {};
    ASHLAR_TRY_ASSIGN(ChangeNotice notice, parse_feed_page(reply, feed.database, ignore));
    return std::move(notice.token);
  }

  // Returns whether it has reached the end.
  Result<bool> read_pages(Feed& feed, const OnChange& on_change) {
    for (int page = 0; page < kMostFeedPagesPerPoll && loss_.empty(); ++page) {
      ASHLAR_TRY_ASSIGN(const Reply reply, call(feed, {"ASH.CHANGES", "AFTER", feed.token, "COUNT",
                                                       std::to_string(kFeedPageCommits)}));
      const client::ErrorKind kind = client::error_kind(reply);
      if (kind == client::ErrorKind::kTooOld || kind == client::ErrorKind::kInvalidArgument) {
        loss_ = "the source's change feed cannot resume";
        break;
      }
      ASHLAR_TRY_ASSIGN(ChangeNotice notice, parse_feed_page(reply, feed.database, on_change));
      feed.token = std::move(notice.token);
      if (notice.is_flush) loss_ = kFlushLoss;
      if (!notice.has_more) return true;
    }
    return false;
  }

  const ServerDataset& source_;
  std::vector<Feed> feeds_;
};

}  // namespace

Result<std::unique_ptr<ChangeWatch>> ChangeWatch::open(const ServerDataset& source,
                                                       const Overview& overview) {
  if (overview.kind != ServerKind::kRedis) return {std::make_unique<FeedWatch>(source)};
  auto watch = std::make_unique<TrackingWatch>();
  for (const client::Url& server : overview.servers)
    ASHLAR_TRY(watch->subscribe(server, source.options()));
  return {std::move(watch)};
}

Status ChangeWatch::probe(const ServerDataset& source, const Overview& overview) {
  // A cluster of Ashlar has no incarnation, and always retains its WAL.
  if (overview.kind == ServerKind::kRedis || overview.incarnation.empty()) {
    ASHLAR_TRY_ASSIGN(const auto watch, open(source, overview));
    return watch->add_database(source.url().database);
  }
  ASHLAR_TRY_ASSIGN(const auto link, client::Connection::open(source.url(), source.options()));
  // The server checks the user's rights before the syntax.
  ASHLAR_TRY_ASSIGN(const Reply reply, link->call({"ASH.CHANGES", "COUNT"}));
  if (client::error_kind(reply) == client::ErrorKind::kInvalidArgument) return {};
  return watch_refusal("ASH.CHANGES", reply, kFeedAdvice);
}

}  // namespace ashlar::tools::migrate
