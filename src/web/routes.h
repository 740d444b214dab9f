// What the admin port answers on each path.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "env/worker_pool.h"
#include "server/server.h"
#include "web/http_connection.h"
#include "web/origin_guard.h"
#include "web/server_phase.h"
#include "web/sessions.h"
#include "web/user_link.h"

namespace ashlar::web {

struct TaskPool {
  const std::size_t most_tasks;  // queued or running; further requests are refused
  std::atomic<std::size_t> tasks{0};
  WorkerPool threads;
};

// Monitoring, logins and commands each have threads of their own, so that none starves another.
//
// Threads: admit() is for the HTTP server's. Destroy it once that has stopped; this cancels the
//          running requests.
class Routes {
 public:
  explicit Routes(redis::Server& server);
  ~Routes();

  Admission admit(const HttpRequest& head);
  ServerPhase& phase() { return phase_; }

 private:
  using UserHandler = std::function<HttpResponse(const Exchange& exchange, UserLink& link)>;

  std::optional<Admission> admit_monitoring(const HttpRequest& head);
  Admission admit_api(const HttpRequest& head);
  Admission admit_login();
  // Runs the handler if the server accepts the session's user, or `default` without a session.
  Admission as_user(std::optional<Credentials> credentials, std::size_t most_body_bytes,
                    UserHandler handler);

  UserLink link_for(const Exchange& exchange, std::string address, Clock::time_point begun,
                    std::optional<Credentials> credentials);
  HttpResponse log_in(const Exchange& exchange, Clock::time_point begun);
  HttpResponse run_commands(const Exchange& exchange, UserLink& link) const;
  HttpResponse liveness();
  HttpResponse readiness();
  HttpResponse metrics();

  redis::Server& server_;
  const OriginGuard guard_;
  Sessions sessions_;
  ServerPhase phase_;
  std::multimap<std::string, std::weak_ptr<Exchange>> logins_;  // in progress, by client's host
  TimerThread timers_;
  // Last, because their tasks use the fields above.
  TaskPool monitoring_pool_;
  TaskPool login_pool_;
  TaskPool command_pool_;
};

}  // namespace ashlar::web
