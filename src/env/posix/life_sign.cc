#include "env/posix/life_sign.h"

#include <sys/syscall.h>
#include <unistd.h>

#include "base/background_thread.h"

namespace ashlar {

LifeSign::LifeSign(Word* word)
    : word_(*word), thread_(start_background_thread([this] { hold(); })) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return has_begun_; });
}

LifeSign::~LifeSign() {
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

// A robust pthread mutex would do the same, but only the C library knows where its word is, and
// readers cannot lock it in a read-only mapping.
void LifeSign::hold() {
  struct Entry {
    const void* next;
  };
  // The kernel's robust_list_head.
  struct Head {
    const void* first;
    intptr_t offset_of_word;
    const void* pending;
  };
  Entry entry{};
  const Head head{&entry, reinterpret_cast<intptr_t>(&word_) - reinterpret_cast<intptr_t>(&entry),
                  nullptr};
  entry.next = &head;
  if (::syscall(SYS_set_robust_list, &head, sizeof(head)) == 0)
    word_ = static_cast<uint32_t>(::gettid());
  std::unique_lock lock(mutex_);
  has_begun_ = true;
  changed_.notify_all();
  changed_.wait(lock, [this] { return has_ended_; });
  word_ = 0;
  ::syscall(SYS_set_robust_list, nullptr, sizeof(head));
}

}  // namespace ashlar
