#include "base/background_thread.h"

#include <pthread.h>

#include <csignal>
#include <utility>

#include "base/check.h"
#include "base/thread_end.h"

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

#ifndef __GLIBC__
// musl gives a thread 128 KiB of stack, which is too little for the most deeply nested documents
// and filters. std::thread takes no size, and the program's threads parse them too, so this raises
// the default of the process.
[[gnu::constructor]] void raise_default_stack_size() {
  constexpr std::size_t kMinimumStackBytes = std::size_t{1} << 20;
  pthread_attr_t attributes;
  if (pthread_getattr_default_np(&attributes) != 0) return;
  std::size_t bytes = 0;
  if (pthread_attr_getstacksize(&attributes, &bytes) == 0 && bytes < kMinimumStackBytes &&
      pthread_attr_setstacksize(&attributes, kMinimumStackBytes) == 0) {
    pthread_setattr_default_np(&attributes);
  }
  pthread_attr_destroy(&attributes);
}
#endif

}  // namespace

std::thread start_background_thread(std::function<void()> body) {
  // A thread inherits its creator's mask. Setting the mask inside `body` would leave a window.
  const AsynchronousSignalsBlocked blocked;
  return std::thread([body = std::move(body)]() mutable {
    ThreadEnd end;
    std::exchange(body, nullptr)();  // its captures are destroyed first
  });
}

}  // namespace ashlar
