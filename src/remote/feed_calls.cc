// The change feed.
#include <utility>

#include "base/try.h"
#include "remote/calls.h"
#include "remote/cluster_token.h"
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

Result<rpc::Commits> read_page(Link& link, const Call& call) {
  if (link.merges_feeds()) return read_cluster_changes(link, call);
  ASHLAR_TRY_ASSIGN(const Reply reply, link.call(changes_request(call)));
  return commits_in(reply);
}

}  // namespace

Request changes_request(const Call& call) {
  Words words = {"ASH.CHANGES", "PREFIX", std::string(call.key)};
  if (!call.value.empty()) words.insert(words.end(), {"AFTER", std::string(call.value)});
  if (call.number > 0) words.insert(words.end(), {"BLOCK", std::to_string(call.number)});
  return {.words = std::move(words), .is_repeatable = true};
}

Result<rpc::Commits> commits_in(const Reply& reply) {
  if (reply.items.size() != 2) return unexpected_reply();
  rpc::Commits page{.token = reply.items[0].text};
  for (const Reply& commit : reply.items[1].items) {
    ASHLAR_TRY_ASSIGN(page.commits.emplace_back(), commit_of(commit.items));
  }
  return page;
}

Result<std::string> feed_token(Link& link, const Call& call) {
  ASHLAR_TRY_ASSIGN(rpc::Commits none, read_page(link, call));
  return std::move(none.token);
}

Result<rpc::Commits> read_changes(Link& link, const Call& call) {
  ASHLAR_TRY_ASSIGN(rpc::Commits page, read_page(link, call));
  // The server passes over a limited number of commits in one call.
  for (std::string after(call.value);
       page.commits.empty() && sequence_in(page.token) >= sequence_in(after) + kManyCommits;) {
    after = page.token;
    ASHLAR_TRY_ASSIGN(page, read_page(link, {.key = call.key, .value = after}));
  }
  return page;
}

}  // namespace ashlar::remote
