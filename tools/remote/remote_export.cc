// RemoteBackend: all keys with their expiry times and contents.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <numeric>
#include <utility>

#include "base/try.h"
#include "remote/paged_cursor.h"
#include "remote/server_errors.h"
#include "tools/backend/server_groups.h"
#include "tools/migrate/key_pages.h"
#include "tools/migrate/source_node.h"
#include "tools/migrate/survey.h"
#include "tools/remote/remote_backend.h"

namespace ashlar::tools::on_server {
namespace {

using migrate::KeyPages;

// Of the keys whose details are asked for in one pipeline.
constexpr std::size_t kChunkKeys = 1000;
constexpr std::size_t kChunkBytes = std::size_t{4} << 20;
constexpr int64_t kKeyIsGone = -2;  // PEXPIRETIME's answer

struct ListedKey {
  std::string name;
  std::string value;
  redis::KeyType type = redis::KeyType::kString;
  uint64_t expires_at_ms = 0;
  uint64_t size = 0;
  std::optional<KeyPages> pages{};  // of a collection whose elements are wanted
  KeyPages::Page page{};            // the last one that was read
};

// The strings and collections of a range, in the order of their names.
class KeyListing {
 public:
  KeyListing(EntryRange strings, EntryRange collections)
      : strings_(std::move(strings)), collections_(std::move(collections)) {}

  // Empty at the end.
  Result<std::vector<ListedKey>> next_chunk() {
    std::vector<ListedKey> chunk;
    for (std::size_t bytes = 0; chunk.size() < kChunkKeys && bytes < kChunkBytes;) {
      ASHLAR_TRY(strings_.status());
      ASHLAR_TRY(collections_.status());
      auto string = strings_.begin();
      auto collection = collections_.begin();
      const bool has_string = string != strings_.end();
      if (collection != collections_.end() && (!has_string || (*collection).key < (*string).key)) {
        chunk.push_back({std::string((*collection).key), {}, type_named((*collection).value)});
        ++collection;
      } else if (has_string) {
        chunk.push_back({std::string((*string).key), std::string((*string).value)});
        ++string;
      } else {
        break;
      }
      bytes += chunk.back().name.size() + chunk.back().value.size();
    }
    return chunk;
  }

 private:
  static redis::KeyType type_named(std::string_view name) {
    using enum redis::KeyType;
    for (const redis::KeyType type : {kHash, kList, kSet, kSortedSet}) {
      if (to_string(type) == name) return type;
    }
    return kStream;
  }

  EntryRange strings_;
  EntryRange collections_;
};

EntryRange entry_pages(Link& link, Words words) {
  return EntryRange(std::make_unique<remote::PagedCursor>(
      remote::fetcher_of(link), remote::PagedQuery{.words = std::move(words)}));
}

std::vector<Request> page_requests(const KeyPages& pages) {
  std::vector<Request> requests;
  for (Words& words : pages.next_commands())
    requests.push_back(migrate::read_of(pages.name(), std::move(words)));
  return requests;
}

// Adds the expiry times of fields to the last page of each hash.
Status read_deadlines(Link& link, std::span<ListedKey> keys) {
  using enum client::ErrorKind;
  std::vector<Request> requests;
  std::vector<KeyPages::Page*> asked;
  for (ListedKey& key : keys) {
    if (key.type != redis::KeyType::kHash || !key.pages || key.page.elements.empty()) continue;
    requests.push_back(key_read(key.pages->fields_command("HPEXPIRETIME", key.page)));
    asked.push_back(&key.page);
  }
  if (asked.empty()) return {};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link.exchange(std::move(requests)));
  if (client::error_kind(replies.front()) == kNoPermission)
    link.note("note: the user may not run HPEXPIRETIME, so hash fields lose their expiry times");
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const client::ErrorKind kind = client::error_kind(replies[i]);
    if (kind == kNoPermission || kind == kWrongType) continue;
    ASHLAR_TRY(link.status_of(replies[i]));
    if (replies[i].items.size() != asked[i]->elements.size()) return remote::unexpected_reply();
    auto field = asked[i]->elements.begin();
    // A field that is gone by now may have had a deadline, and must not come back without it.
    for (const Reply& time : replies[i].items) {
      (field++)->expires_at_ms =
          time.number == -1 ? 0 : static_cast<uint64_t>(std::max<int64_t>(time.number, 1));
    }
  }
  return {};
}

