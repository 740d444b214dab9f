// A blocking, pipelined connection to one server that speaks the Redis protocol.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "client/url.h"
#include "net/private_descriptor.h"
#include "net/stream.h"
#include "resp/error.h"
#include "resp/reply_parser.h"

namespace ashlar::net {
class TlsContext;
}

namespace ashlar::client {

using redis::ErrorKind;
using Reply = redis::ReplyValue;
using Words = std::vector<std::string>;
using Timeout = net::Stream::Timeout;

inline bool is_error(const Reply& reply) {
  return reply.kind == Reply::Kind::kError;
}
// kNone for a reply that is no error.
ErrorKind error_kind(const Reply& reply);
Reply error_reply(ErrorKind kind, std::string message);

class AddressBook;
class Connection;

struct ConnectionOptions {
  // Needed for rediss://. It must outlive the connection.
  const net::TlsContext* tls = nullptr;
  // For connecting, and again for logging in.
  Timeout connect_timeout{10'000};
  // The longest silence while a reply is due; net::Stream::kNoTimeout for none.
  Timeout reply_timeout{30'000};
  // Polled every 50 ms during a wait, with the time waited so far. True ends it with kAborted.
  std::function<bool(Timeout waited)> is_cancelled = [](Timeout) { return false; };
  // Of the memory of one reply.
  std::size_t most_reply_bytes = std::size_t{3} << 30;
  bool uses_resp3 = false;
  // Takes no byte beyond a reply from the stream, on which another protocol follows. This is slow.
  bool reads_exactly = false;
  // After each third of `reply_timeout`, a second connection checks that the server still answers.
  // That is done while a slow reply is due, or if there are other servers to go to.
  bool probes_server = false;
  // Runs after each login. Its failure is that of Connection::open().
  std::function<Status(Connection& connection)> check_server{};
  // Whether the present request can go to another server if that check fails.
  std::function<bool()> may_leave = [] { return false; };
  // Shared by a client's connections; may be null.
  std::shared_ptr<AddressBook> addresses{};
};

// An error reply is a Reply, not a failure. After a failure the connection is of no more use.
//   kIoError   it broke, timed out, or did not carry the protocol. The message names the server.
//   kTooLarge  a reply exceeds `most_reply_bytes`, or the server has refused a huge request unread.
//   kAborted   cancelled.
// The thread's WaitLimit also ends each wait.
//
// Threads: one at a time.
class Connection {
 public:
  // Connects, logs in and selects the URL's database. Of several addresses it takes the first that
  // answers and is no replica, or else the first replica.
  //   kInvalidArgument  the server wants a password, or refuses the password or the database.
  static Result<std::unique_ptr<Connection>> open(const Url& url, const ConnectionOptions& options);
  // Sends nothing by itself. `name` stands for the server in messages.
  Connection(std::shared_ptr<net::Stream> stream, std::string name, ConnectionOptions options);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // For the next user of a pooled connection.
  void set_options(ConnectionOptions options);

  // Queues a command, which flush() or the next receive() sends.
  void send(std::span<const std::string> words);
  Status flush();
  // The reply to the oldest unanswered command. With `is_slow` there is no timeout.
  Result<Reply> receive(bool is_slow = false);
  Result<Reply> call(const Words& words);
  Result<std::vector<Reply>> pipeline(std::span<const Words> commands);

  // For a connection on which no reply is due: false if it has failed or the server has closed it.
  bool is_usable() const;
  // What the server said during open().
  bool is_cluster() const { return is_cluster_; }
  bool is_replica() const { return is_replica_ && !is_cluster_; }
  // Whether its address has failed since, or open() settled for a replica and it is time to look
  // for a primary again.
  bool is_outdated() const;
  // Makes all of the client's connections to this address outdated.
  void avoid_address() const;
  // The address that open() has chosen.
  const net::Address& address() const { return url_.address; }

 private:
  class Search;

  static Result<std::unique_ptr<Connection>> open_address(const Url& url, const net::Address& ip,
                                                          const ConnectionOptions& options);
  Status probe_server(Timeout timeout) const;
  Status watch_server() const;
  Status log_in(const Url& url);
  Result<std::size_t> read(std::span<char> buffer);
  Status read_ahead();
  // Fails if a wait that began at `since` is cancelled or has timed out.
  Status check_wait(std::chrono::steady_clock::time_point since) const;
  Status fail(const Status& cause);

  const std::shared_ptr<net::Stream> stream_;
  const net::ClosedInChild closed_in_child_{stream_->descriptor()};
  const std::string name_;
  ConnectionOptions options_;
  redis::ReplyParser parser_;
  Timeout timeout_;  // of the present wait
  std::string output_;
  std::string early_input_;  // arrived while output_ was being sent
  std::size_t early_begin_ = 0;
  Status failure_;
  bool is_cluster_ = false;
  bool is_replica_ = false;
  bool is_receiving_ = false;
  bool has_alternatives_ = false;  // open() had other addresses to choose from
  Url url_;
  net::Address ip_;
  // Set after the login.
  std::optional<std::chrono::steady_clock::time_point> opened_at_;
  std::chrono::steady_clock::time_point outdated_at_ = std::chrono::steady_clock::time_point::max();
};

}  // namespace ashlar::client
