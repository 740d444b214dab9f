// Work for the end of the calling thread.
#pragma once

#include <utility>

namespace ashlar {

// Registering the destructor of a thread_local object takes the dynamic loader's lock. A plug-in's
// static object holds that lock while it opens or closes a database and waits for the library's
// threads. So those threads have a list of their own.
class ThreadEnd {
 public:
  // Calls the function once, when this thread ends.
  template <void (*Function)()>
  static void call() {
    if (current_ == nullptr) {
      thread_local const Caller<Function> caller;
      return;
    }
    thread_local constinit Entry entry{};
    if (entry.function != nullptr) return;
    entry = {.function = Function, .next = current_->first_};
    current_->first_ = &entry;
  }

  // For the whole life of one of the library's threads.
  ThreadEnd() { current_ = this; }
  ~ThreadEnd() {
    while (first_ != nullptr) std::exchange(first_, first_->next)->function();
    current_ = nullptr;
  }
  ThreadEnd(const ThreadEnd&) = delete;
  ThreadEnd& operator=(const ThreadEnd&) = delete;

 private:
  struct Entry {
    void (*function)();
    Entry* next;
  };
  template <void (*Function)()>
  struct Caller {
    Caller() = default;
    ~Caller() { Function(); }
  };

  static inline thread_local constinit ThreadEnd* current_ = nullptr;
  Entry* first_ = nullptr;
};

}  // namespace ashlar