Status read_next_page(Link& link, ListedKey& key, KeyPages& pages) {
  Result<std::vector<Reply>> replies = link.pipeline(page_requests(pages));
  while (replies.status().is(StatusCode::kTooLarge) && pages.shorten_pages())
    replies = link.pipeline(page_requests(pages));
  ASHLAR_TRY(replies.status());
  ASHLAR_TRY_ASSIGN(key.page, pages.take(*replies));
  return read_deadlines(link, {&key, 1});
}

// As redis::for_each_element(), from the first page on, which has been read.
Result<std::optional<redis::StreamHistory>> visit_elements(Link& link, ListedKey& key,
                                                           const redis::VisitElement& visit) {
  if (!key.pages) return Status::invalid_argument("the elements were not asked for");
  KeyPages& pages = *key.pages;
  while (true) {
    for (const redis::Element& element : std::exchange(key.page.elements, {}))
      ASHLAR_TRY(visit(element));
    if (key.page.outcome != KeyPages::Outcome::kMore) break;
    ASHLAR_TRY(read_next_page(link, key, pages));
  }
  const auto ask = [&](Words words) -> Result<Reply> {
    ASHLAR_TRY_ASSIGN(auto replies, link.exchange({migrate::read_of(key.name, std::move(words))}));
    return std::move(replies.front());
  };
  if (pages.consumer_groups() > 0) ASHLAR_TRY(read_server_groups(ask, key.name, visit));
  return pages.history();
}

// Asks for the key's expiry time, and for a collection's size or first page.
std::vector<Request> first_requests(ListedKey& key, Backend::Detail detail) {
  constexpr const char* kSizeCommands[] = {"", "HLEN", "LLEN", "SCARD", "ZCARD", "XLEN"};
  std::vector<Request> requests;
  if (key.type != redis::KeyType::kString && detail == Backend::Detail::kSize) {
    requests = {key_read({kSizeCommands[static_cast<std::size_t>(key.type)], key.name})};
  } else if (key.type != redis::KeyType::kString) {
    requests = page_requests(key.pages.emplace(KeyPages::for_export(key.name, key.type)));
  }
  requests.insert(requests.begin(), key_read({"PEXPIRETIME", key.name}));
  return requests;
}

// Takes the replies to first_requests(). The type becomes kNone if the key has been deleted, or
// replaced by another type, since it was listed.
Status take_first_replies(Link& link, ListedKey& key, std::span<Reply> replies) {
  if (replies[0].number == kKeyIsGone ||
      client::error_kind(replies.back()) == client::ErrorKind::kWrongType) {
    key.type = redis::KeyType::kNone;
    return {};
  }
  for (const Reply& reply : replies) ASHLAR_TRY(link.status_of(reply));
  key.expires_at_ms = static_cast<uint64_t>(std::max<int64_t>(0, replies[0].number));
  key.size = replies.size() > 1 ? static_cast<uint64_t>(replies[1].number) : key.value.size();
  if (!key.pages) return {};
  ASHLAR_TRY_ASSIGN(key.page, key.pages->take(replies.subspan(1)));
  const bool is_empty = key.page.elements.empty() && key.page.outcome != KeyPages::Outcome::kMore;
  if (is_empty && key.type != redis::KeyType::kStream) key.type = redis::KeyType::kNone;
  return {};
}

