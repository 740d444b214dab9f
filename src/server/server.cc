#include "server/server.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <thread>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "base/mutex.h"
#include "commands/data/families.h"
#include "commands/script/script_commands.h"
#include "connect/folder_role.h"
#include "env/posix/control_groups.h"
#include "replication/folder_transfer.h"
#include "server/access/users.h"
#include "server/admin/admin_commands.h"
#include "server/io/client_loop.h"
#include "server/replica/replication_commands.h"
#include "server/run/change_commands.h"
#include "server/run/request_hooks.h"
#include "server/run/router.h"
#include "server/run/sweeper.h"
#include "server/run/tracking.h"
#include "server/run/transaction_commands.h"
#include "server/state/folder_claim.h"
#include "server/state/url_file.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kReaderThreads = 16;
constexpr std::size_t kScannerThreads = 4;
constexpr std::size_t kLeastClientMemory = std::size_t{64} << 20;
constexpr std::size_t kMostClientMemory = std::size_t{2} << 30;
// How long clients get to read their last replies when the server stops.
constexpr std::chrono::seconds kDrainTime{10};

// Clients leave descriptors for the engine, which must be able to create files at any time.
uint64_t descriptors_for_clients() {
  constexpr uint64_t kLeastReserve = 64;
  constexpr uint64_t kMostReserve = 1024;
  rlimit allowed{};
  if (getrlimit(RLIMIT_NOFILE, &allowed) != 0) return UINT64_MAX;
  const uint64_t reserve = std::clamp<uint64_t>(allowed.rlim_cur / 8, kLeastReserve, kMostReserve);
  return allowed.rlim_cur > 2 * reserve ? allowed.rlim_cur - reserve : allowed.rlim_cur / 4;
}

void fill_in_defaults(Settings* settings) {
  const std::size_t budget = settings->memory.value_or(0);
  if (!settings->client_memory) {
    settings->client_memory = std::clamp(budget / 2, kLeastClientMemory, kMostClientMemory);
  }
  if (settings->threads == 0) settings->threads = std::max(1U, usable_processors({}) / 2);
}

Status check_files(const CommandTable& commands, const Settings& settings) {
  if (settings.tls.is_enabled()) ASHLAR_TRY(net::TlsContext::load(settings.tls).status());
  return Users::load(commands, settings).status();
}

}  // namespace

// Each part refers only to those before it, except that threads reach the loops' mailboxes.
struct Server::Parts {
  Status open();
  Status open_shard();
  void connect_replication();
  void attach_cluster();
  void add_commands();
  void connect_controls();
  void connect_hooks();
  Status listen();
  void accept(net::Accepted accepted, Port port = Port::kClient);
  std::size_t connection_count() const;
  void request_stop();
  Status stop();

  FolderClaim claim;
  ServerState state;
  PubSub pubsub{&state};
  std::unique_ptr<ClientMemory> memory;
  std::unique_ptr<Parking> parking;
  std::unique_ptr<Executor> executor;
  std::unique_ptr<Workers> readers;
  std::unique_ptr<Workers> scanners;
  std::unique_ptr<OptimisticWorkers> updaters;
  // Either the first two, or the cluster.
  std::unique_ptr<Sweeper> sweeper;
  std::unique_ptr<Replication> replication;
  std::unique_ptr<Clustering> cluster;
  AddCommands add_further_commands;
  bool is_serving = false;
  std::vector<std::unique_ptr<ClientLoop>> loops;
  std::vector<std::unique_ptr<net::Listener>> listeners;  // on the first loop

  const uint64_t client_descriptors = descriptors_for_clients();

  Mutex stop_mutex;
  std::condition_variable stop_requested;
  bool is_stop_requested ASHLAR_GUARDED_BY(stop_mutex) = false;
};

