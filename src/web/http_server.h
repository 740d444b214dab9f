// An HTTP/1.1 server on one event loop, with bounded connections and memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "web/http_connection.h"

namespace ashlar::web {

// [WEB-2] No connection waits for another. When connections or memory run out, the one that has
//         been longest in its phase goes.
//
// Threads: it has one of its own, which calls the router. The methods are for the owner's.
class HttpServer final : private HttpConnection::Owner {
 public:
  using Router = std::function<Admission(const HttpRequest& head)>;

  // `tls` is null for plain HTTP.
  HttpServer(const net::TlsContext* tls, Router router);
  // No exchange may respond afterwards.
  ~HttpServer() override;

  // Before start(). Errors as of Listener::on_tcp().
  Status listen(const std::string& host, uint16_t port);
  void start();
  // Closes the listeners and the connections.
  void stop();

 private:
  using Connection = std::shared_ptr<HttpConnection>;

  Admission admit(const HttpRequest& head) override { return router_(head); }
  bool may_start_work(bool has_priority) const override;
  void on_growth(HttpConnection& connection) override;
  void on_closed(HttpConnection& connection) override;

  void accept(const net::Accepted& accepted);
  // Of those that are not working and hold at least so much; null if there is none.
  Connection oldest(std::size_t least_bytes) const;
  void check_deadlines();

  const net::TlsContext* const tls_;
  const Router router_;
  const std::size_t most_connections_;
  net::EventLoop loop_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::vector<Connection> connections_;
  bool has_timer_ = false;
  std::thread thread_;
};

}  // namespace ashlar::web
