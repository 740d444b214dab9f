#include "tools/migrate/survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <sstream>
#include <utility>

#include "base/try.h"
#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {
namespace {

constexpr int64_t kSlotCount = 16384;
constexpr int kMostProbedDatabases = 4096;

struct Masters {
  std::vector<client::Url> urls;
  std::string slot_owners;
};

Result<Masters> find_masters(client::Connection& connection, const client::Url& seed) {
  ASHLAR_TRY_ASSIGN(const Reply slots, connection.call({"CLUSTER", "SLOTS"}));
  if (slots.kind != Reply::Kind::kArray) return unexpected("CLUSTER SLOTS", slots);
  std::map<int64_t, const Reply*> ranges;
  for (const Reply& range : slots.items) {
    if (range.items.size() < 3 || range.items[2].items.size() < 2) {
      return unexpected("CLUSTER SLOTS", slots);
    }
    ranges[range.items[0].number] = &range;
  }
  Masters masters;
  int64_t next_slot = 0;
  for (const auto& [first, range] : ranges) {
    const int64_t last = range->items[1].number;
    if (first != next_slot || last < first || last >= kSlotCount) break;
    next_slot = last + 1;
    const std::vector<Reply>& node = range->items[2].items;
    client::Url url = seed;
    url.socket_path.clear();
    if (!node[0].text.empty()) url.address.host = node[0].text;
    url.address.port = static_cast<uint16_t>(node[1].number);
    masters.slot_owners += fmt::format("{} {} ", last, url.place());
    if (std::ranges::count(masters.urls, url) == 0) masters.urls.push_back(std::move(url));
  }
  if (next_slot == kSlotCount) return masters;
  return Status::io_error(fmt::format("slot {} of the cluster has no master", next_slot));
}

// The number after `label`; 0 if there is none.
uint64_t number_after(const std::string& line, std::string_view label) {
  uint64_t number = 0;
  if (const std::size_t at = line.find(label); at != std::string::npos) {
    std::from_chars(line.data() + at + label.size(), line.data() + line.size(), number);
  }
  return number;
}

// A line reads "db3:keys=10,expires=0,avg_ttl=0,subexpiry=0".
std::vector<KeySpace> listed_databases(const std::string& info, client::Url url) {
  std::vector<KeySpace> found;
  std::istringstream lines(info);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("db")) continue;
    url.database = static_cast<int>(std::min<uint64_t>(number_after(line, "db"), INT32_MAX));
    const bool has_field_expiry =
        number_after(line, "subexpiry=") > 0 || number_after(line, "volatile_items=") > 0;
    found.push_back({url, number_after(line, ":keys="), has_field_expiry});
  }
  return found;
}

// For a user without INFO. Asks for one database after another, until there is none.
Result<std::vector<KeySpace>> probed_databases(client::Connection& connection, client::Url url,
                                               const OnNote& on_note) {
  std::vector<KeySpace> found;
  while (true) {
    ASHLAR_TRY_ASSIGN(const Reply size, connection.call({"DBSIZE"}));
    if (client::is_error(size) || size.number > 0) {
      found.push_back({url, static_cast<uint64_t>(size.number)});
    }
    if (url.names_database || ++url.database == kMostProbedDatabases) return found;
    ASHLAR_TRY_ASSIGN(const Reply selected,
                      connection.call({"SELECT", std::to_string(url.database)}));
    if (client::error_code(selected) == "NOPERM") {
      on_note(
          fmt::format("warning: the user may run neither INFO nor SELECT {0}, so databases "
                      "from {0} on are not copied",
                      url.database));
    }
    if (client::is_error(selected)) return found;
  }
}

// A server that lacks these commands, or denies them, reports nothing.
Status name_server_objects(client::Connection& connection, LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const Reply libraries, connection.call({"FUNCTION", "LIST"}));
  for (const Reply& library : libraries.items) {
    left_out->add_other("function libraries", printable(field_of(library, "library_name").text));
  }
  ASHLAR_TRY_ASSIGN(const Reply indexes, connection.call({"FT._LIST"}));
  for (const Reply& index : indexes.items) {
    left_out->add_other("search indexes", printable(index.text));
  }
  return {};
}

