#include "connect/folder_watch.h"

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

FolderWatch::FolderWatch(std::function<bool()> look)
    : thread_(try_start_thread([this, own = std::move(look)] {
        bool is_done = false;
        do {
          best_effort([&] { is_done = own(); });
        } while (!is_done && pause());
      })) {}

FolderWatch::~FolderWatch() {
  {
    const Locked lock(mutex_);
    is_stopped_ = true;
  }
  stopped_.notify_one();
  if (thread_.joinable()) thread_.join();
}

bool FolderWatch::pause() {
  constexpr std::chrono::milliseconds kInterval{50};
  UniqueLock lock(mutex_);
  if (!is_stopped_) stopped_.wait_for(lock.native(), kInterval);
  return !is_stopped_;
}

}  // namespace ashlar::sharing
