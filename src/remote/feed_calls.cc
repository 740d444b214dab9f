// The change feed.
#include <utility>

#include "base/try.h"
#include "remote/cluster_token.h"
#include "remote/link_backend.h"
#include "remote/server_errors.h"

namespace ashlar::remote {
namespace {

constexpr uint64_t kManyCommits = 10'000;

Result<Change> change_of(const std::vector<Reply>& parts) {
  if (parts.size() < 2) return unexpected_reply();
  const std::string& name = parts[0].text;
  if (name == "piece") {
    if (parts.size() != 6) return unexpected_reply();
    const auto number = [&](std::size_t at) { return static_cast<uint64_t>(parts[at].number); };
    return Change{
        Change::Kind::kPiece, parts[1].text, parts[2].text, number(5), number(3), number(4)};
  }
  const Change::Kind kind = name == "set"        ? Change::Kind::kSet
                            : name == "del"      ? Change::Kind::kDelete
                            : name == "delrange" ? Change::Kind::kDeleteRange
                                                 : Change::Kind::kCollection;
  return Change{kind, parts[1].text, parts.size() > 2 ? parts[2].text : "",
                static_cast<uint64_t>(parts.back().number)};
}

Result<ChangeSet> commit_of(const std::vector<Reply>& parts) {
  const bool has_more = parts.size() == 4;
  if ((parts.size() != 3 && !has_more) || parts[2].items.empty()) return unexpected_reply();
  ChangeSet commit{sequence_in(parts[0].text),
                   static_cast<uint64_t>(parts[1].number) * 1000,
                   parts[0].text,
                   {},
                   has_more};
  for (const Reply& change : parts[2].items) {
    ASHLAR_TRY_ASSIGN(commit.changes.emplace_back(), change_of(change.items));
  }
  return commit;
}

Result<Commits> read_page(Link& link, Bytes prefix, Bytes token, std::chrono::milliseconds wait) {
  if (link.merges_feeds()) return read_cluster_changes(link, prefix, token, wait);
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(changes_request(prefix, token, wait)));
  return commits_in(reply);
}

}  // namespace

Request changes_request(Bytes prefix, Bytes token, std::chrono::milliseconds wait) {
  Words words = {"ASH.CHANGES", "PREFIX", std::string(prefix)};
  if (!token.empty()) words.insert(words.end(), {"AFTER", std::string(token)});
  if (wait.count() > 0) words.insert(words.end(), {"BLOCK", std::to_string(wait.count())});
  return {.words = std::move(words), .is_repeatable = true};
}

Result<Commits> commits_in(const Reply& reply) {
  if (reply.items.size() != 2) return unexpected_reply();
  Commits page{.token = reply.items[0].text};
  for (const Reply& commit : reply.items[1].items) {
    ASHLAR_TRY_ASSIGN(page.commits.emplace_back(), commit_of(commit.items));
  }
  return page;
}

Result<std::string> LinkBackend::feed_token(Bytes prefix) {
  ASHLAR_TRY_ASSIGN(Commits none, read_page(*link_, prefix, {}, {}));
  return std::move(none.token);
}

Result<Commits> LinkBackend::commits_after(Bytes prefix, Bytes token,
                                           std::chrono::milliseconds wait) {
  ASHLAR_TRY_ASSIGN(Commits page, read_page(*link_, prefix, token, wait));
  // The server passes over a limited number of commits in one call.
  for (std::string after(token);
       page.commits.empty() && sequence_in(page.token) >= sequence_in(after) + kManyCommits;) {
    after = page.token;
    ASHLAR_TRY_ASSIGN(page, read_page(*link_, prefix, after, {}));
  }
  return page;
}

}  // namespace ashlar::remote
