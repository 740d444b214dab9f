#include "server/run/workers.h"

#include <pthread.h>

#include <system_error>
#include <utility>

namespace ashlar::redis {

Workers::Workers(Executor* executor, Place place, std::size_t most_threads)
    : executor_(*executor), place_(place), most_threads_(most_threads) {
  threads_.emplace_back([this] { work(); });
}

Workers::~Workers() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void Workers::submit(ClientPointer client) {
  {
    const Locked lock(mutex_);
    queue_.push_back(std::move(client));
    if (queue_.size() > idle_threads_ && threads_.size() < most_threads_) {
      try {
        threads_.emplace_back([this] { work(); });
      } catch (const std::system_error&) {
        most_threads_ = threads_.size();  // the threads that exist do the work
      }
    }
  }
  has_work_.notify_one();
}

void Workers::work() {
  pthread_setname_np(pthread_self(), place_ == Place::kReader ? "ashlar-reader" : "ashlar-scanner");
  UniqueLock lock(mutex_);
  for (;;) {
    ++idle_threads_;
    has_work_.wait(lock.native(),
                   [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_ || !queue_.empty(); });
    --idle_threads_;
    if (queue_.empty()) return;
    const ClientPointer client = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    client->record->is_on_worker = true;
    executor_.run(*client, place_);
    client->record->is_on_worker = false;
    client->home->put({client->id, Notice::Kind::kReturned});
    client->home->ring();
    lock.lock();
  }
}

}  // namespace ashlar::redis