// Returns whether to go on.
Result<bool> visit_chunk(Link& link, int database, std::vector<ListedKey> chunk,
                         Backend::Detail detail, const Backend::VisitServerKey& visit) {
  std::vector<Request> requests;
  std::vector<std::size_t> begins = {0};
  for (ListedKey& key : chunk) {
    std::ranges::move(first_requests(key, detail), std::back_inserter(requests));
    begins.push_back(requests.size());
  }
  ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, link.exchange(std::move(requests)));
  for (std::size_t i = 0; i < chunk.size(); ++i) {
    const auto own = std::span(replies).subspan(begins[i], begins[i + 1] - begins[i]);
    ASHLAR_TRY(take_first_replies(link, chunk[i], own));
  }
  ASHLAR_TRY(read_deadlines(link, chunk));
  for (ListedKey& key : chunk) {
    if (key.type == redis::KeyType::kNone) continue;
    ASHLAR_TRY_ASSIGN(const bool goes_on,
                      visit({{database, key.name},
                             key.type,
                             key.expires_at_ms,
                             key.size,
                             std::move(key.value),
                             std::bind_front(visit_elements, std::ref(link), std::ref(key))}));
    if (!goes_on) return false;
  }
  return true;
}

// Returns whether to go on.
Result<bool> visit_listing(Link& link, int database, KeyListing listing, Backend::Detail detail,
                           const Backend::VisitServerKey& visit) {
  while (true) {
    ASHLAR_TRY_ASSIGN(std::vector<ListedKey> chunk, listing.next_chunk());
    if (chunk.empty()) return true;
    ASHLAR_TRY_ASSIGN(const bool goes_on,
                      visit_chunk(link, database, std::move(chunk), detail, visit));
    if (!goes_on) return false;
  }
}

// Those of 1 to 15 that have keys. A URL that names one of them stands for that one alone.
Result<std::vector<int>> other_databases(Link& link) {
  std::vector<int> databases;
  if (link.is_cluster() || link.database() != 0) return databases;
  // INFO does not describe a transaction's snapshot.
  if (link.is_gateway() && link.in_transaction()) {
    databases.resize(redis::kDatabaseCount - 1);
    std::iota(databases.begin(), databases.end(), 1);
    return databases;
  }
  ASHLAR_TRY_ASSIGN(
      const Reply info,
      link.call({.words = {"INFO", "keyspace"}, .is_repeatable = true}, Link::Scope::kOutside));
  for (int database = 1; database < redis::kDatabaseCount; ++database) {
    if (info.text.find(fmt::format("\ndb{}:", database)) != std::string::npos)
      databases.push_back(database);
  }
  return databases;
}

// The replies of each shard's leader to INFO databases; none if one of them cannot be asked.
std::vector<Reply> ask_for_databases(Link& link) {
  const Reply slots =
      link.call(long_read({"CLUSTER", "SLOTS"}), Link::Scope::kOutside).value_or(Reply());
  std::vector<Request> requests;
  for (const Reply& range : slots.items) {
    if (range.items.empty()) return {};
    requests.push_back(long_read({"INFO", "databases"}));
    requests.back().slot = static_cast<int>(range.items[0].number);
  }
  return link.exchange(std::move(requests), Link::Scope::kOutside).value_or(std::vector<Reply>());
}

// The bound before which only the empty key lies.
std::string after_empty_key() {
  return {'\0'};
}

// Whether [from, to) may have a collection, or there is a string in [from, strings_to).
bool may_have_keys(Link& link, const std::string& from, const std::string& to,
                   const std::optional<std::string>& strings_to, uint64_t most_keys) {
  std::vector<Request> requests = {long_read(
      {"ASH.RANGE", from, to, "LIMIT", "1", "COLLECTIONS", "WITHIN", std::to_string(most_keys)})};
  if (strings_to)
    requests.push_back(long_read({"ASH.RANGE", from, *strings_to, "LIMIT", "1", "KEYSONLY"}));
  const auto replies = link.exchange(std::move(requests), Link::Scope::kOutside);
  return replies.ok() && std::ranges::any_of(*replies, [](const Reply& reply) {
           // ERR says that WITHIN is exceeded.
           return redis::is_generic(client::error_kind(reply)) ||
                  (reply.items.size() == 2 && !reply.items[1].items.empty());
         });
}

}  // namespace

