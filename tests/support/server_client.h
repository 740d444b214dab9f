// A blocking RESP2 client for tests that run a server in their own process.
#pragma once

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar {

struct ServerReply {
  char type = 0;  // one of + - : $ *, or 0 if the connection has ended
  bool is_null = false;
  std::string text;
  std::vector<ServerReply> elements;

  bool is_error() const { return type == '-' || type == 0; }
  // A null counts as 0.
  uint64_t number() const { return is_null ? 0 : std::stoull(text); }
};

// Connects to a port on loopback.
//
// Threads: one at a time.
class ServerClient {
 public:
  using Words = std::vector<std::string>;

  explicit ServerClient(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int on = 1;
    const timeval patience{.tv_sec = 120, .tv_usec = 0};
    setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    // After a failure every reply has the type 0.
    if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
      shutdown(socket_, SHUT_RDWR);
    }
  }
  ~ServerClient() { close(socket_); }
  ServerClient(const ServerClient&) = delete;
  ServerClient& operator=(const ServerClient&) = delete;

  ServerReply call(const Words& command) { return pipeline({command}); }

  // Returns the last reply.
  ServerReply pipeline(const std::vector<Words>& commands) {
    send(commands);
    for (std::size_t i = 1; i < commands.size(); ++i) read();
    return read();
  }

  void send(const std::vector<Words>& commands) const {
    std::string bytes;
    for (const Words& command : commands) {
      bytes.append("*").append(std::to_string(command.size())).append("\r\n");
      for (const std::string& word : command) {
        bytes.append("$").append(std::to_string(word.size())).append("\r\n");
        bytes.append(word).append("\r\n");
      }
    }
    (void)::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }

  ServerReply read() {
    while (input_.find("\r\n") == std::string::npos) {
      if (!receive()) return {};
    }
    ServerReply reply;
    reply.type = input_[0];
    reply.text = take(input_.find("\r\n")).substr(1);
    if (reply.type != '$' && reply.type != '*') return reply;
    reply.is_null = reply.text == "-1";
    const std::size_t count = reply.number();
    reply.text.clear();
    if (reply.type == '*') {
      for (std::size_t i = 0; i < count; ++i) reply.elements.push_back(read());
    } else if (!reply.is_null) {
      while (input_.size() < count + 2) {
        if (!receive()) return {};
      }
      reply.text = take(count);
    }
    return reply;
  }

 private:
  bool receive() {
    char buffer[4096];
    const ssize_t bytes = recv(socket_, buffer, sizeof(buffer), 0);
    if (bytes > 0) input_.append(buffer, static_cast<std::size_t>(bytes));
    return bytes > 0;
  }

  // Also removes the line break that follows.
  std::string take(std::size_t bytes) {
    std::string text = input_.substr(0, bytes);
    input_.erase(0, bytes + 2);
    return text;
  }

  const int socket_;
  std::string input_;
};

}  // namespace ashlar
