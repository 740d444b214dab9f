// An event loop. Its users do not see asio, whose headers are slow to compile.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

namespace asio {
class io_context;
}

namespace ashlar::net {

// Ownership: its sockets and listeners must be closed before it is destroyed.
// Threads:   one calls run(), and all callbacks run there. post() and stop() are for any thread.
class EventLoop {
 public:
  EventLoop();
  ~EventLoop();

  // Returns after stop().
  void run();
  void stop();
  // Runs the task after the callbacks that are ready now.
  void post(std::function<void()> task);
  void post_after(std::chrono::milliseconds delay, std::function<void()> task);

  // For this layer.
  asio::io_context& context() { return *context_; }

 private:
  const std::unique_ptr<asio::io_context> context_;
};

}  // namespace ashlar::net
