#include "client/connection.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/printable.h"
#include "base/status_subcode.h"
#include "base/try.h"
#include "resp/reply.h"

namespace ashlar::client {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Timeout kCancelPoll{50};
// So that an unreachable address leaves time for the others.
constexpr Timeout kFallbackConnectTimeout{3000};
constexpr Timeout kPrimarySearchInterval{250};
constexpr Timeout kFullSocketPoll{1};
constexpr std::size_t kReadAheadBytes = std::size_t{16} << 10;
constexpr std::size_t kMostLoginReplyBytes = std::size_t{1} << 20;

Timeout time_since(Clock::time_point begin) {
  return std::chrono::duration_cast<Timeout>(Clock::now() - begin);
}

Result<std::unique_ptr<net::Stream>> connect_socket(const std::string& path) {
  const auto failed = [&](int error) {
    return Status::io_error("cannot connect to " + path + ": " +
                            std::generic_category().message(error));
  };
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.size() >= sizeof(address.sun_path)) return failed(ENAMETOOLONG);
  path.copy(address.sun_path, path.size());
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return failed(errno);
  auto stream = std::make_unique<net::Stream>(descriptor);
  if (::connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return failed(errno);
  }
  return stream;
}

Result<std::unique_ptr<net::Stream>> connect_stream(const Url& url,
                                                    const ConnectionOptions& options) {
  if (!url.socket_path.empty()) return connect_socket(url.socket_path);
  if (url.uses_tls && options.tls == nullptr) return Status::invalid_argument("TLS is not set up");
  const auto is_cancelled = [&, begin = Clock::now()] {
    return options.is_cancelled(time_since(begin));
  };
  auto stream = net::Stream::connect(url.address, options.connect_timeout, is_cancelled,
                                     url.uses_tls ? options.tls : nullptr);
  if (!stream.ok() && is_cancelled()) return Status::aborted("cancelled");
  return stream;
}

// Ok unless the reply means that the connection cannot be used.
Status check_login_reply(const Url& url, std::string_view command, const Reply& reply) {
  const ErrorKind kind = error_kind(reply);
  // Redis before version 6 has no HELLO.
  const bool lacks_hello = command == "HELLO" &&
                           (kind == ErrorKind::kNoPermission || kind == ErrorKind::kUnknownCommand);
  if (!is_error(reply) || lacks_hello) return {};
  if (kind == ErrorKind::kNoAuth) {
    return {StatusCode::kInvalidArgument, StatusSubcode::kPasswordRequired,
            url.place() + " needs a password"};
  }
  if (kind == ErrorKind::kWrongPassword) {
    return Status::invalid_argument(url.place() + " refuses the login: wrong user or password");
  }
  // An error may quote the arguments of AUTH.
  const std::size_t shown = command == "AUTH" ? reply.text.find_first_of("'`\"") : SIZE_MAX;
  return {command == "HELLO" ? StatusCode::kIoError : StatusCode::kInvalidArgument,
          url.place() + " refuses " + std::string(command == "HELLO" ? "the connection" : command) +
              ": " + printable(reply.text.substr(0, shown))};
}

}  // namespace

ErrorKind error_kind(const Reply& reply) {
  return is_error(reply) ? redis::read_error(reply.text).kind : ErrorKind::kNone;
}

Reply error_reply(ErrorKind kind, std::string message) {
  Reply reply;
  reply.kind = Reply::Kind::kError;
  reply.text = redis::write_error({kind, std::move(message)});
  return reply;
}

