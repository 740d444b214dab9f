#include "env/posix/descriptor_place.h"

#include <pthread.h>
#include <sys/resource.h>

#include <mutex>

namespace ashlar {
namespace {

// So that those who come next need not ask.
constexpr int kFreedAtOnce = 16;

}  // namespace

// The places that are taken, the oldest first.
class DescriptorPlace::All {
 public:
  static All& instance() {
    static All* const all = new All;
    return *all;
  }

  std::mutex mutex;
  std::list<DescriptorPlace*> taken;

 private:
  // A child process must not find the mutex held by a thread that it does not have.
  All() {
    pthread_atfork([] { instance().mutex.lock(); }, [] { instance().mutex.unlock(); },
                   [] { instance().mutex.unlock(); });
  }
};

bool DescriptorPlace::take(int descriptor) {
  rlimit allowed{};
  if (getrlimit(RLIMIT_NOFILE, &allowed) != 0) return false;
  // The system gives out the lowest number that is free, so that all below are in use.
  const bool few_are_left = static_cast<rlim_t>(descriptor) >= allowed.rlim_cur / 8 * 7;
  All& all = All::instance();
  const std::lock_guard lock(all.mutex);
  if (few_are_left || all.taken.size() >= allowed.rlim_cur / 2) return false;
  position_ = all.taken.insert(all.taken.end(), this);
  is_taken_ = true;
  return true;
}

void DescriptorPlace::leave() {
  All& all = All::instance();
  const std::lock_guard lock(all.mutex);
  if (is_taken_) all.taken.erase(position_);
  is_taken_ = false;
}

bool DescriptorPlace::free_some() {
  All& all = All::instance();
  const std::lock_guard lock(all.mutex);
  int freed = 0;
  for (auto it = all.taken.begin(); it != all.taken.end() && freed < kFreedAtOnce;) {
    DescriptorPlace& place = **it;
    if (!place.close_if_unused()) {
      ++it;
      continue;
    }
    it = all.taken.erase(it);
    place.is_taken_ = false;
    ++freed;
  }
  return freed > 0;
}

}  // namespace ashlar