Result<std::vector<KeySpace>> databases_of(const client::Url& url,
                                           const client::ConnectionOptions& options,
                                           const OnNote& on_note, LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Reply info, connection->call({"INFO", "keyspace"}));
  // A server that is still loading, for example, lists only some of its keys.
  ASHLAR_TRY_ASSIGN(const Reply scanned, connection->call({"SCAN", "0", "COUNT", "1"}));
  if (scanned.items.size() != 2) return unexpected("SCAN", scanned);
  if (!info.text.starts_with("# Keyspace")) return probed_databases(*connection, url, on_note);
  std::vector<KeySpace> usable;
  for (KeySpace& space : listed_databases(info.text, url)) {
    const int database = space.url.database;
    if (url.names_database && database != url.database) continue;
    if (database != url.database) {
      ASHLAR_TRY_ASSIGN(const Reply reply, connection->call({"SELECT", std::to_string(database)}));
      if (client::error_code(reply) == "NOPERM") {
        left_out->add_database("keys in databases that the user may not select", database,
                               space.keys);
        continue;
      }
    }
    usable.push_back(std::move(space));
  }
  // Some servers count their keys only now and then.
  if (usable.empty()) usable.push_back({url});
  return usable;
}

Result<Masters> find_servers(const client::Url& url, const client::ConnectionOptions& options,
                             LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Reply hello, connection->call({"HELLO", "2"}));
  std::string mode = field_of(hello, "mode").text;
  if (client::is_error(hello)) {
    // Before Redis 6.
    ASHLAR_TRY_ASSIGN(const Reply info, connection->call({"INFO", "cluster"}));
    if (number_after(info.text, "cluster_enabled:") == 1) mode = "cluster";
  }
  if (mode == "sentinel") {
    return Status::invalid_argument(url.place() + " is a Sentinel; give the URL of its master");
  }
  ASHLAR_TRY(name_server_objects(*connection, left_out));
  if (mode == "cluster") return find_masters(*connection, url);
  return Masters{{url}, {}};
}

}  // namespace

Result<Survey> survey_source(const client::Url& url, const client::ConnectionOptions& options,
                             const OnNote& on_note, LeftOut* left_out) {
  if (url.database >= redis::kDatabaseCount) {
    return Status::invalid_argument(
        fmt::format("keys keep their database's number, and Ashlar has no database {}; SWAPDB "
                    "in Redis gives them a number below 16",
                    url.database));
  }
  ASHLAR_TRY_ASSIGN(const Masters masters, find_servers(url, options, left_out));
  Survey survey{{}, masters.slot_owners};
  for (const client::Url& master : masters.urls) {
    ASHLAR_TRY_ASSIGN(const auto spaces, databases_of(master, options, on_note, left_out));
    for (const KeySpace& space : spaces) {
      if (space.url.database < redis::kDatabaseCount) {
        survey.key_spaces.push_back(space);
      } else if (space.keys > 0) {
        left_out->add_database("keys in databases above 15", space.url.database, space.keys);
      }
    }
  }
  return survey;
}

Status check_slot_owners(const client::Url& url, const client::ConnectionOptions& options,
                         const Survey& survey) {
  if (survey.slot_owners.empty()) return {};
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Masters masters, find_masters(*connection, url));
  if (masters.slot_owners == survey.slot_owners) return {};
  return {StatusCode::kConflict,
          "slots of the cluster moved during the import, so keys may be missing; run it again"};
}

std::string identity_of(const client::Url& url, const net::TlsContext* tls) {
  client::ConnectionOptions options;
  options.tls = tls;
  const auto connection = client::Connection::open(url, options);
  if (!connection.ok()) return "";
  if (const Result<Masters> masters = find_masters(**connection, url); masters.ok()) {
    return masters->slot_owners;
  }
  const Result<Reply> info = (*connection)->call({"INFO", "server"});
  const std::size_t at = info.ok() ? info->text.find("run_id:") : std::string::npos;
  return at == std::string::npos ? "" : info->text.substr(at, info->text.find('\r', at) - at);
}

}  // namespace ashlar::tools::migrate