Result<std::unique_ptr<Connection>> Connection::open(const Url& url,
                                                     const ConnectionOptions& options) {
  if (url.fallbacks.empty()) return open_address(url, options);
  ConnectionOptions hurried = options;
  hurried.connect_timeout = std::min(options.connect_timeout, kFallbackConnectTimeout);
  std::unique_ptr<Connection> replica;
  std::string failures;
  const Clock::time_point begin = Clock::now();
  Url candidate = url;
  for (std::size_t i = 0; i <= url.fallbacks.size(); ++i) {
    if (i > 0) candidate.address = url.fallbacks[i - 1];
    auto opened = open_address(candidate, hurried);
    if (opened.status().is(StatusCode::kIoError)) {
      failures.append(failures.empty() ? "" : "; ").append(opened.status().message());
    } else if (!opened.ok() || !(*opened)->is_replica()) {
      return opened;
    } else if (replica == nullptr) {
      replica = *std::move(opened);
    }
  }
  if (replica == nullptr) return Status::io_error(std::move(failures));
  // The search takes at most a tenth of the caller's time.
  replica->outdated_at_ = Clock::now() + std::max(kPrimarySearchInterval, 10 * time_since(begin));
  return replica;
}

Result<std::unique_ptr<Connection>> Connection::open_address(const Url& url,
                                                             const ConnectionOptions& options) {
  ASHLAR_TRY_ASSIGN(auto stream, connect_stream(url, options));
  auto connection = std::make_unique<Connection>(std::move(stream), url.place(), options);
  Status status = connection->log_in(url);
  if (status.ok() && options.check_server) status = options.check_server(*connection);
  if (status.ok()) return connection;
  const bool may_need_tls = !url.uses_tls && url.socket_path.empty();
  if (!may_need_tls || !connection->failure_.is(StatusCode::kIoError)) return status;
  return Status::io_error(std::string(status.message()) + "; a port with TLS needs rediss://");
}

Connection::Connection(std::shared_ptr<net::Stream> stream, std::string name,
                       ConnectionOptions options)
    : stream_(std::move(stream)),
      name_(std::move(name)),
      options_(std::move(options)),
      parser_([this](std::span<char> buffer) { return read(buffer); }),
      timeout_(options_.reply_timeout) {}

void Connection::set_options(ConnectionOptions options) {
  options_ = std::move(options);
  timeout_ = options_.reply_timeout;
}

Status Connection::log_in(const Url& url) {
  url_ = url;
  std::vector<Words> commands;
  if (!url.user.empty()) {
    commands.push_back({"AUTH", url.user, url.password.value_or("")});
  } else if (url.password) {
    commands.push_back({"AUTH", *url.password});
  }
  commands.push_back({"HELLO", options_.uses_resp3 ? "3" : "2"});
  if (url.database != 0) commands.push_back({"SELECT", std::to_string(url.database)});
  timeout_ = options_.connect_timeout;
  // One at a time: a server limits what a client may send before it has logged in.
  for (const Words& words : commands) {
    send(words);
    ASHLAR_TRY(flush());
    const Result<Reply> reply = parser_.next(kMostLoginReplyBytes);
    if (!reply.ok()) return fail(reply.status());
    ASHLAR_TRY(check_login_reply(url, words[0], *reply));
    if (const Reply* const mode = reply->find("mode")) is_cluster_ = mode->text == "cluster";
    if (const Reply* const role = reply->find("role")) is_replica_ = role->text != "master";
  }
  timeout_ = options_.reply_timeout;
  return {};
}

void Connection::send(std::span<const std::string> words) {
  redis::Reply writer(&output_, redis::Protocol::kResp2);
  writer.array(words.size());
  for (const std::string& word : words) writer.bulk(word);
}

Status Connection::flush() {
  ASHLAR_TRY(failure_);
  const std::string output = std::exchange(output_, {});
  Clock::time_point since = Clock::now();
  for (std::string_view left = output; !left.empty();) {
    if (const std::size_t sent = stream_->write_some(left); sent > 0) {
      left.remove_prefix(sent);
      since = Clock::now();
      continue;
    }
    // The server may take no more until its replies are read. Reading also reveals a failure.
    const Status status = stream_->has_input(kFullSocketPoll) ? read_ahead() : check_wait(since);
    if (!status.ok()) return fail(status);
  }
  return {};
}

