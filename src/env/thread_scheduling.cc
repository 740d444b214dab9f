#include "env/thread_scheduling.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <utility>

#include "base/background_thread.h"

namespace ashlar {

// The main thread's id is that of the process. musl's wrappers for policies always fail.
std::thread start_shared_thread(std::function<void()> body) {
  const pid_t main_thread = getpid();
  if (gettid() == main_thread) return start_background_thread(std::move(body));
  cpu_set_t affinity{};
  const bool has_affinity = sched_getaffinity(main_thread, sizeof(affinity), &affinity) == 0;
  const long policy = syscall(SYS_sched_getscheduler, main_thread);
  sched_param parameters{};
  const bool has_policy = policy >= 0 && (policy & SCHED_RESET_ON_FORK) == 0 &&
                          syscall(SYS_sched_getparam, main_thread, &parameters) == 0;
  const int niceness = getpriority(PRIO_PROCESS, static_cast<id_t>(main_thread));
  return start_background_thread([=, body = std::move(body)] {
    if (has_affinity) sched_setaffinity(0, sizeof(affinity), &affinity);
    if (has_policy) {
      setpriority(PRIO_PROCESS, 0, niceness);
      syscall(SYS_sched_setscheduler, 0, policy, &parameters);
    }
    body();
  });
}

bool has_low_priority() {
  const auto is_idle = [](pid_t id) { return syscall(SYS_sched_getscheduler, id) == SCHED_IDLE; };
  return getpriority(PRIO_PROCESS, 0) > getpriority(PRIO_PROCESS, static_cast<id_t>(getpid())) ||
         (is_idle(0) && !is_idle(getpid()));
}

}  // namespace ashlar
