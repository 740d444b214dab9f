// Lets the calls of a folder's holder go straight to its engine, until it gives the folder up.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <utility>

#include "connect/holder_backend.h"

namespace ashlar::sharing {

// [SHARE-7] A user counts itself and then reads the backend. The owner clears the backend and then
//           reads the counts. So once is_empty() is true after shut(), the engine can close.
//
// Threads: any; one at a time opens and shuts it.
class DirectGate {
 public:
  // Keeps the engine open, unless it is false. Any thread may end it, before the gate's end.
  class Use {
   public:
    explicit operator bool() const { return backend_ != nullptr; }
    HolderBackend& operator*() const { return *backend_; }
    HolderBackend* operator->() const { return backend_; }
    // Another use, also after the gate is shut.
    Use share() const {
      users_->fetch_add(1);
      Use copy;
      copy.backend_ = backend_;
      copy.users_.reset(users_.get());
      return copy;
    }

   private:
    friend class DirectGate;
    struct Leave {
      void operator()(std::atomic<int>* users) const { users->fetch_sub(1); }
    };

    HolderBackend* backend_ = nullptr;
    std::unique_ptr<std::atomic<int>, Leave> users_;
  };

  Use enter() {
    Use use;
    if (backend_.load(std::memory_order_relaxed) == nullptr) return use;
    static std::atomic<unsigned> threads{0};
    thread_local const unsigned number = threads++;
    use.users_.reset(&stripes_[number % stripes_.size()].users);
    use.users_->fetch_add(1);
    use.backend_ = backend_.load();
    if (!use) use.users_.reset();
    return use;
  }

  void open(HolderBackend* backend) { backend_ = backend; }
  void shut() { backend_ = nullptr; }
  bool is_empty() const {
    int users = 0;
    for (const Stripe& stripe : stripes_) users += stripe.users;
    return users == 0;
  }

 private:
  struct alignas(64) Stripe {
    std::atomic<int> users{0};
  };

  std::atomic<HolderBackend*> backend_{nullptr};
  std::array<Stripe, 16> stripes_;
};

}  // namespace ashlar::sharing
