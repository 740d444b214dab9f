#include "tools/migrate/survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "base/release.h"
#include "base/try.h"
#include "remote/link_backend.h"
#include "tools/migrate/replies.h"

namespace ashlar::tools::migrate {
namespace {

constexpr int kMostProbedDatabases = 4096;
// A primary pings its replicas every 10 s, and they notice its silence only after 60 s.
constexpr uint64_t kMaximumPrimarySilenceSeconds = 15;

// For a user without INFO. Asks for one database after another, until there is none.
Result<std::vector<KeySpace>> probed_databases(client::Connection& connection, client::Url url) {
  std::vector<KeySpace> found;
  while (true) {
    ASHLAR_TRY_ASSIGN(const Reply size, connection.call({"DBSIZE"}));
    if (client::is_error(size) || size.number > 0) {
      found.push_back({url, static_cast<uint64_t>(size.number)});
    }
    if (url.names_database || ++url.database == kMostProbedDatabases) return found;
    ASHLAR_TRY_ASSIGN(const Reply selected,
                      connection.call({"SELECT", std::to_string(url.database)}));
    if (client::error_kind(selected) == client::ErrorKind::kNoPermission) {
      return Status::invalid_argument(fmt::format(
          "the user may run neither INFO nor SELECT {}, so keys of other databases would be "
          "missed; allow one of them, or end the URL with /0 for database 0 alone",
          url.database));
    }
    if (client::is_error(selected)) return found;
  }
}

Result<std::vector<IndexInfo>> find_ashlar_indexes(client::Connection& connection) {
  ASHLAR_TRY_ASSIGN(const Reply listed, connection.call({"ASH.INDEX", "LIST"}));
  if (client::is_error(listed)) return unexpected("ASH.INDEX LIST", listed);
  return remote::indexes_in(listed);
}

// A server that lacks these commands reports nothing.
Status find_server_objects(client::Connection& connection, const OnNote& on_note,
                           std::vector<std::string>* libraries, LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const Reply listed, connection.call({"FUNCTION", "LIST", "WITHCODE"}));
  if (client::error_kind(listed) == client::ErrorKind::kNoPermission)
    on_note("note: the user may not run FUNCTION LIST, so no function libraries are copied");
  for (const Reply& library : listed.items) {
    libraries->push_back(field_of(library, "library_code").text);
  }
  ASHLAR_TRY_ASSIGN(const Reply indexes, connection.call({"FT._LIST"}));
  for (const Reply& index : indexes.items) {
    left_out->add_other("search indexes", printable(index.text));
  }
  return {};
}

Result<std::vector<KeySpace>> databases_of(const client::Url& url,
                                           const client::ConnectionOptions& options) {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  // A server that is still loading, for example, lists only some of its keys.
  ASHLAR_TRY_ASSIGN(const Reply scanned, connection->call({"SCAN", "0", "COUNT", "1"}));
  if (scanned.items.size() != 2) return unexpected("SCAN", scanned);
  ASHLAR_TRY_ASSIGN(const Reply info, connection->call({"INFO", "keyspace"}));
  if (!info.text.starts_with("# Keyspace")) return probed_databases(*connection, url);
  std::vector<KeySpace> usable;
  for (KeySpace& space : listed_databases(info.text, url)) {
    const int database = space.url.database;
    if (url.names_database && database != url.database) continue;
    if (database != url.database) {
      ASHLAR_TRY_ASSIGN(const Reply reply, connection->call({"SELECT", std::to_string(database)}));
      space.is_denied = client::error_kind(reply) == client::ErrorKind::kNoPermission;
    }
    usable.push_back(std::move(space));
  }
  // Some servers count their keys only now and then.
  if (std::ranges::all_of(usable, &KeySpace::is_denied)) usable.push_back({url});
  return usable;
}

Result<bool> is_cluster_node(client::Connection& connection, const client::Url& url) {
  ASHLAR_TRY_ASSIGN(const Reply hello, connection.call({"HELLO", "2"}));
  std::string mode = field_of(hello, "mode").text;
  if (client::is_error(hello)) {
    // Before Redis 6.
    ASHLAR_TRY_ASSIGN(const Reply info, connection.call({"INFO", "cluster"}));
    if (number_after(info.text, "cluster_enabled:") == 1) mode = "cluster";
  }
  if (mode == "sentinel") {
    return Status::invalid_argument(url.place() + " is a Sentinel; give the URL of its master");
  }
  return mode == "cluster";
}

// A key moves only from the owner of its slot to the target. So if the target is scanned after all
// owners, one of the two scans lists it.
Status add_migration_target(const client::Url& target, const SlotSet& slots,
                            const client::ConnectionOptions& options, Survey* survey) {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(target, options));
  ASHLAR_TRY_ASSIGN(const Reply asking, connection->call({"ASKING"}));
  if (client::is_error(asking)) {
    return Status::invalid_argument(fmt::format(
        "slots are being migrated to {}; finish the migration, or give the user +asking",
        target.place()));
  }
  std::set<int> databases = {target.database};
  for (KeySpace& space : survey->key_spaces) {
    databases.insert(space.url.database);
    if (space.url.address == target.address) space.skipped_slots |= slots;
  }
  for (const int database : databases) {
    survey->key_spaces.push_back(
        {.url = target, .skipped_slots = ~slots, .lists_foreign_keys = true});
    survey->key_spaces.back().url.database = database;
  }
  return {};
}

