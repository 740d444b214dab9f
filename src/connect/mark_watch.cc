#include "connect/mark_watch.h"

#include <exception>
#include <utility>

#include "base/background_thread.h"
#include "base/best_effort.h"

namespace ashlar::sharing {

std::thread try_start_thread(std::function<void()> body) {
  try {
    return start_background_thread(std::move(body));
  } catch (const std::exception&) {
    return {};
  }
}

MarkWatch::MarkWatch(std::shared_ptr<Rendezvous> place, Rendezvous::Mark mark,
                     std::function<void()> action)
    : thread_(try_start_thread([this, folder = std::move(place), mark, act = std::move(action)] {
        if (wait_for(*folder, mark)) best_effort(act);
      })) {}

MarkWatch::~MarkWatch() {
  {
    const Locked lock(mutex_);
    is_stopped_ = true;
  }
  stopped_.notify_one();
  if (thread_.joinable()) thread_.join();
}

// The kernel does not announce a new lock, so this polls.
bool MarkWatch::wait_for(const Rendezvous& place, Rendezvous::Mark mark) {
  constexpr std::chrono::milliseconds kInterval{50};
  UniqueLock lock(mutex_);
  while (!is_stopped_ && !place.is_set_by_another(mark))
    stopped_.wait_for(lock.native(), kInterval);
  return !is_stopped_;
}

}  // namespace ashlar::sharing
