// Messages on a blocking Unix socket. Each follows its length in eight bytes.
#pragma once

#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "net/private_descriptor.h"

namespace ashlar::sharing {

using net::PrivateDescriptor;

// Errors:  remote::unreachable() once the peer has closed the connection. kBusy if the peer was
//          silent for the timeout, or after another failure that leaves the peer's state unknown.
//          The channel is of no use after either.
// Threads: one at a time, except where noted.
class Channel {
 public:
  // The holder's end, which waits without a limit.
  explicit Channel(PrivateDescriptor socket) : socket_(std::move(socket)), timeout_(0) {}
  // A guest's end, which also obeys the thread's WaitLimit. A timeout of zero means none.
  Channel(PrivateDescriptor socket, std::chrono::milliseconds timeout);

  int descriptor() const { return socket_.get(); }

  // Returns the buffer to which the caller appends a message for send().
  std::string* compose();
  // After a failure, the peer has not received the whole message.
  Status send(std::span<const int> descriptors = {});
  // The message is valid until the next receive() or trim().
  Result<std::string_view> receive();
  // Those that came with the messages since the last call; two at most with each.
  std::vector<PrivateDescriptor> take_descriptors() { return std::exchange(descriptors_, {}); }
  // Frees the memory of a large message.
  void trim();

  // Another thread may call these, but must not send a heartbeat during send().
  void send_heartbeat() const;  // an empty message, if the socket has room
  void stop_receiving() const;
  void shut_down() const;

 private:
  Status fill(std::size_t bytes);
  ssize_t receive_some();
  Status check_failure(std::chrono::steady_clock::time_point since) const;

  const PrivateDescriptor socket_;
  const std::chrono::milliseconds timeout_;
  std::vector<PrivateDescriptor> descriptors_;
  std::string output_;
  std::string input_;
  std::size_t begin_ = 0;  // of the unread input
  std::size_t end_ = 0;
};

}  // namespace ashlar::sharing
