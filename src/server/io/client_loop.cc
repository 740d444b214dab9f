#include "server/io/client_loop.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "server/access/users.h"
#include "server/run/router.h"

namespace ashlar::redis {
namespace {

constexpr std::chrono::seconds kTickInterval{1};

thread_local const ClientLoop* current_loop = nullptr;
// It reads its mail next, so it needs no other turn for that.
thread_local const ClientLoop* submitting_loop = nullptr;

}  // namespace

ClientLoop::ClientLoop(const Parts& parts, std::size_t number)
    : parts_(parts),
      number_(number),
      mailbox_([this] {
        if (submitting_loop != this) events_.post([this] { read_mail(); });
      }),
      context_{parts.server,
               events_,
               parts.executor,
               parts.parking,
               parts.pubsub,
               parts.memory,
               [this](const ClientPointer& client) { dispatch(client); },
               [this](uint64_t client_id) { connection_count_ -= connections_.erase(client_id); },
               handshake_failure_log(parts.server.log)} {}

ClientLoop::~ClientLoop() {
  join();
  for (const auto& connection : all()) connection->discard();
}

void ClientLoop::start() {
  events_.post([this] { tick(); });
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "ashlar-loop");
    current_loop = this;
    events_.run();
  });
}

void ClientLoop::join() {
  events_.stop();
  if (thread_.joinable()) thread_.join();
}

std::shared_ptr<Connection> ClientLoop::find(uint64_t client_id) const {
  const auto found = connections_.find(client_id);
  return found == connections_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<Connection>> ClientLoop::all() const {
  std::vector<std::shared_ptr<Connection>> connections;
  connections.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) connections.push_back(connection);
  return connections;
}

void ClientLoop::adopt(net::Accepted accepted, uint64_t client_id, Port port) {
  auto record = std::make_shared<ClientRecord>();
  record->id = client_id;
  record->address = std::move(accepted.address);
  record->local_address = std::move(accepted.local_address);
  record->descriptor = accepted.descriptor;
  record->is_unix = accepted.is_unix;
  record->active_ns = record->connected_ns = steady_ns();
  record->home = &mailbox_;
  record->kill = [this, client_id] {
    events_.post([this, client_id] {
      if (const auto connection = find(client_id)) connection->abort();
    });
  };
  auto client = std::make_shared<Client>();
  client->id = client_id;
  client->is_authenticated = parts_.server.users->is_open();
  client->route.port = port;
  if (const Router* const router = parts_.server.router)
    client->route.session = router->new_session();
  client->guard = parts_.server.router;
  client->record = std::move(record);
  client->home = &mailbox_;
  client->shard = parts_.server.shard;
  ++connection_count_;
  events_.post([this, client = std::move(client)] {
    const auto connection = std::make_shared<Connection>(context_, client);
    connections_.emplace(client->id, connection);
    parts_.server.clients.add(client->record);
    is_stopping_ ? connection->stop() : connection->advance();
  });
}

void ClientLoop::unsubscribe(uint64_t client_id) {
  if (current_loop != this) return;
  if (const auto connection = find(client_id)) parts_.pubsub.unsubscribe_all(connection->client());
}

void ClientLoop::stop_connections() {
  events_.post([this] {
    is_stopping_ = true;
    for (const auto& connection : all()) connection->stop();
  });
}

void ClientLoop::dispatch(const ClientPointer& client) {
  if (client->destination == Place::kReader) return parts_.readers.submit(client);
  if (client->destination == Place::kScanner) return parts_.scanners.submit(client);
  if (client->destination == Place::kFetching)
    return client->reads.fetch([client] { return_to_loop(*client); });
  if (client->destination == Place::kOptimistic) return parts_.updaters.submit(client);
  if (client->destination == Place::kParked) return parts_.parking.park(client);
  if (client->destination == Place::kConfirming) return parts_.server.router->confirm(client);
  if (client->destination == Place::kGateway || client->destination == Place::kCoordinator)
    return parts_.server.router->serve(client, number_);
  if (writes_.empty()) events_.post([this] { submit_writes(); });
  writes_.push_back(client);
}

void ClientLoop::submit_writes() {
  // With several loops, the writer's thread gathers their clients into one sync.
  const bool is_alone = connections_.size() == 1 && parts_.server.clients.size() == 1;
  submitting_loop = this;
  while (!writes_.empty()) {
    const std::shared_ptr<Shard> shard = writes_.front()->shard;
    std::vector<ClientPointer> rest;
    std::erase_if(writes_, [&](const ClientPointer& client) {
      if (client->shard != shard) rest.push_back(client);
      return client->shard != shard;
    });
    shard->writer->submit(&writes_, is_alone);
    if (!rest.empty()) writes_.swap(rest);
  }
  submitting_loop = nullptr;
  read_mail();  // this thread may have run the batch
}

void ClientLoop::read_mail() {
  mailbox_.take(&notices_);
  // All notices first, so that one system call sends a subscriber many messages.
  for (Notice& notice : notices_) {
    if (const auto connection = find(notice.client_id)) connection->receive(notice);
  }
  for (const Notice& notice : notices_) {
    if (const auto connection = find(notice.client_id)) connection->advance();
  }
  notices_.clear();
}

void ClientLoop::tick() {
  const uint64_t now_ns = steady_ns();
  for (const auto& connection : all()) connection->tick(now_ns);
  if (number_ == 0) sample_rates(parts_.server);
  events_.post_after(kTickInterval, [this] { tick(); });
}

}  // namespace ashlar::redis