Result<Survey> survey_servers(const std::vector<client::Url>& servers,
                              const client::ConnectionOptions& options, LeftOut* left_out) {
  Survey survey;
  for (const client::Url& server : servers) {
    ASHLAR_TRY_ASSIGN(const auto spaces, databases_of(server, options));
    for (const KeySpace& space : spaces) {
      const std::string name = fmt::format("database {}", space.url.database);
      if (space.is_denied) {
        left_out->add_keys("keys in databases that the user may not select", name, space.keys);
        survey.denied_databases.insert(space.url.database);
      } else if (space.url.database < redis::kDatabaseCount) {
        survey.key_spaces.push_back(space);
        survey.parts.push_back(space.url);
      } else if (space.keys > 0) {
        left_out->add_keys("keys in databases above 15", name, space.keys);
      }
    }
  }
  return survey;
}

Result<Survey> survey_redis_cluster(const client::Url& url,
                                    const client::ConnectionOptions& options, const OnNote& on_note,
                                    LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const ClusterLayout layout, read_cluster_layout(url, options));
  std::vector<client::Url> servers = layout.masters;
  for (const net::Address& address : layout.slotless_masters) {
    // A node that has just joined may lack the user.
    const Status reached = client::Connection::open(url_at(url, address), options).status();
    if (reached.ok()) {
      servers.push_back(url_at(url, address));
    } else {
      on_note(fmt::format("warning: a master without slots is not scanned: {}", reached.message()));
    }
  }
  ASHLAR_TRY_ASSIGN(Survey survey, survey_servers(servers, options, left_out));
  survey.layout_fingerprint = layout.fingerprint;
  for (const auto& [target, slots] : layout.migrations) {
    ASHLAR_TRY(add_migration_target(url_at(url, target), slots, options, &survey));
  }
  return survey;
}

// The reply is empty for a leader that cannot be asked.
std::vector<Reply> ask_for_databases(const std::vector<client::Url>& leaders,
                                     const client::ConnectionOptions& options) {
  std::vector<Reply> infos;
  for (const client::Url& leader : leaders) {
    const auto connection = client::Connection::open(leader, options);
    infos.push_back(connection.ok() ? (*connection)->call({"INFO", "databases"}).value_or(Reply())
                                    : Reply());
  }
  return infos;
}

// One SCAN covers all shards, also while they move or split.
Result<Survey> survey_ashlar_cluster(client::Connection& connection, const client::Url& url,
                                     const client::ConnectionOptions& options, LeftOut* left_out) {
  ASHLAR_TRY_ASSIGN(const ClusterLayout layout, read_slot_owners(connection, url));
  ASHLAR_TRY_ASSIGN(const Survey leaders, survey_servers(layout.masters, options, left_out));
  if (!url.names_database)
    ASHLAR_TRY(require_only_database_0(ask_for_databases(layout.masters, options)));
  KeySpace whole{.url = url, .lists_foreign_keys = true, .scans_all_shards = true};
  for (const KeySpace& space : leaders.key_spaces) whole.keys += space.keys;
  return Survey{{whole}, {}, leaders.parts};
}

// Empty if the server is a primary, or a replica that follows one.
Result<std::string> describe_staleness(client::Connection& connection) {
  constexpr const char* kNoLink = "that has no link to its primary";
  ASHLAR_TRY_ASSIGN(const Reply info, connection.call({"INFO", "replication"}));
  if (!client::is_error(info)) {
    const std::string link = info_field(info, "master_link_status");
    if (!link.empty() && link != "up") return std::string(kNoLink);
    const uint64_t silence = number_after(info.text, "master_last_io_seconds_ago:");
    if (silence <= kMaximumPrimarySilenceSeconds) return std::string();
    return fmt::format("that has not heard from its primary for {} s", silence);
  }
  ASHLAR_TRY_ASSIGN(const Reply hello, connection.call({"HELLO", "2"}));
  if (field_of(hello, "role").text != "replica") return std::string();
  ASHLAR_TRY_ASSIGN(const Reply role, connection.call({"ROLE"}));
  if (role.items.size() < 4) return std::string("whose link the user cannot check without +info");
  return std::string(role.items[3].text == "connected" ? "" : kNoLink);
}

// A text that is the same under all names of one server or cluster. Empty if it cannot be learned.
std::string identity_of(const client::Url& url, const net::TlsContext* tls) {
  client::ConnectionOptions options;
  options.tls = tls;
  const auto connection = client::Connection::open(url, options);
  if (!connection.ok()) return "";
  if (const auto layout = read_slot_owners(**connection, url); layout.ok()) {
    return layout->fingerprint;
  }
  const Result<Reply> info = (*connection)->call({"INFO", "server"});
  return info.ok() ? info_field(*info, "run_id") : "";
}

}  // namespace