Status Connection::read_ahead() {
  std::array<char, kReadAheadBytes> buffer{};
  const Result<std::size_t> bytes = stream_->read(buffer, options_.connect_timeout);
  if (bytes.ok()) {
    early_input_.append(buffer.data(), *bytes);
    if (early_input_.size() <= options_.most_reply_bytes) return {};
    return Status::io_error("too many replies are unread");
  }
  // A server that refuses a huge request says why, and then closes the connection.
  if (!early_input_.starts_with('-')) return bytes.status();
  const std::string text = early_input_.substr(1, early_input_.find('\r') - 1);
  const bool is_refusal = redis::read_error(text).kind == ErrorKind::kProtocol;
  return is_refusal ? Status::too_large(printable(text)) : bytes.status();
}

Result<std::size_t> Connection::read(std::span<char> buffer) {
  if (!early_input_.empty()) {
    const std::size_t bytes = early_input_.copy(buffer.data(), buffer.size(), early_begin_);
    early_begin_ += bytes;
    if (early_begin_ == early_input_.size()) early_input_.resize(early_begin_ = 0);
    return bytes;
  }
  const Clock::time_point since = Clock::now();
  for (Clock::time_point probed = since; !stream_->has_input(kCancelPoll);) {
    ASHLAR_TRY(check_wait(since));
    const bool probes = options_.probes_server && timeout_ != options_.reply_timeout &&
                        timeout_ == net::Stream::kNoTimeout;
    if (!probes || time_since(probed) < options_.reply_timeout) continue;
    ASHLAR_TRY(probe_server());
    probed = Clock::now();
  }
  return stream_->read(options_.reads_exactly ? buffer.first(1) : buffer, timeout_);
}

// Any reply will do, also the refusal of a client that has not logged in.
Status Connection::probe_server() const {
  ASHLAR_TRY_ASSIGN(auto stream, connect_stream(url_, options_));
  return Connection(std::move(stream), "a second connection", options_).call({"PING"}).status();
}

Status Connection::check_wait(Clock::time_point since) const {
  const Timeout waited = time_since(since);
  if (options_.is_cancelled(waited)) return Status::aborted("cancelled");
  if (timeout_ == net::Stream::kNoTimeout || waited < timeout_) return {};
  return Status::io_error("no answer for " + std::to_string(timeout_.count()) + " ms");
}

Status Connection::fail(const Status& cause) {
  if (cause.is(StatusCode::kAborted)) {
    failure_ = cause;
  } else if (cause.is(StatusCode::kTooLarge)) {
    failure_ = Status::too_large(name_ + ": " + std::string(cause.message()));
  } else {
    failure_ = Status::io_error(name_ + ": " + std::string(cause.message()));
  }
  stream_->shut_down();
  return failure_;
}

Result<Reply> Connection::receive(bool is_slow) {
  ASHLAR_TRY(flush());
  if (is_slow) timeout_ = net::Stream::kNoTimeout;
  // If an exception leaves the reply unread, it must not be taken for the next one.
  if (std::exchange(is_receiving_, true)) return fail(Status::io_error("a reply was left unread"));
  Result<Reply> reply = parser_.next(options_.most_reply_bytes);
  is_receiving_ = false;
  timeout_ = options_.reply_timeout;
  if (!reply.ok()) return fail(reply.status());
  return reply;
}

Result<Reply> Connection::call(const Words& words) {
  send(words);
  return receive();
}

Result<std::vector<Reply>> Connection::pipeline(std::span<const Words> commands) {
  for (const Words& words : commands) send(words);
  std::vector<Reply> replies(commands.size());
  for (Reply& reply : replies) {
    ASHLAR_TRY_ASSIGN(reply, receive());
  }
  return replies;
}

bool Connection::is_usable() const {
  return failure_.ok() && !stream_->has_input(Timeout(0));
}

}  // namespace ashlar::client
