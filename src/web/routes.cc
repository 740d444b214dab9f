#include "web/routes.h"

#include <new>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/json_object.h"
#include "document/json_text.h"
#include "document/utf8.h"
#include "web/assets.h"
#include "web/metrics.h"
#include "web/session_field.h"

namespace ashlar::web {
namespace {

constexpr std::size_t kMaximumFilterBodyBytes = std::size_t{16} << 10;
constexpr std::size_t kLargestLoginBytes = std::size_t{8} << 10;
constexpr std::size_t kLargestCommandsBytes = std::size_t{16} << 20;
constexpr std::chrono::seconds kRequestTime{30};
// A client that has closed its half of the connection may still be waiting for the response.
constexpr std::chrono::seconds kHalfClosedTime{2};

// Threads, and requests that are running or waiting.
constexpr std::size_t kMonitoringThreads = 2;
constexpr std::size_t kMonitoringTasks = 32;
constexpr std::size_t kLoginThreads = 8;
constexpr std::size_t kLoginTasks = 16;
constexpr std::size_t kCommandThreads = 8;
constexpr std::size_t kCommandTasks = 64;
// A guess may be slowed, and holds a thread meanwhile.
constexpr std::size_t kLoginsPerHost = 4;

Admission answered(HttpResponse response) {
  return {.response = std::move(response)};
}

Admission refused(HttpStatus status, std::string_view message) {
  return answered(HttpResponse::error(status, message));
}

bool is_get(const HttpRequest& head) {
  return head.method == "GET" || head.method == "HEAD";
}

Admission refused_method(std::string_view allowed) {
  HttpResponse response = HttpResponse::error(HttpStatus::kMethodNotAllowed,
                                              "this path allows only " + std::string(allowed));
  response.allowed_methods = allowed;
  return answered(std::move(response));
}

Admission refused_path() {
  return refused(HttpStatus::kNotFound,
                 "no such path; the console is at /, and there are /metrics, /healthz and /readyz");
}

bool is_json(const HttpRequest& head) {
  const std::string type = to_lower(head.field("content-type").value_or(""));
  return type.substr(0, type.find_first_of("; \t")) == "application/json";
}

HttpResponse bad_body_response(const Status& status) {
  return HttpResponse::error(
      status.is(StatusCode::kTooLarge) ? HttpStatus::kContentTooLarge : HttpStatus::kBadRequest,
      status.message());
}

HttpResponse probe_response(const Status& status, const char* success) {
  if (status.ok()) return HttpResponse::text(HttpStatus::kOk, success);
  return HttpResponse::text(HttpStatus::kUnavailable, utf8_or_printable(status.message()) + "\n");
}

HttpResponse not_serving_response(const ServerPhase::Lease& lease) {
  HttpResponse response = HttpResponse::error(HttpStatus::kUnavailable, lease.reason());
  response.asks_for_retry = true;
  return response;
}

HttpResponse check_filter(const Exchange& exchange, UserLink& /*link*/) {
  Result<std::string> text = filter_problem_json(exchange.request.body);
  return text.ok() ? HttpResponse::json(std::move(*text)) : bad_body_response(text.status());
}

// For an error of UserLink.
HttpResponse failed_link_response(const Status& status, std::string_view consequence = {}) {
  HttpStatus code = HttpStatus::kUnavailable;
  std::string message(status.message());
  if (status.is(StatusCode::kTooLarge)) code = HttpStatus::kContentTooLarge;
  if (status.is(StatusCode::kInvalidArgument)) code = HttpStatus::kForbidden;
  if (status.is(StatusCode::kAborted)) {
    code = HttpStatus::kGatewayTimeout;
    message = "no reply within " + std::to_string(kRequestTime.count()) +
              " s, or the client left, or the server is stopping";
  }
  return HttpResponse::error(code, message.append(consequence));
}

HttpResponse failed_run_response(const Status& status) {
  return failed_link_response(status, "; the commands may have run");
}

// Nullopt if the server has accepted the user. `wrong_user` is the message for login_required().
std::optional<HttpResponse> login_refusal(const HttpRequest& request,
                                          const Result<client::Reply>& reply,
                                          std::string_view wrong_user) {
  if (!reply.ok()) return failed_link_response(reply.status());
  if (!client::is_error(*reply)) return std::nullopt;
  const client::ErrorKind kind = client::error_kind(*reply);
  if (kind == client::ErrorKind::kWrongPassword || kind == client::ErrorKind::kNoAuth)
    return login_required(request, wrong_user);
  return HttpResponse::error(HttpStatus::kUnavailable, reply->text);
}

// `work` takes the exchange and the time of its arrival, and returns the response.
template <typename Work>
void submit_to(TaskPool& pool, const std::shared_ptr<Exchange>& exchange, Work work) {
  if (pool.tasks >= pool.most_tasks) return exchange->respond(busy_response());
  ++pool.tasks;
  pool.threads.submit([&pool, exchange, work = std::move(work), begun = Clock::now()] {
    try {
      exchange->respond(work(*exchange, begun));
    } catch (const std::bad_alloc&) {
      exchange->respond(HttpResponse::error(HttpStatus::kUnavailable, "out of memory"));
    }
    --pool.tasks;
  });
}

TaskPool new_pool(TimerThread* timers, std::size_t threads, std::size_t most_tasks) {
  return {.most_tasks = most_tasks, .threads = {timers, {"ashlar-admin", threads, threads}}};
}

template <typename Work>
Admission on_pool(TaskPool& pool, std::size_t most_body_bytes, Work work) {
  return {.most_body_bytes = most_body_bytes,
          .handle = [&pool, work = std::move(work)](const std::shared_ptr<Exchange>& exchange) {
            submit_to(pool, exchange, work);
          }};
}

}  // namespace

Routes::Routes(redis::Server& server)
    : server_(server),
      guard_(server.state().settings.admin.hosts, server.state().tls != nullptr),
      monitoring_pool_(new_pool(&timers_, kMonitoringThreads, kMonitoringTasks)),
      login_pool_(new_pool(&timers_, kLoginThreads, kLoginTasks)),
      command_pool_(new_pool(&timers_, kCommandThreads, kCommandTasks)) {}

Routes::~Routes() {
  phase_.begin_stopping();
}

Admission Routes::admit(const HttpRequest& head) {
  if (auto admission = admit_monitoring(head)) return std::move(*admission);
  const bool is_api = head.path.starts_with("/api/");
  if (auto refusal = guard_.check(head, !is_api)) return answered(std::move(*refusal));
  if (is_api) return admit_api(head);
  const std::optional<Asset> asset = find_asset(head.path);
  if (!asset) return refused_path();
  if (!is_get(head)) return refused_method("GET, HEAD");
  return answered({HttpStatus::kOk, asset->content_type, std::string(asset->content)});
}

// These hold no key and no secret, and monitoring systems reach them under any name.
std::optional<Admission> Routes::admit_monitoring(const HttpRequest& head) {
  if (head.path != "/healthz" && head.path != "/readyz" && head.path != "/metrics")
    return std::nullopt;
  if (!is_get(head)) return refused_method("GET, HEAD");
  if (head.path == "/healthz") return answered(liveness());
  const auto work = [this](const Exchange& exchange, Clock::time_point) {
    return exchange.request.path == "/metrics" ? metrics() : readiness();
  };
  Admission admission = on_pool(monitoring_pool_, 0, work);
  admission.has_priority = true;
  return admission;
}

HttpResponse Routes::liveness() {
  const ServerPhase::Lease lease(phase_);
  return probe_response(lease ? check_liveness(server_.state()) : Status(), "ok\n");
}

HttpResponse Routes::readiness() {
  const ServerPhase::Lease lease(phase_);
  return probe_response(
      lease ? check_readiness(server_.state()) : Status::busy(std::string(lease.reason())),
      "ready\n");
}

HttpResponse Routes::metrics() {
  const ServerPhase::Lease lease(phase_);
  return {HttpStatus::kOk, "text/plain; version=0.0.4; charset=utf-8",
          lease ? metrics_text(server_.state()) : metrics_text_without_server()};
}

Admission Routes::admit_api(const HttpRequest& head) {
  const std::string_view name = std::string_view(head.path).substr(std::size("/api/") - 1);
  if (name == "login" || name == "logout" || name == "commands" || name == "filter") {
    if (head.method != "POST") return refused_method("POST");
    // A browser sends this type to another origin only after a preflight, which fails here.
    if (!is_json(head))
      return refused(HttpStatus::kUnsupportedMediaType, "Content-Type must be application/json");
  } else if (name != "session" && name != "metrics") {
    return refused_path();
  } else if (!is_get(head)) {
    return refused_method("GET, HEAD");
  }
  if (name == "login") return admit_login();
  const std::optional<std::string_view> token = session_token(head);
  if (name == "logout") {
    sessions_.close(token.value_or(""));
    return {.most_body_bytes = kLargestLoginBytes,
            .handle = [](const auto& exchange) { exchange->respond(HttpResponse::json("{}\n")); }};
  }
  std::optional<Credentials> credentials = token ? sessions_.find(*token) : std::nullopt;
  if (token && !credentials)
    return answered(login_required(head, "the session has ended; log in again"));
  if (name == "commands") {
    return as_user(std::move(credentials), kLargestCommandsBytes,
                   std::bind_front(&Routes::run_commands, this));
  }
  if (name == "filter")
    return as_user(std::move(credentials), kMaximumFilterBodyBytes, check_filter);
  if (name == "metrics")
    return as_user(std::move(credentials), 0, [this](auto&, auto&) { return metrics(); });
  JsonObject session;
  session.add("user", utf8_or_printable(credentials ? credentials->user : "default"));
  session.add("needs_password", credentials.has_value());
  return as_user(std::move(credentials), 0, [text = session.finish() + "\n"](auto&, auto&) {
    return HttpResponse::json(text);
  });
}

UserLink Routes::link_for(const Exchange& exchange, std::string address, Clock::time_point begun,
                          std::optional<Credentials> credentials) {
  return {server_, std::move(address), std::move(credentials), [this, &exchange, begun] {
            return phase_.is_stopping() ||
                   Clock::now() - begun >
                       (exchange.has_client_left ? kHalfClosedTime : kRequestTime);
          }};
}

Admission Routes::as_user(std::optional<Credentials> credentials, std::size_t most_body_bytes,
                          UserHandler handler) {
  auto work = [this, credentials = std::move(credentials), handler = std::move(handler)](
                  const Exchange& exchange, Clock::time_point begun) {
    const ServerPhase::Lease lease(phase_);
    if (!lease) return not_serving_response(lease);
    // A session's password is no guess, so it must not wait for the guesses from its address.
    const std::string address = (credentials ? "session:" : "") + exchange.address;
    UserLink link = link_for(exchange, address, begun, credentials);
    std::optional<HttpResponse> refusal =
        login_refusal(exchange.request, link.log_in(),
                      credentials ? "the user or its password has changed; log in again"
                                  : "this server needs a password; log in first");
    if (!refusal) return handler(exchange, link);
    if (refusal->asks_for_login) sessions_.close(session_token(exchange.request).value_or(""));
    return std::move(*refusal);
  };
  return on_pool(command_pool_, most_body_bytes, std::move(work));
}

Admission Routes::admit_login() {
  const auto handle = [this](const std::shared_ptr<Exchange>& exchange) {
    std::erase_if(logins_, [](const auto& each) { return each.second.expired(); });
    const std::string host = exchange->address.substr(0, exchange->address.rfind(':'));
    if (logins_.count(host) >= kLoginsPerHost) {
      return exchange->respond(HttpResponse::error(
          HttpStatus::kTooManyRequests, "too many logins from this address; try again shortly"));
    }
    logins_.emplace(host, exchange);
    submit_to(login_pool_, exchange, std::bind_front(&Routes::log_in, this));
  };
  return {.most_body_bytes = kLargestLoginBytes, .handle = handle};
}

HttpResponse Routes::log_in(const Exchange& exchange, Clock::time_point begun) {
  const ServerPhase::Lease lease(phase_);
  if (!lease) return not_serving_response(lease);
  const Result<Credentials> credentials = parse_login(exchange.request.body);
  if (!credentials.ok()) return bad_body_response(credentials.status());
  if (auto refusal = login_refusal(
          exchange.request, link_for(exchange, exchange.address, begun, *credentials).log_in(),
          "wrong user or password")) {
    return std::move(*refusal);
  }
  const Result<std::string> token = sessions_.open(*credentials);
  if (!token.ok()) return failed_link_response(token.status());
  return HttpResponse::json(R"({"token":")" + *token + "\"}\n");
}

HttpResponse Routes::run_commands(const Exchange& exchange, UserLink& link) const {
  const Result<std::vector<CommandLine>> commands = parse_commands(exchange.request.body);
  if (!commands.ok()) return bad_body_response(commands.status());
  for (const CommandLine& command : *commands) {
    const Status status = check_usable_over_http(*server_.state().commands, command);
    if (!status.ok()) return bad_body_response(status);
  }
  const Result<std::vector<client::Reply>> replies = link.run(*commands);
  if (!replies.ok()) return failed_run_response(replies.status());
  Result<std::string> text = replies_json(*replies);
  return text.ok() ? HttpResponse::json(std::move(*text)) : failed_run_response(text.status());
}

}  // namespace ashlar::web
