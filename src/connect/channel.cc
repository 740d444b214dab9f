#include "connect/channel.h"

#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "base/coding.h"
#include "base/wait_limit.h"
#include "remote/endpoint.h"

namespace ashlar::sharing {
namespace {

// Longer than the interval of heartbeats.
constexpr std::chrono::milliseconds kWaitSlice{100};
constexpr std::size_t kLengthBytes = sizeof(uint64_t);
constexpr std::size_t kFirstInputBytes = std::size_t{16} << 10;
constexpr std::size_t kKeptBufferBytes = std::size_t{1} << 20;

// Room for the descriptors of one message.
struct alignas(cmsghdr) Control {
  std::array<char, CMSG_SPACE(2 * sizeof(int))> bytes{};
};

ssize_t send_some(int socket, std::string_view bytes, std::span<const int> descriptors) {
  if (descriptors.empty()) return ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  iovec part{const_cast<char*>(bytes.data()), bytes.size()};
  Control control;
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = &control;
  message.msg_controllen = CMSG_SPACE(descriptors.size_bytes());
  cmsghdr& header = *CMSG_FIRSTHDR(&message);
  header.cmsg_level = SOL_SOCKET;
  header.cmsg_type = SCM_RIGHTS;
  header.cmsg_len = CMSG_LEN(descriptors.size_bytes());
  std::memcpy(CMSG_DATA(&header), descriptors.data(), descriptors.size_bytes());
  return ::sendmsg(socket, &message, MSG_NOSIGNAL);
}

Status peer_has_closed() {
  return remote::unreachable("the folder's holder has ended");
}

}  // namespace

Channel::Channel(PrivateDescriptor socket, std::chrono::milliseconds timeout)
    : socket_(std::move(socket)), timeout_(timeout) {
  const std::chrono::microseconds slice =
      timeout.count() == 0 ? kWaitSlice : std::min(timeout, kWaitSlice);
  const timeval limit{0, slice.count()};
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO}) {
    ::setsockopt(descriptor(), SOL_SOCKET, option, &limit, sizeof(limit));
  }
}

// Ok if the system call that set errno should be repeated. The silence counts only if nothing has
// arrived, since this process may have been the stopped one.
Status Channel::check_failure(std::chrono::steady_clock::time_point since) const {
  if (errno == EPIPE || errno == ECONNRESET) return peer_has_closed();
  if (errno != EINTR && errno != EAGAIN)
    return Status::busy(std::generic_category().message(errno));
  const bool was_signalled = errno == EINTR;
  const auto waited = std::chrono::steady_clock::now() - since;
  // A holder that is alive ends a query at its next progress report, which keeps the channel.
  if (waited >= kWaitSlice && CallScope::is_interrupted())
    return Status::aborted("the wait was interrupted");
  if (timeout_.count() == 0 || (waited < timeout_ && WaitLimit::left().count() > 0)) return {};
  char byte = 0;
  if (was_signalled && ::recv(descriptor(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) >= 0) return {};
  return Status::busy("no answer for " + std::to_string(timeout_.count()) +
                      " ms; it may be stopped");
}

std::string* Channel::compose() {
  return &output_.assign(kLengthBytes, '\0');
}

Status Channel::send(std::span<const int> descriptors) {
  store<uint64_t>(output_.data(), output_.size() - kLengthBytes);
  for (std::string_view left = output_; !left.empty();) {
    const auto since = std::chrono::steady_clock::now();
    ssize_t sent = 0;
    while ((sent = send_some(descriptor(), left, descriptors)) < 0) {
      ASHLAR_TRY(check_failure(since));
    }
    descriptors = {};
    left.remove_prefix(static_cast<std::size_t>(sent));
  }
  return {};
}

ssize_t Channel::receive_some() {
  iovec part{input_.data() + end_, input_.size() - end_};
  Control control;
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = &control;
  message.msg_controllen = sizeof(control);
  const ssize_t received = ::recvmsg(descriptor(), &message, MSG_CMSG_CLOEXEC);
  const cmsghdr* const header = received > 0 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return received;
  for (std::size_t at = CMSG_LEN(0); at < header->cmsg_len; at += sizeof(int))
    descriptors_.emplace_back([&] { return load<int>(control.bytes.data() + at); });
  return received;
}

// The buffer grows with the bytes that arrive, so a wrong length takes no memory.
Status Channel::fill(std::size_t bytes) {
  while (end_ - begin_ < bytes) {
    if (begin_ > 0) std::memmove(input_.data(), input_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
    if (end_ == input_.size()) input_.resize(std::max(kFirstInputBytes, std::min(bytes, 4 * end_)));
    const auto since = std::chrono::steady_clock::now();
    ssize_t received = 0;
    while ((received = receive_some()) < 0) {
      ASHLAR_TRY(check_failure(since));
    }
    if (received == 0) return peer_has_closed();
    WaitLimit::renew();
    end_ += static_cast<std::size_t>(received);
  }
  return {};
}

Result<std::string_view> Channel::receive() {
  ASHLAR_TRY(fill(kLengthBytes));
  const auto bytes = load<uint64_t>(input_.data() + begin_);
  begin_ += kLengthBytes;
  ASHLAR_TRY(fill(bytes));
  return std::string_view(input_).substr(std::exchange(begin_, begin_ + bytes), bytes);
}

void Channel::trim() {
  if (output_.capacity() > kKeptBufferBytes) std::string().swap(output_);
  if (input_.size() <= kKeptBufferBytes || begin_ != end_) return;
  std::string().swap(input_);
  begin_ = end_ = 0;
}

void Channel::send_heartbeat() const {
  const uint64_t length = 0;
  ::send(descriptor(), &length, sizeof(length), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void Channel::stop_receiving() const {
  ::shutdown(descriptor(), SHUT_RD);
}

void Channel::shut_down() const {
  ::shutdown(descriptor(), SHUT_RDWR);
}

}  // namespace ashlar::sharing
