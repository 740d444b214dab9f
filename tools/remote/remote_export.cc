// RemoteBackend: all keys with their expiry times and contents.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "api/database_internals.h"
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
  std::vector<Request> requests;
  std::vector<KeyPages::Page*> asked;
  for (ListedKey& key : keys) {
    if (key.type != redis::KeyType::kHash || !key.pages || key.page.elements.empty()) continue;
    requests.push_back(key_read(key.pages->fields_command("HPEXPIRETIME", key.page)));
    asked.push_back(&key.page);
  }
  if (asked.empty()) return {};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, link.exchange(std::move(requests)));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (client::error_kind(replies[i]) == client::ErrorKind::kWrongType) continue;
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

// Those of 1 to 15 that may have keys. A URL that names one of them stands for that one alone.
Result<std::vector<int>> other_databases(Link& link) {
  std::vector<int> databases;
  if (link.is_cluster() || link.database() != 0) return databases;
  const Result<Reply> info =
      link.call({.words = {"INFO", "keyspace"}, .is_repeatable = true}, Link::Scope::kOutside);
  // INFO does not describe a transaction's snapshot, so it serves only a user who may not SELECT.
  const bool takes_all =
      (!info.ok() || link.in_transaction()) && link.in_database(1, [] { return Status(); }).ok();
  if (!takes_all) ASHLAR_TRY(info.status());
  for (int database = 1; database < redis::kDatabaseCount; ++database) {
    if (takes_all || info->text.contains(fmt::format("\ndb{}:", database)))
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

// Empty if INFO does not tell.
std::string last_commit_of(Server& server) {
  const auto link = server.lease().value_or(nullptr);
  if (link == nullptr) return {};
  return migrate::info_field(link->call(long_read({"INFO", "replication"})).value_or(Reply()),
                             "master_repl_offset");
}

// A node's port has no snapshot of several shards, but the change feed shows whether one was
// needed.
Status read_unless_changed(remote::Settings cluster, std::string_view prefix,
                           const std::function<Status()>& read) {
  cluster.is_for_cli = false;  // for one feed of all shards
  auto pool = std::make_shared<Server>(cluster);
  ASHLAR_TRY_ASSIGN(const auto db, DatabaseInternals::connect([pool] { return pool; },
                                                              cluster.url.to_string(), {}));
  ASHLAR_TRY_ASSIGN(ChangeFeed feed, db->changes({.prefix = std::string(prefix)}));
  ASHLAR_TRY(read());
  const auto change = feed.next(std::chrono::milliseconds(0));
  if (!change.status().is(StatusCode::kNotFound)) ASHLAR_TRY(change.status());
  if (change.ok() && !*change) return {};
  return Status::conflict(
      "keys have changed during the export, and a node's port has no snapshot of all shards; give "
      "a gateway's URL, or stop the writers");
}

}  // namespace

Status RemoteBackend::in_one_snapshot(std::string_view prefix,
                                      const std::function<Status()>& read) {
  if (DatabaseInternals::bound(db_) != nullptr) return read();
  ASHLAR_TRY_ASSIGN(auto link, current_link());
  const bool is_gateway = link->is_gateway();
  if (std::exchange(link, nullptr)->is_cluster()) return read_unless_changed(target_, prefix, read);
  const Status begun =
      db_.begin_transaction({.isolation = Isolation::kSnapshot, .read_only = true});
  if (remote::refuses_command(begun)) {
    // Without any commit meanwhile, the pages are of one moment too.
    const std::string before = is_gateway ? "" : last_commit_of(*server_);
    if (!before.empty()) ASHLAR_TRY(read());
    if (!before.empty() && last_commit_of(*server_) == before) return {};
    return Status::invalid_argument(
        "during writes, an export needs a snapshot; give the user +ash.begin +ash.rollback");
  }
  ASHLAR_TRY(begun);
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
  if (!goes_on) return {};
  const bool needs_all = !target_.url.names_database;
  if (link->is_cluster() && needs_all)
    return migrate::require_only_database_0(ask_for_databases(*link));
  const auto visit_others = [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const std::vector<int> others, other_databases(*link));
    for (const int database : others) {
      if (goes_on)
        ASHLAR_TRY(link->in_database(database, [&] { return visit_database(database); }));
    }
    return {};
  };
  Status status = visit_others();
  if (!remote::refuses_command(status)) return status;
  if (!needs_all) return {};
  return Status::invalid_argument(
      fmt::format("the databases 1 to 15 cannot be read: {}; give the user +select, or end the URL "
                  "with /0 for database 0 alone",
                  status.message()));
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

Status RemoteBackend::for_each_skipped_name(std::string_view from, std::string_view to,
                                            const std::function<bool(std::string_view)>& visit) {
  ASHLAR_TRY_ASSIGN(const auto link, current_link());
  std::vector<Words> listings = {{"ASH.RANGE", std::string(from), std::string(to), "COLLECTIONS"}};
  if (from.empty() && link->database() == 0)
    listings.insert(listings.begin(), {"ASH.RANGE", "", after_empty_key()});
  for (Words& words : listings) {
    const EntryRange names = entry_pages(*link, std::move(words));
    for (const Entry& entry : names) {
      if (!visit(entry.key)) return {};
    }
    ASHLAR_TRY(names.status());
  }
  return {};
}

bool RemoteBackend::has_other_databases(std::string_view from, std::string_view to) {
  const auto link = current_link().value_or(nullptr);
  if (link == nullptr) return false;
  bool found = false;
  const auto search = [&] {
    for (const char* const kind : {"KEYSONLY", "COLLECTIONS"}) {
      if (found) break;
      const Words words = {"ASH.RANGE", std::string(from), std::string(to), "LIMIT", "1", kind};
      const Reply page = link->call(long_read(words), Link::Scope::kOutside).value_or(Reply());
      found = page.items.size() == 2 && !page.items[1].items.empty();
    }
    return Status();
  };
  for (const int database : other_databases(*link).value_or(std::vector<int>()))
    (void)link->in_database(database, search);
  return found;
}

}  // namespace ashlar::tools::on_server
