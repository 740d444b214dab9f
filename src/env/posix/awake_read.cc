#include "env/posix/awake_read.h"

#include <linux/aio_abi.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <optional>

#include "env/forks.h"
#include "env/posix/late_answers.h"

namespace ashlar {
namespace {

constexpr std::chrono::microseconds kLongestAwake{200};
// Behind a moment with more readers than processors, so many reads sleep: threads that are awake
// keep the others from beginning theirs, and so from being counted.
constexpr int kReadsBehindCrowd = 256;
constexpr int kMostQueues = 64;

// For one read at a time. Never destroyed: that takes the system tens of milliseconds.
struct alignas(64) Queue {
  std::atomic<bool> is_taken{false};
  aio_context_t context = 0;  // none yet; this and the next are of whoever has taken it
  unsigned forks = 0;         // when that was made: a child does not inherit it
};

constinit std::array<Queue, kMostQueues> queues;
constinit std::atomic<int> readers{0};
constinit std::atomic<int> reads_to_sleep{0};
constinit std::atomic<bool> has_no_queues{false};

struct Habit {
  int processors = 0;  // that the thread may run on; 0: not asked yet
  LateAnswers late_answers;
};
constinit thread_local Habit habit;

int processors() {
  if (habit.processors == 0) {
    cpu_set_t allowed;
    const bool known = sched_getaffinity(0, sizeof(allowed), &allowed) == 0;
    habit.processors = known ? std::min(CPU_COUNT(&allowed), kMostQueues) : 1;
  }
  return habit.processors;
}

// Of a read that begins, with so many under way. What others count meanwhile may get lost.
bool is_crowded(int under_way) {
  const int before = reads_to_sleep.load(std::memory_order_relaxed);
  const int now = under_way > processors() ? kReadsBehindCrowd : std::max(before - 1, 0);
  if (now != before) reads_to_sleep.store(now, std::memory_order_relaxed);
  return now > 0;
}

// Null if all are in use.
Queue* take_queue() {
  for (Queue& queue : queues) {
    if (!queue.is_taken.load(std::memory_order_relaxed) &&
        !queue.is_taken.exchange(true, std::memory_order_acquire)) {
      return &queue;
    }
  }
  return nullptr;
}

bool set_up(Queue* queue) {
  if (queue->context != 0 && queue->forks == fork_count()) return true;
  queue->context = 0;
  queue->forks = watch_forks();
  if (syscall(SYS_io_setup, 1, &queue->context) == 0) return true;
  has_no_queues.store(true, std::memory_order_relaxed);
  return false;
}

// Of the read that was submitted, which is over then.
int64_t await_answer(Queue* queue) {
  const auto deadline = std::chrono::steady_clock::now() + kLongestAwake;
  bool is_late = false;
  io_event event{};
  for (bool sleeps = false;;) {
    timespec no_time{};
    const long answers =
        syscall(SYS_io_getevents, queue->context, 1, 1, &event, sleeps ? nullptr : &no_time);
    if (answers == 1) break;
    if (answers < 0 && errno != EINTR) {
      syscall(SYS_io_destroy, queue->context);  // which waits for the read
      queue->context = 0;
      has_no_queues.store(true, std::memory_order_relaxed);
      return -1;
    }
    is_late = std::chrono::steady_clock::now() >= deadline;
    sleeps = is_late || reads_to_sleep.load(std::memory_order_relaxed) > 0;
  }
  habit.late_answers.note_answer(is_late);
  return std::max<int64_t>(event.res, -1);
}

// Nothing if the read could not be submitted.
std::optional<int64_t> read_by_queue(int descriptor, uint64_t offset, char* to, std::size_t bytes) {
  Queue* const queue = take_queue();
  if (queue == nullptr) return std::nullopt;
  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_PREAD;
  request.aio_fildes = static_cast<uint32_t>(descriptor);
  request.aio_buf = reinterpret_cast<uintptr_t>(to);
  request.aio_nbytes = bytes;
  request.aio_offset = static_cast<int64_t>(offset);
  iocb* requests = &request;
  std::optional<int64_t> got;
  if (set_up(queue) && syscall(SYS_io_submit, queue->context, 1, &requests) == 1) {
    got = await_answer(queue);
  }
  queue->is_taken.store(false, std::memory_order_release);
  return got;
}

}  // namespace

int64_t read_awake(int descriptor, uint64_t offset, char* to, std::size_t bytes) noexcept {
  const bool crowded = is_crowded(readers.fetch_add(1, std::memory_order_relaxed) + 1);
  const bool is_quick = habit.late_answers.may_stay_awake();
  std::optional<int64_t> got;
  if (is_quick && !crowded && !has_no_queues.load(std::memory_order_relaxed)) {
    got = read_by_queue(descriptor, offset, to, bytes);
  }
  if (!got) got = pread(descriptor, to, bytes, static_cast<off_t>(offset));
  readers.fetch_sub(1, std::memory_order_relaxed);
  return *got;
}

}  // namespace ashlar
