#include "tools/migrate/change_notice.h"

#include <vector>

namespace ashlar::tools::migrate {
namespace {

// The server ends a page after 1 MiB.
constexpr std::size_t kFullFeedPageBytes = std::size_t{512} << 10;
constexpr std::size_t kFeedBytesPerItem = 16;

}  // namespace

Result<ChangeNotice> parse_invalidation(const Reply& reply, const OnChange& on_change) {
  const std::vector<Reply>& items = reply.items;
  if (reply.text == "PONG" || (items.size() == 2 && items[0].text == "pong")) return ChangeNotice();
  const bool is_push = items.size() == 2 && items[0].text == "invalidate";
  if (!is_push && (items.size() != 3 || items[0].text != "message"))
    return unexpected("PING", reply);
  for (const Reply& name : items.back().items) on_change(std::nullopt, name.text);
  return ChangeNotice{.is_flush = items.back().kind != Reply::Kind::kArray, .has_more = true};
}

Result<ChangeNotice> parse_feed_page(const Reply& reply, int database, const OnChange& on_change) {
  if (reply.items.size() != 2 || reply.items[0].text.empty())
    return unexpected("ASH.CHANGES", reply);
  const std::vector<Reply>& commits = reply.items[1].items;
  ChangeNotice notice{.has_more = commits.size() >= kFeedPageCommits, .token = reply.items[0].text};
  std::size_t bytes = 0;
  for (const Reply& commit : commits) {
    if (commit.items.size() < 3) return unexpected("ASH.CHANGES", reply);
    notice.has_more |= commit.items.size() > 3;
    bytes += commit.items[0].text.size();
    for (const Reply& change : commit.items[2].items) {
      if (change.items.size() < 2) return unexpected("ASH.CHANGES", reply);
      for (const Reply& item : change.items) bytes += item.text.size() + kFeedBytesPerItem;
      if (change.items[0].text == "delrange") {
        notice.is_flush = true;
      } else {
        on_change(database, change.items[1].text);
      }
    }
  }
  notice.has_more |= bytes >= kFullFeedPageBytes;
  return notice;
}

}  // namespace ashlar::tools::migrate