Status Server::Parts::open_shard() {
  Shard& shard = *state.shard;
  if (cluster != nullptr) {
    ASHLAR_TRY_ASSIGN(auto database, cluster->open_database(&state));
    shard.open(std::move(database));
    return {};
  }
  claim.announce(state.settings);
  const std::string& folder = state.settings.dir;
  const Options options = database_options(state);
  ASHLAR_TRY_ASSIGN(auto database, state.settings.primary
                                       ? DatabaseInternals::open_follower(folder, options)
                                       : DatabaseInternals::open(folder, options));
  shard.open(std::move(database));
  ASHLAR_TRY(shard.engine().keep_usual_log_sizes());
  state.settings.memory = shard.engine().memory_budget().total();
  ASHLAR_TRY_ASSIGN(const uint64_t first_id, first_free_collection_id(shard.engine()));
  shard.ids.restart_at(first_id);
  return replication::remove_transfer_leftovers(shard.engine().env(), shard.engine().path());
}

Status Server::Parts::open() {
  add_commands();
  ASHLAR_TRY_ASSIGN(state.users, Users::load(*state.commands, state.settings));
  ASHLAR_TRY(state.controls.restore_role());
  ASHLAR_TRY(open_shard());
  fill_in_defaults(&state.settings);
  Shard* const shard = state.shard.get();
  memory = std::make_unique<ClientMemory>(&state);
  parking = std::make_unique<Parking>(&state.gauges);
  executor = std::make_unique<Executor>(&state, &pubsub);
  shard->writer = std::make_shared<Writer>(&state, shard, executor.get(), &pubsub, parking.get());
  readers = std::make_unique<Workers>(&state.threads.timers, executor.get(), Place::kReader,
                                      kReaderThreads);
  scanners = std::make_unique<Workers>(&state.threads.timers, executor.get(), Place::kScanner,
                                       kScannerThreads);
  updaters = std::make_unique<OptimisticWorkers>(&state, parking.get());
  connect_controls();
  for (unsigned i = 0; i < state.settings.threads; ++i) {
    loops.push_back(
        std::make_unique<ClientLoop>(ClientLoop::Parts{state, *executor, *parking, *readers,
                                                       *scanners, *updaters, pubsub, *memory},
                                     i));
  }
  if (cluster != nullptr) {
    attach_cluster();
  } else {
    connect_replication();
    shard->writer->state().keys.open();
  }
  const sharing::FolderRole last_role = sharing::role_of_folder(state.settings.dir);
  ASHLAR_TRY(listen());
  connect_hooks();
  state.controls.restore_settings();
  if (cluster != nullptr) {
    ASHLAR_TRY(cluster->start());
  } else {
    replication->start(last_role == sharing::FolderRole::kReplica);
    sweeper = std::make_unique<Sweeper>(&state, shard);
  }
  write_url_file(state.settings);
  for (const auto& loop : loops) loop->start();
  is_serving = true;
  return {};
}

void Server::Parts::attach_cluster() {
  std::vector<LoopAccess> access;
  access.reserve(loops.size());
  for (const auto& loop : loops)
    access.push_back({loop->events(), std::bind_front(&ClientLoop::dispatch, loop.get())});
  cluster->attach({state, *executor, pubsub, *parking, std::move(access)});
}

void Server::Parts::add_commands() {
  state.commands = std::make_unique<CommandTable>(state.settings.cluster.is_enabled()
                                                      ? CommandTable::Mode::kCluster
                                                      : CommandTable::Mode::kStandalone);
  CommandTable* const table = state.commands.get();
  add_string_commands(table);
  add_key_commands(table);
  add_hash_commands(table);
  add_list_commands(table);
  add_set_commands(table);
  add_sorted_set_commands(table);
  add_geo_commands(table);
  add_stream_commands(table);
  add_json_commands(table);
  add_query_commands(
      table, [](const Call& call) -> Database& { return client_of(call).shard->database(); },
      [this](const Call& call) {
        // A peer only passes on an index that the cluster has accepted.
        return client_of(call).route.is_peer() ? Status() : state.controls.check_collated_index();
      });
  add_change_commands(&state);
  add_replication_commands(&state, &replication);
  state.scripts = add_script_commands(
      table, &state.tunables.scripts, [this](int level, std::string_view message) {
        constexpr LogLevel kLevels[] = {LogLevel::kDebug, LogLevel::kDebug, LogLevel::kInfo,
                                        LogLevel::kWarning};
        state.log(kLevels[std::clamp(level, 0, 3)], "script", {{"message", std::string(message)}});
      });
  add_pubsub_commands(table, &pubsub);
  add_transaction_commands(&state);
  add_hook_commands(&state, [this] { parking->poke(); });
  add_tracking_commands(&state);
  add_admin_commands(&state);
  if (add_further_commands) add_further_commands(&state);
}

