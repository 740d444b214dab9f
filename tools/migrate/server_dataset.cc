#include "tools/migrate/server_dataset.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include "base/try.h"
#include "remote/server_errors.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools::migrate {
namespace {

Status describe_eviction(client::Connection& redis, Overview* overview) {
  const client::Words commands[] = {{"INFO", "memory"}, {"INFO", "stats"}};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> infos, redis.pipeline(commands));
  const std::string policy = info_field(infos[0], "maxmemory_policy");
  if (policy != "noeviction" && number_after(infos[0].text, "\nmaxmemory:") > 0)
    overview->eviction_policy = printable(policy);
  overview->evicted_keys += number_after(infos[1].text, "\nevicted_keys:");
  return {};
}

}  // namespace

ServerDataset::ServerDataset(client::Url url, client::ConnectionOptions options, bool allows_stale,
                             OnNote on_note)
    : url_(std::move(url)),
      options_(std::move(options)),
      allows_stale_(allows_stale),
      on_note_(std::move(on_note)) {}

Result<Overview> ServerDataset::inspect() {
  objects_ = {};
  unsurveyed_.clear();
  ASHLAR_TRY_ASSIGN(
      survey_, survey_source(url_, options_, allows_stale_, on_note_, &objects_, &unsurveyed_));
  Overview overview{.incarnation = survey_.layout_fingerprint,
                    .denied_databases = survey_.denied_databases};
  for (const KeySpace& space : survey_.key_spaces) {
    overview.databases.insert(space.url.database);
    overview.keys += space.keys;
    client::Url server = space.url;
    server.database = 0;
    if (std::ranges::count(overview.servers, server) == 0) overview.servers.push_back(server);
  }
  if (overview.servers.empty()) overview.servers.push_back(url_);
  for (const client::Url& server : overview.servers) ASHLAR_TRY(describe_server(server, &overview));
  return overview;
}

Status ServerDataset::describe_server(const client::Url& server, Overview* overview) const {
  ASHLAR_TRY_ASSIGN(const auto connection, client::Connection::open(server, options_));
  const client::Words commands[] = {
      {"INFO", "server"}, {"INFO", "cluster"}, {"INFO", "commandstats"}, {"INFO", "replication"}};
  ASHLAR_TRY_ASSIGN(const std::vector<Reply> infos, connection->pipeline(commands));
  if (client::error_kind(infos[0]) == client::ErrorKind::kNoPermission)
    return Status::invalid_argument("the user of " + server.place() + " needs the right +info");
  if (client::is_error(infos[0])) return unexpected("INFO", infos[0]);
  if (info_field(infos[0], "ashlar_version").empty()) {
    overview->kind = ServerKind::kRedis;
    ASHLAR_TRY(describe_eviction(*connection, overview));
  } else if (info_field(infos[1], "ashlar_gateway") == "1") {
    overview->kind = ServerKind::kGateway;
    return {};
  } else if (connection->is_cluster()) {
    return {};
  }
  if (needs_primary_ && info_field(infos[3], "role") == "slave") {
    return Status::busy(
        server.place() + " is a replica, which may lag without knowing it; follow its primary, " +
        printable(info_field(infos[3], "master_host") + ":" + info_field(infos[3], "master_port")) +
        ", or add --source-allow-stale");
  }
  overview->incarnation += info_field(infos[0], "run_id");
  overview->swaps += info_field(infos[2], "cmdstat_swapdb");
  return {};
}

Dataset::Scan ServerDataset::scan(int database) {
  std::deque<KeySpace> spaces;
  std::ranges::copy_if(survey_.key_spaces, std::back_inserter(spaces),
                       [&](const KeySpace& space) { return space.url.database == database; });
  return [this, spaces,
          node = std::shared_ptr<SourceNode>()]() mutable -> Result<std::optional<Names>> {
    if (node == nullptr || !node->has_more_keys()) {
      if (spaces.empty()) return std::optional<Names>();
      ASHLAR_TRY_ASSIGN(node, SourceNode::open(spaces.front(), options_, &unscanned_));
      spaces.pop_front();
    }
    ASHLAR_TRY_ASSIGN(Names names, node->scan());
    return std::optional(std::move(names));
  };
}

Status ServerDataset::with_reader(int database, const std::function<Status(Reader& reader)>& use) {
  Reader& reader = readers_[database];
  if (reader.node == nullptr || !reader.node->is_usable()) {
    KeySpace space{.url = url_};
    space.url.database = database;
    reader = {};
    ASHLAR_TRY_ASSIGN(reader.node, SourceNode::open(space, options_, &unread));
    const auto on_step = [] { return interrupted() ? interrupted_error() : Status(); };
    reader.keys = std::make_unique<KeyReader>(reader.node.get(), on_step, &unread);
  }
  Status status = use(reader);
  if (!status.ok()) readers_.erase(database);
  return status;
}

Status ServerDataset::read(int database, std::span<const std::string> names, const Visit& visit) {
  return with_reader(database, [&](Reader& reader) -> Status {
    reader.keys->ask_for(names, postpone);
    while (true) {
      ASHLAR_TRY_ASSIGN(const auto copy, reader.keys->next());
      if (copy == nullptr) return {};
      ASHLAR_TRY(visit(*copy));
    }
  });
}

Result<Names> ServerDataset::find_missing(int database, Names names) {
  std::vector<client::Request> requests;
  requests.reserve(names.size());
  for (const std::string& name : names) requests.push_back(read_of(name, {"EXISTS", name}));
  Names missing;
  ASHLAR_TRY(with_reader(database, [&](Reader& reader) -> Status {
    ASHLAR_TRY_ASSIGN(const std::vector<Reply> replies, reader.node->pipeline(requests));
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (replies[i].number != 1) missing.push_back(std::move(names[i]));
    }
    return {};
  }));
  return missing;
}

Result<std::string> ServerDataset::read_range(redis::Key key, uint64_t offset, uint64_t bytes) {
  const std::string name(key.name);
  std::string part;
  ASHLAR_TRY(with_reader(key.database, [&](Reader& reader) -> Status {
    const client::Request range[] = {read_of(
        name, {"GETRANGE", name, std::to_string(offset), std::to_string(offset + bytes - 1)})};
    ASHLAR_TRY_ASSIGN(std::vector<Reply> replies, reader.node->pipeline(range));
    if (client::error_kind(replies[0]) == client::ErrorKind::kNoPermission) {
      ASHLAR_TRY_ASSIGN(replies, reader.node->pipeline({{read_of(name, {"GET", name})}}));
      if (!client::is_error(replies[0])) replies[0].text.erase(0, offset);
    }
    if (client::error_kind(replies[0]) == client::ErrorKind::kWrongType) return {};
    part = replies[0].text.substr(0, bytes);
    return remote::status_of_reply(replies[0], url_.place());
  }));
  return part;
}

Result<KeyCount> ServerDataset::count() {
  ASHLAR_TRY_ASSIGN(KeyCount count, count_keys(survey_, options_));
  // These keys are named as left out already.
  for (uint64_t* const keys : {&count.keys, &count.lasting})
    *keys -= std::min(*keys, unscanned_.key_count());
  return count;
}

uint64_t ServerDataset::describe_left_out(std::vector<std::string>* lines) const {
  uint64_t keys = 0;
  for (const LeftOut* const left_out : {&unsurveyed_, &unscanned_, &unread, &unlisted}) {
    std::ranges::move(left_out->lines(), std::back_inserter(*lines));
    keys += left_out->key_count();
  }
  return keys;
}

}  // namespace ashlar::tools::migrate