Status RemoteBackend::in_one_snapshot(const std::function<Status()>& read) {
  ASHLAR_TRY_ASSIGN(auto link, current_link());
  const bool needs_snapshot = link->is_gateway() && !link->in_transaction();
  link.reset();
  if (!needs_snapshot) return read();
  ASHLAR_TRY(db_.begin_transaction({.isolation = Isolation::kSnapshot, .read_only = true}));
  Status status = read();
  (void)db_.rollback();
  return status;
}

Status RemoteBackend::for_each_entry(std::string_view prefix, const VisitEntry& visit) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  const auto visit_string = [&](const ServerKey& key) -> Result<bool> {
    ASHLAR_TRY(visit(key.key.name, key.value,
                     key.expires_at_ms != 0 ? std::optional(key.expires_at_ms) : std::nullopt));
    return true;
  };
  return visit_listing(*link, 0, {db_.prefix(prefix), {}}, Detail::kSize, visit_string).status();
}

Status RemoteBackend::for_each_server_key(std::string_view prefix, Detail detail,
                                          const VisitServerKey& visit) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  bool goes_on = true;
  const auto visit_database = [&](int database) -> Status {
    const Words strings = database != 0 ? Words{"ASH.PREFIX", std::string(prefix)}
                                        : Words{"ASH.RANGE", "", after_empty_key()};
    KeyListing listing(database != 0 || prefix.empty() ? entry_pages(*link, strings) : EntryRange(),
                       entry_pages(*link, {"ASH.PREFIX", std::string(prefix), "COLLECTIONS"}));
    ASHLAR_TRY_ASSIGN(goes_on, visit_listing(*link, database, std::move(listing), detail, visit));
    return {};
  };
  ASHLAR_TRY(visit_database(0));
  if (link->is_cluster()) {
    migrate::note_gateway_databases(ask_for_databases(*link),
                                    [&](const std::string& note) { link->note(note); });
  }
  const Result<std::vector<int>> others = other_databases(*link);
  if (others.status().is(StatusCode::kInvalidArgument)) {
    link->note(
        fmt::format("note: the databases 1 to 15 are left out: {}", others.status().message()));
    return {};
  }
  ASHLAR_TRY(others.status());
  for (const int database : *others) {
    if (goes_on) ASHLAR_TRY(link->in_database(database, [&] { return visit_database(database); }));
  }
  return {};
}

Result<std::vector<std::string>> RemoteBackend::libraries() {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  ASHLAR_TRY_ASSIGN(
      const std::vector<Reply> replies,
      link->exchange({long_read({"FUNCTION", "LIST", "WITHCODE"})}, Link::Scope::kOutside));
  const Reply& list = replies.front();
  std::vector<std::string> codes;
  if (client::error_kind(list) == client::ErrorKind::kNoPermission) {
    link->note("note: the user may not run FUNCTION LIST, so no function libraries are copied");
    return codes;
  }
  ASHLAR_TRY(link->status_of(list));
  for (const Reply& library : list.items) {
    if (!library.items.empty()) codes.push_back(library.items.back().text);
  }
  return codes;
}

bool RemoteBackend::may_have_server_keys(std::string_view from, std::string_view to,
                                         uint64_t most_keys) {
  const auto link = current_link().value_or(nullptr);
  if (link == nullptr) return false;
  const std::string begin(from);
  const std::string end(to);
  bool found = may_have_keys(
      *link, begin, end, from.empty() ? std::optional(after_empty_key()) : std::nullopt, most_keys);
  if (found) return true;
  for (const int database : other_databases(*link).value_or(std::vector<int>())) {
    (void)link->in_database(database, [&] {
      found = found || may_have_keys(*link, begin, end, end, most_keys);
      return Status();
    });
  }
  return found;
}

}  // namespace ashlar::tools::on_server
