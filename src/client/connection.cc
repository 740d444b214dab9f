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
#include "base/wait_limit.h"
#include "client/address_book.h"
#include "resp/reply.h"

namespace ashlar::client {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Timeout kCancelPoll{50};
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

void avoid(const Url& url, const net::Address& ip, const ConnectionOptions& options) {
  if (options.addresses == nullptr) return;
  options.addresses->note_failure(url.address);
  options.addresses->note_failure(ip);
}

Result<std::unique_ptr<net::Stream>> connect_stream(const Url& url, const net::Address& ip,
                                                    const ConnectionOptions& options) {
  if (!url.socket_path.empty()) return connect_socket(url.socket_path);
  if (url.uses_tls && options.tls == nullptr) return Status::invalid_argument("TLS is not set up");
  Status wait;
  const auto gives_up = [&, begin = Clock::now()] {
    wait =
        options.is_cancelled(time_since(begin)) ? Status::aborted("cancelled") : WaitLimit::check();
    return !wait.ok();
  };
  auto stream = net::Stream::connect(url.address, options.connect_timeout, gives_up,
                                     url.uses_tls ? options.tls : nullptr, ip.host.c_str());
  if (stream.ok() || wait.ok()) return stream;
  if (wait.is(StatusCode::kAborted)) return wait;
  avoid(url, ip, options);
  return Status::io_error("cannot connect to " + url.place() + ": " + std::string(wait.message()));
}

// Ok unless the reply means that the connection cannot be used.
Status check_login_reply(const Url& url, std::string_view command, const Reply& reply) {
  const ErrorKind kind = error_kind(reply);
  // Redis before version 6 has no HELLO.
  const bool lacks_hello = command == "HELLO" &&
                           (kind == ErrorKind::kNoPermission || kind == ErrorKind::kUnknownCommand);
  // As in redis-py, an empty password stands for none. HELLO then tells whether one is needed.
  const bool is_optional = command == "AUTH" && url.user.empty() && url.password == "";
  if (!is_error(reply) || lacks_hello || is_optional) return {};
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

Result<std::unique_ptr<Connection>> Connection::open_address(const Url& url, const net::Address& ip,
                                                             const ConnectionOptions& options) {
  ASHLAR_TRY_ASSIGN(auto stream, connect_stream(url, ip, options));
  auto connection = std::make_unique<Connection>(std::move(stream), url.place(), options);
  connection->ip_ = ip;
  Status status = connection->log_in(url);
  if (status.ok() && options.check_server) status = options.check_server(*connection);
  if (status.ok()) {
    connection->opened_at_ = Clock::now();
    if (!connection->is_replica()) options.addresses->expects_primary = true;
    return connection;
  }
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
      if (sent < output.size()) WaitLimit::renew();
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
  // A short timeout must leave room for the probes.
  const Timeout poll = std::clamp(WaitLimit::left() / 4, Timeout(1), kCancelPoll);
  for (Clock::time_point probed = since; !stream_->has_input(poll);) {
    ASHLAR_TRY(check_wait(since));
    const bool probes = options_.probes_server && opened_at_ && options_.reply_timeout.count() > 0;
    if (!probes || time_since(probed) < options_.reply_timeout / 3) continue;
    ASHLAR_TRY(watch_server());
    probed = Clock::now();
  }
  auto bytes = stream_->read(options_.reads_exactly ? buffer.first(1) : buffer, timeout_);
  if (bytes.ok()) WaitLimit::renew();
  return bytes;
}

// Any reply will do, also the refusal of a client that has not logged in.
Status Connection::probe_server(Timeout timeout) const {
  const WaitLimit limit(timeout);
  ConnectionOptions options = options_;
  options.is_cancelled = [this](Timeout waited) {
    return stream_->has_input(Timeout(0)) || options_.is_cancelled(waited);
  };
  ASHLAR_TRY_ASSIGN(auto stream, connect_stream(url_, ip_, options));
  return Connection(std::move(stream), "a second connection", options).call({"PING"}).status();
}

// Fails if the reply is no longer worth waiting for.
Status Connection::watch_server() const {
  const bool is_slow = timeout_ == net::Stream::kNoTimeout;
  const bool has_others = has_alternatives_ || is_cluster_;
  if (!is_slow && !has_others) return {};
  const bool leaves = has_others && options_.may_leave();
  Status probed = probe_server(options_.reply_timeout / (leaves || !is_slow ? 6 : 1));
  if (probed.ok() && is_slow) WaitLimit::renew();
  if (probed.ok() || stream_->has_input(Timeout(0))) return {};
  if (probed.is(StatusCode::kAborted)) return probed;
  avoid_address();
  return leaves || is_slow ? probed : Status();
}

Status Connection::check_wait(Clock::time_point since) const {
  const Timeout waited = time_since(since);
  if (options_.is_cancelled(waited)) return Status::aborted("cancelled");
  Status status = WaitLimit::check();
  if (status.ok() && timeout_ != net::Stream::kNoTimeout && waited >= timeout_)
    status = Status::io_error("no answer for " + std::to_string(timeout_.count()) + " ms");
  if (status.is(StatusCode::kIoError)) avoid_address();
  return status;
}

void Connection::avoid_address() const {
  avoid(url_, ip_, options_);
}

bool Connection::is_outdated() const {
  if (Clock::now() >= outdated_at_) return true;
  return options_.addresses != nullptr && options_.addresses->failed_at(ip_) > opened_at_;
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
