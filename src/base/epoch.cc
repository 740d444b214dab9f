#include "base/epoch.h"

#include <pthread.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/anchor.h"
#include "base/thread_end.h"

namespace ashlar {
namespace {

constexpr uint64_t kOutside = UINT64_MAX;

struct alignas(64) Slot {
  std::atomic<uint64_t> epoch{kOutside};
  std::atomic<bool> taken{true};
};

// [EPOCH-4] A slot belongs to one thread at a time, until its last guard is gone. A thread that is
// ending has it only for one guard, since nobody would give it back later.
Slot* slot_of_this_thread() {
  return static_cast<Slot*>(anchor::thread.epoch_slot);
}

// All threads that ever read, and the clock that retiring advances. Slots of ended threads are
// taken over by new ones.
class Registry {
 public:
  // Never destroyed: threads may end after static destructors have run.
  static Registry& instance() {
    static Registry* const registry = [] {
      std::call_once(anchor::process.epochs_are_made,
                     [] { anchor::process.epochs = new Registry; });
      return static_cast<Registry*>(anchor::process.epochs);
    }();
    return *registry;
  }

  Slot* take() {
    const std::lock_guard lock(mutex_);
    for (const auto& slot : slots_) {
      if (!slot->taken.exchange(true, std::memory_order_acquire)) return slot.get();
    }
    return slots_.emplace_back(std::make_unique<Slot>()).get();
  }
  uint64_t now() const { return clock_.load(std::memory_order_seq_cst); }
  uint64_t advance() { return clock_.fetch_add(1, std::memory_order_seq_cst); }
  uint64_t oldest_inside() {
    const std::lock_guard lock(mutex_);
    uint64_t oldest = kOutside;
    for (const auto& slot : slots_) {
      // [EPOCH-5] A read-modify-write, not a load. If a reader's announcement comes later, its
      // exchange reads from this operation and synchronizes with it, so the reader sees everything
      // that was unlinked before. After a load, the reader's acquire loads could still return an
      // unlinked pointer under the C++ memory model.
      oldest = std::min(oldest, slot->epoch.fetch_add(0, std::memory_order_seq_cst));
    }
    return oldest;
  }

 private:
  Registry() {
    pthread_atfork([] { instance().mutex_.lock(); }, [] { instance().mutex_.unlock(); },
                   [] { instance().begin_in_child(); });
  }
  // A child process has no other thread than the one that forked: those that were reading would
  // keep all that it retires from being freed.
  void begin_in_child() {
    for (const auto& slot : slots_) {
      if (slot.get() == slot_of_this_thread()) continue;
      slot->epoch.store(kOutside);
      slot->taken.store(false);
    }
    mutex_.unlock();
  }

  std::atomic<uint64_t> clock_{1};
  std::mutex mutex_;
  std::vector<std::unique_ptr<Slot>> slots_;
};

void give_slot_back() {
  slot_of_this_thread()->taken.store(false, std::memory_order_release);
  anchor::thread.epoch_slot = nullptr;
}

void end_thread() {
  anchor::thread.epoch_slot_is_lent = true;
  if (anchor::thread.epoch_depth == 0) give_slot_back();
}

[[gnu::noinline]] void take_slot() {
  anchor::thread.epoch_slot = Registry::instance().take();
  if (!anchor::thread.epoch_slot_is_lent) ThreadEnd::call<end_thread>();
}

}  // namespace

EpochGuard::EpochGuard() {
  anchor::Thread& thread = anchor::thread;
  if (thread.epoch_slot == nullptr) [[unlikely]]
    take_slot();
  // [EPOCH-2] The announcement is globally visible before anything is read under it.
  if (thread.epoch_depth++ == 0) {
    slot_of_this_thread()->epoch.exchange(Registry::instance().now(), std::memory_order_seq_cst);
  }
}

EpochGuard::~EpochGuard() {
  anchor::Thread& thread = anchor::thread;
  if (--thread.epoch_depth != 0) return;
  slot_of_this_thread()->epoch.store(kOutside, std::memory_order_release);
  if (thread.epoch_slot_is_lent) [[unlikely]]
    give_slot_back();
}

RetireList::~RetireList() {
  for (Item& item : items_) item.free();
}

void RetireList::reserve() {
  const std::lock_guard lock(mutex_);
  if (items_.size() == items_.capacity()) items_.reserve(2 * items_.size() + 1);
}

void RetireList::retire(std::function<void()> free) noexcept {
  const uint64_t epoch = Registry::instance().advance();
  const std::lock_guard lock(mutex_);
  items_.push_back({epoch, std::move(free)});
}

std::size_t RetireList::collect() noexcept {
  // [EPOCH-3] What is retired from here on has this epoch or a later one, and readers that were not
  // yet inside when they were looked for.
  const uint64_t begun = Registry::instance().now();
  const uint64_t oldest = std::min(begun, Registry::instance().oldest_inside());
  while (true) {
    std::function<void()> free;
    {
      const std::lock_guard lock(mutex_);
      const auto found = std::find_if(items_.begin(), items_.end(),
                                      [&](const Item& item) { return item.epoch < oldest; });
      if (found == items_.end()) return items_.size();
      free = std::move(found->free);
      items_.erase(found);
    }
    free();
  }
}

}  // namespace ashlar
