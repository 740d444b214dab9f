#include "web/admin_port.h"

#include "base/try.h"
#include "web/http_server.h"
#include "web/routes.h"

namespace ashlar::web {

AdminPort::AdminPort(redis::Server& server)
    : http_(std::make_unique<HttpServer>(
          server.state().tls.get(),
          [this](const HttpRequest& head) { return routes_->admit(head); })),
      routes_(std::make_unique<Routes>(server)) {}

AdminPort::~AdminPort() {
  http_->stop();
}

void AdminPort::begin_serving() {
  routes_->phase().begin_serving();
}

void AdminPort::begin_stopping() {
  routes_->phase().begin_stopping();
}

Result<std::unique_ptr<AdminPort>> AdminPort::start(redis::Server& server) {
  std::unique_ptr<AdminPort> port(new AdminPort(server));
  const redis::AdminSettings& settings = server.state().settings.admin;
  for (const std::string& host : settings.bind)
    ASHLAR_TRY(port->http_->listen(host, settings.port));
  port->http_->start();
  return port;
}

}  // namespace ashlar::web
