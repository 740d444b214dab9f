#include "tools/migrate/change_collector.h"

#include <chrono>

#include "base/background_thread.h"
#include "tools/migrate/backlog.h"

namespace ashlar::tools::migrate {
namespace {

constexpr std::chrono::milliseconds kCollectInterval{50};

}  // namespace

ChangeCollector::ChangeCollector(std::unique_ptr<ChangeWatch> watch)
    : watch_(std::move(watch)), thread_(start_background_thread([this] { run(); })) {}

ChangeCollector::~ChangeCollector() {
  {
    const Locked lock(mutex_);
    is_ending_ = true;
  }
  wakeup_.notify_one();
  thread_.join();
}

void ChangeCollector::run() {
  const auto keep = [this](std::optional<int> database,
                           const std::string& name) ASHLAR_UNCHECKED_LOCKING {
    if (name_bytes_ <= kMaximumChangedBytes && names_.emplace(database, name).second)
      name_bytes_ += name.size() + kBytesPerChangedName;
  };
  UniqueLock lock(mutex_);
  while (!is_ending_ && watch_->loss().empty()) {
    wakeup_.wait_for(lock.native(), kCollectInterval);
    // A failure is a loss, or else the caller's next poll() meets it too.
    if (!is_ending_ && !std::exchange(was_polled_, false)) (void)watch_->poll(false, keep);
  }
}

Status ChangeCollector::add_database(int database) {
  const Locked lock(mutex_);
  return watch_->add_database(database);
}

Result<bool> ChangeCollector::poll(bool is_exact, const OnChange& on_change) {
  const Locked lock(mutex_);
  if (name_bytes_ > kMaximumChangedBytes || !watch_->loss().empty()) return false;
  for (const auto& [database, name] : std::exchange(names_, {})) on_change(database, name);
  name_bytes_ = 0;
  was_polled_ = true;
  return watch_->poll(is_exact, on_change);
}

std::string ChangeCollector::loss() {
  const Locked lock(mutex_);
  return name_bytes_ > kMaximumChangedBytes ? kTooManyChanges : watch_->loss();
}

bool ChangeCollector::has_pending_change(redis::Key key) {
  const std::string name(key.name);
  const Locked lock(mutex_);
  return names_.contains({std::nullopt, name}) || names_.contains({key.database, name});
}

}  // namespace ashlar::tools::migrate
