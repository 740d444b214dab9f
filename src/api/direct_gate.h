// Lets the calls of a folder's holder go straight to its engine, until it gives the folder up.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <utility>

#include "txn/delegate.h"

namespace ashlar::rpc {

// [SHARE-7] A user counts itself and then reads the database. The owner clears the database and
// then
//           reads the counts. So once is_empty() is true after shut(), the engine can close.
//
// Threads: any; one at a time opens and shuts it.
class DirectGate {
 public:
  // Keeps the engine open, unless it is false. Any thread may end it, before the gate's end.
  class Use {
   public:
    explicit operator bool() const { return database_ != nullptr; }
    Database& operator*() const { return *database_; }
    Database* operator->() const { return database_; }

   private:
    friend class DirectGate;
    struct Leave {
      void operator()(std::atomic<int>* users) const { users->fetch_sub(1); }
    };

    Database* database_ = nullptr;
    std::unique_ptr<std::atomic<int>, Leave> users_;
  };

  Use enter() {
    Use use;
    if (database_.load(std::memory_order_relaxed) == nullptr) return use;
    static std::atomic<unsigned> threads{0};
    thread_local const unsigned number = threads++;
    use.users_.reset(&stripes_[number % stripes_.size()].users);
    use.users_->fetch_add(1);
    use.database_ = database_.load();
    if (!use) use.users_.reset();
    return use;
  }
  // Runs calls on that database. Valid during a Use.
  Delegate& holder() const { return *holder_; }

  void open(Database* database, Delegate* holder) {
    holder_ = holder;
    database_ = database;
  }
  void shut() { database_ = nullptr; }
  bool is_empty() const {
    int users = 0;
    for (const Stripe& stripe : stripes_) users += stripe.users;
    return users == 0;
  }

 private:
  struct alignas(64) Stripe {
    std::atomic<int> users{0};
  };

  std::atomic<Database*> database_{nullptr};
  Delegate* holder_ = nullptr;
  std::array<Stripe, 16> stripes_;
};

// An engine's range, with the use of that engine.
template <typename Range>
class DirectCursor final : public Cursor {
 public:
  static Range wrap(Range range, DirectGate::Use* use) {
    return Range(std::make_unique<DirectCursor>(std::move(range), std::move(*use)));
  }
  DirectCursor(Range range, DirectGate::Use use) : use_(std::move(use)), range_(std::move(range)) {
    show();
  }

  void next() override {
    ++range_.begin();
    show();
  }
  const Status& status() const override { return range_.status(); }

 private:
  void show() {
    valid_ = range_.begin() != range_.end();
    if (valid_) show(*range_.begin());
  }
  void show(const Entry& entry) { entry_ = entry; }
  void show(std::string_view key) { entry_.key = key; }

  const DirectGate::Use use_;
  const Range range_;
};

}  // namespace ashlar::rpc