// A line reads "db3:keys=10,expires=0,avg_ttl=0".
std::vector<KeySpace> listed_databases(const std::string& info, client::Url url) {
  std::vector<KeySpace> found;
  std::istringstream lines(info);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("db")) continue;
    url.database = static_cast<int>(std::min<uint64_t>(number_after(line, "db"), INT32_MAX));
    found.push_back({.url = url,
                     .keys = number_after(line, ":keys="),
                     .expiring_keys = number_after(line, ",expires=")});
  }
  return found;
}

Status require_only_database_0(const std::vector<Reply>& infos) {
  std::set<int> databases;
  for (const Reply& info : infos) {
    for (const KeySpace& space : listed_databases(info.text, {}))
      databases.insert(space.url.database);
  }
  databases.erase(0);
  const auto is_known = [](const Reply& info) { return info.text.starts_with("# Databases"); };
  constexpr const char* kAdvice =
      "give a gateway's URL, or end this one with /0 for database 0 alone";
  if (!databases.empty()) {
    return Status::invalid_argument(
        fmt::format("a node's port cannot read the keys of database {}; {}",
                    fmt::join(databases, ", "), kAdvice));
  }
  if (!infos.empty() && std::ranges::all_of(infos, is_known)) return {};
  return Status::busy(fmt::format(
      "a node's port has only database 0, and INFO did not show whether others have keys; {}",
      kAdvice));
}

Result<Survey> survey_source(const client::Url& url, const client::ConnectionOptions& options,
                             bool allows_stale, const OnNote& on_note, ServerObjects* objects,
                             LeftOut* left_out) {
  if (url.database >= redis::kDatabaseCount) {
    return Status::invalid_argument(
        fmt::format("keys keep their database's number, and Ashlar has no database {}; SWAPDB "
                    "in Redis gives them a number below 16",
                    url.database));
  }
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(url, options));
  ASHLAR_TRY_ASSIGN(const Reply info, connection->call({"INFO", "server"}));
  const std::string release = info_field(info, "ashlar_version");
  if (!release.empty()) ASHLAR_TRY(check_peer_release(url.place(), release));
  ASHLAR_TRY_ASSIGN(const bool is_cluster, is_cluster_node(*connection, url));
  ASHLAR_TRY(find_server_objects(*connection, on_note, &objects->libraries, left_out));
  // A server reports an unknown command whatever the user's rules are.
  ASHLAR_TRY_ASSIGN(const Reply probe, client::is_error(info) ? connection->call({"ASH.PATCH"})
                                                              : Result<Reply>(Reply()));
  const bool is_ashlar =
      !release.empty() ||
      (client::is_error(probe) && client::error_kind(probe) != client::ErrorKind::kUnknownCommand);
  if (is_ashlar && url.database == 0) objects->indexes = find_ashlar_indexes(*connection);
  if (!is_cluster && !allows_stale) ASHLAR_TRY(check_replica_link(*connection, url));
  ASHLAR_TRY_ASSIGN(Survey survey, !is_cluster ? survey_servers({url}, options, left_out)
                                   : is_ashlar
                                       ? survey_ashlar_cluster(*connection, url, options, left_out)
                                       : survey_redis_cluster(url, options, on_note, left_out));
  survey.is_ashlar = is_ashlar;
  if (is_ashlar && url.database == 0) {
    survey.key_spaces.push_back({.url = url,
                                 .lists_foreign_keys = true,
                                 .scans_all_shards = is_cluster,
                                 .is_of_jobs = true});
  }
  return survey;
}

Status check_replica_link(client::Connection& connection, const client::Url& url) {
  ASHLAR_TRY_ASSIGN(const std::string staleness, describe_staleness(connection));
  if (staleness.empty()) return {};
  return Status::busy(
      fmt::format("{} is a replica {}, so its data may be stale; import from the primary, or add "
                  "--source-allow-stale",
                  url.place(), staleness));
}

Status check_slot_owners(const client::Url& url, const client::ConnectionOptions& options,
                         const Survey& survey) {
  if (survey.layout_fingerprint.empty()) return {};
  ASHLAR_TRY_ASSIGN(const ClusterLayout layout, read_cluster_layout(url, options));
  if (layout.fingerprint == survey.layout_fingerprint) return {};
  return {StatusCode::kConflict,
          "slots of the cluster moved during the import, so keys may be missing; run it again"};
}

bool is_same_server(const client::Url& one, const net::TlsContext* one_tls,
                    const client::Url& other, const net::TlsContext* other_tls) {
  const std::string identity = identity_of(one, one_tls);
  return identity.empty() ? one.place() == other.place()
                          : identity == identity_of(other, other_tls);
}

}  // namespace ashlar::tools::migrate
