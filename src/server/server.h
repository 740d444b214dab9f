// A database served over the Redis protocol.
#pragma once

#include <functional>
#include <memory>

#include "ashlar/result.h"
#include "server/clustering.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

using Tuner = std::function<void(Tunables&)>;
// Is called before the database is open, and in both modes; see CommandTable.
using AddCommands = std::function<void(ServerState*)>;

// What the program adds to a server. Each may be empty.
struct Extensions {
  Tuner tune{};  // sets the tunables before the first client connects
  AddCommands add_commands{};
  std::unique_ptr<Clustering> cluster{};  // makes it a node of a cluster
};

// Threads: one calls wait() and stop(). Before stop(), any may make the other calls.
class Server {
 public:
  // Reads the certificates and the users file as start() does. Fails with kInvalidArgument.
  static Status check(const Settings& settings, AddCommands add_commands);
  // Opens the database and listens. Clients are served when it returns. Fails as check() and
  // Database::open() do, or with kIoError or kBusy if an address cannot be listened on.
  static Result<std::unique_ptr<Server>> start(Settings settings, Log log,
                                               Extensions extensions = {});
  // The two steps of start(). Between them, state() has only the settings, the log and TLS.
  static Result<std::unique_ptr<Server>> create(Settings settings, Log log, Extensions extensions);
  Status open();
  // Stops, if stop() was not called.
  ~Server();

  const ServerState& state() const;

  // Takes the certificates, the users and the password from `settings`, and then calls `tune`.
  // After a failure nothing has changed.
  Status reload(const Settings& settings, const Tuner& tune);
  // Connects a client in this process, which has to log in like any other. `address` is its
  // "host:port" for CLIENT LIST and the log. Returns a nonblocking descriptor without TLS, which
  // the caller closes.
  Result<int> connect_locally(const std::string& address, bool as_gateway = false);

  void request_stop();
  // Returns after request_stop() or SHUTDOWN.
  void wait();
  // Finishes the writes that were taken and sends their replies, closes the connections, and then
  // the database. Returns the result of Database::close().
  Status stop();

 private:
  struct Parts;

  explicit Server(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace ashlar::redis
