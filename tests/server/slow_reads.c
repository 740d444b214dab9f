// A preloaded library that makes a disk slow and its page cache empty: each pread takes 1 ms, any
// number of them run at once, and one with RWF_NOWAIT is refused.
//
// If $ASHLAR_READ_GATE names a file with a `struct gate`, only SSTables and value files are slow,
// and slow_reads.py can hold their reads or make them fail.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

struct gate {
  atomic_int delay_us;
  atomic_int fails;
  atomic_int round;  // unless it is 0, a read waits until it changes
  atomic_int begun;
  atomic_int covers_all;  // also the files that are opened for one read
};

static struct gate* gate;

__attribute__((constructor)) static void map_gate(void) {
  const char* const path = getenv("ASHLAR_READ_GATE");
  if (path == NULL) return;
  const int descriptor = open(path, O_RDWR | O_CLOEXEC);
  gate = mmap(NULL, sizeof(*gate), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
  if (gate == MAP_FAILED) abort();
  close(descriptor);
}

// The engine sets one of these flags on the files that it reads data from.
static bool has_data(int descriptor) {
  const int flags = fcntl(descriptor, F_GETFL);
  return (flags & O_ACCMODE) == O_RDONLY &&
         (gate->covers_all || (flags & (O_NOATIME | O_DIRECT)) != 0);
}

// False if the read is to fail.
static bool wait_for_disk(int descriptor) {
  if (gate == NULL) usleep(1000);
  if (gate == NULL || !has_data(descriptor)) return true;
  const int round = gate->round;
  ++gate->begun;
  while (round != 0 && gate->round == round) usleep(2000);
  if (gate->delay_us != 0) usleep(gate->delay_us);
  return !gate->fails;
}

ssize_t preadv2(int descriptor, const struct iovec* pieces, int count, off_t offset, int flags) {
  const bool is_refused = (flags & RWF_NOWAIT) != 0;
  if (!is_refused && wait_for_disk(descriptor))
    return syscall(SYS_preadv2, descriptor, pieces, count, offset, 0L, flags);
  errno = is_refused ? EAGAIN : EIO;
  return -1;
}

ssize_t pread(int descriptor, void* bytes, size_t count, off_t offset) {
  const struct iovec piece = {bytes, count};
  return preadv2(descriptor, &piece, 1, offset, 0);
}

ssize_t pread64(int descriptor, void* bytes, size_t count, off64_t offset) {
  return pread(descriptor, bytes, count, offset);
}
