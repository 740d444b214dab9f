#include "connect/listener_watch.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <cerrno>
#include <map>
#include <system_error>
#include <thread>
#include <utility>

#include "env/process_wide.h"
#include "env/thread_scheduling.h"
#include "net/private_descriptor.h"

namespace ashlar::sharing {

// Its calls throw std::system_error.
class ListenerWatch::Poller {
 public:
  Poller() {
    watch(stop_event_.get());
    thread_ = start_shared_thread([this] { run(); });
  }
  ~Poller() {
    ::eventfd_write(stop_event_.get(), 1);
    thread_.join();
  }

  void add(int socket, std::function<void()> callback) {
    const Locked lock(mutex_);
    callbacks_[socket] = std::move(callback);
    watch(socket);
  }
  void remove(int socket) {
    const Locked lock(mutex_);
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, socket, nullptr);
    callbacks_.erase(socket);
  }

 private:
  void watch(int descriptor) {
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.fd = descriptor}};
    if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &event) != 0)
      throw std::system_error(errno, std::generic_category());
  }
  void run() {
    pthread_setname_np(pthread_self(), "ashlar-listen");
    for (epoll_event event{};;) {
      if (::epoll_wait(epoll_.get(), &event, 1, -1) != 1) {
        if (errno == EINTR) continue;
        return;  // the program has closed the descriptor
      }
      const int descriptor = event.data.fd;
      if (descriptor == stop_event_.get()) return;
      const Locked lock(mutex_);
      if (const auto found = callbacks_.find(descriptor); found != callbacks_.end())
        found->second();
    }
  }

  const net::PrivateDescriptor epoll_{[] { return ::epoll_create1(EPOLL_CLOEXEC); }};
  const net::PrivateDescriptor stop_event_{[] { return ::eventfd(0, EFD_CLOEXEC); }};
  Mutex mutex_;
  std::map<int, std::function<void()>> callbacks_ ASHLAR_GUARDED_BY(mutex_);
  std::thread thread_;
};

ListenerWatch::ListenerWatch(std::shared_ptr<Poller> poller, int socket)
    : poller_(std::move(poller)), socket_(socket) {}

Result<std::unique_ptr<ListenerWatch>> ListenerWatch::start(int socket,
                                                            std::function<void()> on_connection) {
  try {
    std::unique_ptr<ListenerWatch> watch(
        new ListenerWatch(process_wide<Poller>(has_low_priority()), socket));
    watch->poller_->add(socket, std::move(on_connection));
    return watch;
  } catch (const std::system_error&) {
    return Status::busy("the process has no thread or file descriptor left");
  }
}

ListenerWatch::~ListenerWatch() {
  poller_->remove(socket_);
}

}  // namespace ashlar::sharing