void Server::Parts::connect_controls() {
  state.controls.unblock = [this](uint64_t client_id, bool with_error) {
    const auto client = state.clients.find(client_id);
    if (client == nullptr || !client->is_blocked) return false;
    state.controls.end_wait(client_id, with_error);
    return true;
  };
  state.controls.end_wait = [this](uint64_t client_id, bool with_error) {
    for (const auto& shard : state.controls.shards()) shard->writer->unblock(client_id, with_error);
    if (state.router != nullptr) state.router->end_wait(client_id, with_error);
  };
  state.controls.unsubscribe = [this](uint64_t client_id) {
    for (const auto& loop : loops) loop->unsubscribe(client_id);
  };
  state.controls.request_stop = [this] { request_stop(); };
}

void Server::Parts::connect_hooks() {
  state.hooks->update();
  state.controls.apply_tunables = [this, apply = std::move(state.controls.apply_tunables)] {
    apply();
    state.hooks->update();
    update_key_observers(state);
  };
}

void Server::Parts::connect_replication() {
  replication = std::make_unique<Replication>(&state, parking.get(), &pubsub);
  state.controls.shards = [this] { return std::vector{state.shard}; };
  state.controls.apply_tunables = [this] {
    state.shard->engine().set_log_retention(state.tunables.backlog_bytes);
    replication->replicas().wake();
    replication->ask_for_events();
  };
  state.controls.describe_replication = [this] {
    return describe_replication(state, *replication);
  };
  state.controls.format_version = [this] { return state.shard->engine().format_version(); };
  state.controls.check_collated_index = [this] {
    return check_collated_index(replication->replicas().upgrade_members());
  };
  state.controls.await_replicas = [this](uint64_t sequence) {
    return replication->replicas().await_durable(sequence);
  };
  pubsub.set_forwarder(
      [this](const Message& message) { replication->replicas().forward(message); });
}

Status Server::Parts::listen() {
  net::EventLoop& events = loops.front()->events();
  Settings& settings = state.settings;
  for (const std::string& host : settings.bind) {
    if (!settings.port) break;
    ASHLAR_TRY_ASSIGN(auto listener, net::Listener::on_tcp(events, host, *settings.port));
    settings.port = listener->port();
    listeners.push_back(std::move(listener));
  }
  if (!settings.unix_socket.empty()) {
    ASHLAR_TRY_ASSIGN(auto listener, net::Listener::on_unix_socket(events, settings.unix_socket));
    listeners.push_back(std::move(listener));
  }
  for (const auto& listener : listeners) {
    listener->start([this](net::Accepted accepted) { accept(std::move(accepted)); });
  }
  for (const std::string& host : settings.bind) {
    if (settings.cluster.gateway_port == 0) break;
    ASHLAR_TRY_ASSIGN(auto listener,
                      net::Listener::on_tcp(events, host, settings.cluster.gateway_port));
    listener->start(
        [this](net::Accepted accepted) { accept(std::move(accepted), Port::kGateway); });
    listeners.push_back(std::move(listener));
  }
  if (auto listener = claim.listen(state, events)) {
    listener->start([this](net::Accepted accepted) {
      accepted.local_address = kFolderAddress;
      accept(std::move(accepted));
    });
    listeners.push_back(std::move(listener));
  }
  return {};
}

std::size_t Server::Parts::connection_count() const {
  std::size_t count = 0;
  for (const auto& loop : loops) count += loop->connection_count();
  return count;
}

void Server::Parts::accept(net::Accepted accepted, Port port) {
  if (connection_count() >= std::min(state.tunables.max_clients.load(), client_descriptors)) {
    ++state.counters.rejected_connections;
    return loops.front()->refuser().refuse(accepted, "-ERR max number of clients reached\r\n");
  }
  ++state.counters.connections;
  const uint64_t id = state.clients.new_id();
  loops[id % loops.size()]->adopt(std::move(accepted), id, port);
}

void Server::Parts::request_stop() {
  const Locked lock(stop_mutex);
  is_stop_requested = true;
  state.gauges.is_stopping = true;
  stop_requested.notify_all();
}

