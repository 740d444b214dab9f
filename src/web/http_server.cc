#include "web/http_server.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "base/background_thread.h"
#include "base/try.h"

namespace ashlar::web {
namespace {

constexpr std::size_t kMostHttpConnections = 256;
constexpr std::size_t kFewestHttpConnections = 16;
// For the bodies of all requests and responses together.
constexpr std::size_t kHttpMemoryBytes = std::size_t{64} << 20;
// A connection that holds less is never evicted for memory.
constexpr std::size_t kSmallBodyBytes = std::size_t{64} << 10;
constexpr std::chrono::milliseconds kDeadlineCheckPeriod{250};

// A quarter of the descriptors that the server keeps from Redis clients.
std::size_t http_connection_limit() {
  rlimit allowed{};
  if (getrlimit(RLIMIT_NOFILE, &allowed) != 0) return kFewestHttpConnections;
  return std::clamp<std::size_t>(allowed.rlim_cur / 32, kFewestHttpConnections,
                                 kMostHttpConnections);
}

}  // namespace

HttpServer::HttpServer(const net::TlsContext* tls, Router router)
    : tls_(tls), router_(std::move(router)), most_connections_(http_connection_limit()) {}

HttpServer::~HttpServer() {
  stop();
}

Status HttpServer::listen(const std::string& host, uint16_t port) {
  ASHLAR_TRY_ASSIGN(auto listener, net::Listener::on_tcp(loop_, host, port));
  listeners_.push_back(std::move(listener));
  return {};
}

void HttpServer::start() {
  for (const auto& listener : listeners_)
    listener->start([this](const net::Accepted& accepted) { accept(accepted); });
  thread_ = start_background_thread([this] { loop_.run(); });
}

void HttpServer::stop() {
  loop_.stop();
  if (thread_.joinable()) thread_.join();
  listeners_.clear();
  for (const Connection& connection : std::exchange(connections_, {})) connection->close();
}

void HttpServer::accept(const net::Accepted& accepted) {
  if (connections_.size() >= most_connections_) {
    const Connection victim = oldest(0);
    victim->evict("the admin port has too many connections, and this one was the slowest");
    victim->close();
  }
  const auto connection = std::make_shared<HttpConnection>(
      loop_, accepted, tls_, static_cast<HttpConnection::Owner&>(*this));
  connections_.push_back(connection);
  if (!std::exchange(has_timer_, true))
    loop_.post_after(kDeadlineCheckPeriod, [this] { check_deadlines(); });
  connection->on_readable();
}

// So there is always a connection to evict.
bool HttpServer::may_start_work(bool has_priority) const {
  const auto working = std::ranges::count_if(connections_, &HttpConnection::is_working);
  return static_cast<std::size_t>(working) < most_connections_ / 4 * (has_priority ? 3 : 2);
}

HttpServer::Connection HttpServer::oldest(std::size_t least_bytes) const {
  Connection found;
  for (const Connection& each : connections_) {
    if (each->is_working() || each->memory_bytes() < least_bytes) continue;
    if (found == nullptr || each->phase_begun() < found->phase_begun()) found = each;
  }
  return found;
}

void HttpServer::on_growth(HttpConnection& connection) {
  while (connection.memory_bytes() >= kSmallBodyBytes) {
    std::size_t total = 0;
    for (const Connection& each : connections_) total += each->memory_bytes();
    const Connection victim = oldest(kSmallBodyBytes);
    if (total <= kHttpMemoryBytes || victim == nullptr) return;
    // A new response gets its chance, because its commands have run.
    if (victim.get() == &connection && !connection.is_receiving()) return;
    victim->evict("the admin port is receiving too many large requests; try again");
  }
}

void HttpServer::on_closed(HttpConnection& connection) {
  std::erase_if(connections_, [&](const Connection& each) { return each.get() == &connection; });
}

void HttpServer::check_deadlines() {
  const Clock::time_point now = Clock::now();
  for (const Connection& each : std::vector(connections_)) each->check_deadline(now);
  has_timer_ = !connections_.empty();
  if (has_timer_) loop_.post_after(kDeadlineCheckPeriod, [this] { check_deadlines(); });
}

}  // namespace ashlar::web
