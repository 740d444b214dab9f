#include "raft/bridge_library.h"

#include <dlfcn.h>
#include <sys/prctl.h>

#include <filesystem>
#include <string>

#include "base/mutex.h"

namespace ashlar::raft {
namespace {

constexpr char kLibraryName[] = "libashlar_raft.so";
// While a thread is inside a call from Go, Go's monitor thread polls it with sleeps of 20 µs. The
// runtime's threads inherit a timer slack that stretches those sleeps.
constexpr unsigned long kGoTimerSlackNs = 1'000'000;
constexpr unsigned long kUsualTimerSlackNs = 50'000;

void set_timer_slack(unsigned long nanoseconds) {
  ::prctl(PR_SET_TIMERSLACK, nanoseconds, 0UL, 0UL, 0UL);
}

template <typename Function>
bool find_function(void* library, const char* name, Function** function) {
  *function = reinterpret_cast<Function*>(::dlsym(library, name));
  return *function != nullptr;
}

}  // namespace

Result<BridgeLibrary> BridgeLibrary::load() {
  std::error_code ignored;
  const std::filesystem::path folder =
      std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  std::filesystem::path path = folder / kLibraryName;
  if (!std::filesystem::exists(path, ignored)) path = folder / ASHLAR_BRIDGE_FOLDER / kLibraryName;
  set_timer_slack(kGoTimerSlackNs);
  void* const library = ::dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
  set_timer_slack(kUsualTimerSlackNs);
  if (library == nullptr) {
    return Status::unsupported(
        std::string("a cluster needs ") + kLibraryName + " beside the server (" + ::dlerror() +
        "); run `scripts/dependencies cluster`, and configure and build again");
  }
  BridgeLibrary bridge;
  ashlar_raft_version_function* version = nullptr;
  if (find_function(library, "ashlar_raft_version", &version) && version() == ASHLAR_RAFT_VERSION &&
      find_function(library, "ashlar_raft_run", &bridge.run) &&
      find_function(library, "ashlar_raft_open", &bridge.open) &&
      find_function(library, "ashlar_raft_call", &bridge.call) &&
      find_function(library, "ashlar_raft_close", &bridge.close)) {
    return bridge;
  }
  return Status::unsupported(path.string() + " belongs to another version of Ashlar");
}

void BridgeLibrary::run_on_go_thread(std::function<void()> body) const {
  // Go orders the two threads, but ThreadSanitizer sees only this mutex.
  static Mutex handover;
  static constexpr auto kSynchronize = [] { const Locked lock(handover); };
  kSynchronize();
  run(
      [](void* function) {
        set_timer_slack(kUsualTimerSlackNs);
        kSynchronize();
        (*static_cast<std::function<void()>*>(function))();
        kSynchronize();
      },
      &body);
  kSynchronize();
}

}  // namespace ashlar::raft