Status Server::Parts::stop() {
  if (std::exchange(is_serving, false)) {
    remove_url_file(state.settings);
    if (cluster != nullptr) cluster->resign();
    loops.front()->events().post([this] {
      for (const auto& listener : listeners) listener->close();
    });
    for (const auto& loop : loops) loop->stop_connections();
    const auto deadline = std::chrono::steady_clock::now() + kDrainTime;
    while (connection_count() > 0 && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }
  for (const auto& loop : loops) loop->join();
  state.threads.fetches.drain();
  if (cluster != nullptr) cluster->stop_calls();
  if (replication != nullptr) replication->stop();
  sweeper.reset();
  scanners.reset();
  readers.reset();
  Status failure = cluster != nullptr ? cluster->stop() : Status();
  if (state.shard->writer != nullptr) state.shard->writer->stop();
  updaters.reset();
  if (parking != nullptr) parking->stop();
  listeners.clear();
  loops.clear();
  if (replication != nullptr) failure = replication->failure();
  replication.reset();
  state.shard->writer.reset();
  state.commands.reset();
  ASHLAR_TRY(Database::close(state.shard->take_database()));
  return failure;
}

Server::Server(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Server::~Server() {
  static_cast<void>(stop());  // the engine logs a failure
}

Status Server::check(const Settings& settings, AddCommands add_commands) {
  const auto parts = std::make_unique<Parts>();
  parts->add_further_commands = std::move(add_commands);
  parts->add_commands();
  return check_files(*parts->state.commands, settings);
}

Result<std::unique_ptr<Server>> Server::create(Settings settings, Log log, Extensions extensions) {
  std::unique_ptr<Server> server(new Server(std::make_unique<Parts>()));
  ServerState& state = server->parts_->state;
  state.settings = std::move(settings);
  state.log =
      log ? std::move(log) : [](LogLevel, std::string_view, std::initializer_list<LogField>) {};
  state.started_ns = steady_ns();
  server->parts_->cluster = std::move(extensions.cluster);
  server->parts_->add_further_commands = std::move(extensions.add_commands);
  if (extensions.tune) extensions.tune(state.tunables);
  if (state.settings.tls.is_enabled()) {
    ASHLAR_TRY_ASSIGN(state.tls, net::TlsContext::load(state.settings.tls));
    state.tls->report_failures_to(handshake_failure_log(state.log));
  }
  return server;
}

Status Server::open() {
  return parts_->open();
}

Result<std::unique_ptr<Server>> Server::start(Settings settings, Log log, Extensions extensions) {
  ASHLAR_TRY_ASSIGN(auto server,
                    create(std::move(settings), std::move(log), std::move(extensions)));
  ASHLAR_TRY(server->open());
  return server;
}

const ServerState& Server::state() const {
  return parts_->state;
}

Status Server::reload(const Settings& settings, const Tuner& tune) {
  ServerState& state = parts_->state;
  if (settings.tls.is_enabled() != (state.tls != nullptr)) {
    return Status::invalid_argument("turning TLS on or off needs a restart");
  }
  ASHLAR_TRY(check_files(*state.commands, settings));
  // The users come first, since ACL SETUSER may have made one that the new settings forbid.
  ASHLAR_TRY(state.users->reload(settings));
  if (state.tls != nullptr) ASHLAR_TRY(state.tls->reload(settings.tls));
  tune(state.tunables);
  // A database that is being replaced is opened with the new values.
  if (const Shard::Lease lease = state.shard->try_lease()) state.controls.apply_tunables();
  return {};
}

Result<int> Server::connect_locally(const std::string& address, bool as_gateway) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return Status::io_error("the server has no file descriptor left");
  }
  parts_->accept({ends[0], address, kAdminPortAddress, true},
                 as_gateway ? Port::kGateway : Port::kClient);
  return ends[1];
}

void Server::request_stop() {
  parts_->request_stop();
}

void Server::wait() {
  UniqueLock lock(parts_->stop_mutex);
  parts_->stop_requested.wait(lock.native(), [this]() ASHLAR_REQUIRES(parts_->stop_mutex) {
    return parts_->is_stop_requested;
  });
}

Status Server::stop() {
  return parts_->stop();
}

}  // namespace ashlar::redis
