// Accepts connections on a TCP address or a Unix socket.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "net/event_loop.h"

namespace ashlar::net {

class TlsSession;

struct Accepted {
  int descriptor = -1;  // nonblocking; the receiver closes it
  std::string address;  // "host:port", or "path:0" for a Unix socket
  std::string local_address;
  bool is_unix = false;
  std::shared_ptr<TlsSession> session{};  // if a Stream has made the handshake already
};

// "host:port" of the other end of a TCP connection.
std::string peer_address(int descriptor);

// Sends `bytes` if they fit, and closes the descriptor.
void refuse(const Accepted& connection, std::string_view bytes);

// Threads: its event loop's, once that runs. Destroy it only while the loop does not run.
class Listener {
 public:
  using Receiver = std::function<void(Accepted connection)>;

  // `host` is a numeric address or "localhost". Port 0 takes a free one.
  //   kBusy             the address is in use.
  //   kInvalidArgument  the host or path is not valid.
  //   kIoError          any other failure.
  static Result<std::unique_ptr<Listener>> on_tcp(EventLoop& loop, const std::string& host,
                                                  uint16_t port);
  // Replaces a socket file that no process listens on. Only the owner and the group may connect.
  static Result<std::unique_ptr<Listener>> on_unix_socket(EventLoop& loop, const std::string& path);
  // Duplicates a nonblocking Unix socket that listens at `path`.
  static Result<std::unique_ptr<Listener>> on_copy_of(EventLoop& loop, int descriptor,
                                                      std::string path);
  ~Listener();

  uint16_t port() const;
  // While descriptors have run out, connections wait in the kernel's backlog.
  void start(Receiver receiver);
  // Also removes the socket file.
  void close();

 private:
  struct Acceptor;

  explicit Listener(EventLoop& loop);
  void wait();
  void accept_all();

  EventLoop& loop_;
  const std::unique_ptr<Acceptor> acceptor_;
  std::string path_;  // of a Unix socket
  Receiver receiver_;
};

}  // namespace ashlar::net
