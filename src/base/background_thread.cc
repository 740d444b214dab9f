#include "base/background_thread.h"

#include <pthread.h>

#include <csignal>
#include <utility>

#include "base/check.h"

namespace ashlar {
namespace {

// Blocks the calling thread's asynchronous signals for its lifetime.
class AsynchronousSignalsBlocked {
 public:
  AsynchronousSignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) {
      sigdelset(&blocked, fault);
    }
    ASHLAR_CHECK(pthread_sigmask(SIG_BLOCK, &blocked, &previous_) == 0);
  }
  ~AsynchronousSignalsBlocked() { pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }
  AsynchronousSignalsBlocked(const AsynchronousSignalsBlocked&) = delete;
  AsynchronousSignalsBlocked& operator=(const AsynchronousSignalsBlocked&) = delete;

 private:
  sigset_t previous_{};
};

}  // namespace

std::thread start_background_thread(std::function<void()> body) {
  // A thread inherits its creator's mask. Setting the mask inside `body` would leave a window.
  const AsynchronousSignalsBlocked blocked;
  return std::thread(std::move(body));
}

}  // namespace ashlar
