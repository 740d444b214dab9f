#include "tools/backend/server_groups.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/printable.h"
#include "base/try.h"
#include "client/connection.h"

namespace ashlar::tools {
namespace server_groups {
namespace {

using client::Reply;

constexpr std::size_t kPendingPageEntries = 2048;

Status malformed() {
  return Status::io_error("the server's description of a consumer group has the wrong form");
}

int64_t time_before(int64_t idle_ms) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  return now_ms - std::clamp<int64_t>(idle_ms, 0, now_ms);
}

int64_t number_or(const Reply* reply, int64_t otherwise) {
  return reply != nullptr && reply->kind == Reply::Kind::kInteger ? reply->number : otherwise;
}

// A group that was destroyed meanwhile has no rows.
Result<std::vector<Reply>> rows_of(const AskServer& ask, client::Words words) {
  ASHLAR_TRY_ASSIGN(Reply reply, ask(std::move(words)));
  if (!client::is_error(reply) || reply.text.starts_with("NOGROUP ")) return std::move(reply.items);
  return Status::unsupported("the consumer groups cannot be read: " + printable(reply.text));
}

Status read_consumers(const AskServer& ask, const std::string& key, const std::string& group,
                      const redis::VisitElement& visit) {
  ASHLAR_TRY_ASSIGN(const auto rows, rows_of(ask, {"XINFO", "CONSUMERS", key, group}));
  for (const Reply& row : rows) {
    const Reply* const name = row.find("name");
    if (name == nullptr) return malformed();
    const int64_t idle_ms = number_or(row.find("idle"), 0);
    const int64_t inactive_ms = number_or(row.find("inactive"), idle_ms);  // since Redis 7.2
    ASHLAR_TRY(visit(redis::consumer_element(group, name->text, time_before(idle_ms),
                                             inactive_ms < 0 ? -1 : time_before(inactive_ms))));
  }
  return {};
}

Status read_pending(const AskServer& ask, const std::string& key, const std::string& group,
                    const redis::VisitElement& visit) {
  const std::string count = std::to_string(kPendingPageEntries);
  for (redis::StreamId low;;) {
    ASHLAR_TRY_ASSIGN(const auto rows,
                      rows_of(ask, {"XPENDING", key, group, to_string(low), "+", count}));
    for (const Reply& row : rows) {
      const std::vector<Reply>& cells = row.items;
      const auto id = cells.size() == 4 ? redis::parse_stream_id(cells[0].text) : std::nullopt;
      if (!id || *id < low) return malformed();
      // Redis 8.8 shows an entry that XNACK has released with an idle time of -1.
      const int64_t delivered_ms = cells[2].number < 0 ? 0 : time_before(cells[2].number);
      ASHLAR_TRY(visit(redis::pending_element(group, cells[1].text, *id, delivered_ms,
                                              std::max<int64_t>(0, cells[3].number))));
      if (*id == redis::kGreatestStreamId) return {};
      low = id->next().value_or(*id);
    }
    if (rows.size() < kPendingPageEntries) return {};
  }
}

}  // namespace
}  // namespace server_groups

Status read_server_groups(const AskServer& ask, const std::string& key,
                          const redis::VisitElement& visit) {
  using namespace server_groups;
  ASHLAR_TRY_ASSIGN(const auto rows, rows_of(ask, {"XINFO", "GROUPS", key}));
  for (const client::Reply& row : rows) {
    const client::Reply* const name = row.find("name");
    const client::Reply* const last = row.find("last-delivered-id");
    const auto last_id = last != nullptr ? redis::parse_stream_id(last->text) : std::nullopt;
    if (name == nullptr || !last_id) return server_groups::malformed();
    const int64_t entries_read = std::max<int64_t>(-1, number_or(row.find("entries-read"), -1));
    ASHLAR_TRY(visit(redis::group_element(name->text, *last_id, entries_read)));
    ASHLAR_TRY(read_consumers(ask, key, name->text, visit));
    ASHLAR_TRY(read_pending(ask, key, name->text, visit));
  }
  return {};
}

}  // namespace ashlar::tools
