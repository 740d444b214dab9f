// For LD_PRELOAD: nothing is in the page cache, and each read of a test's file by the main thread
// that would wait prints a line.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static void note_read(int file) {
  if (gettid() != getpid()) return;
  char link[64];
  char target[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, target, sizeof target - 1) > 0 && strstr(target, "/ashlar-node-") != NULL)
    dprintf(STDOUT_FILENO, "read\n");
}

ssize_t pread(int file, void* to, size_t bytes, off_t offset) {
  note_read(file);
  return syscall(SYS_pread64, file, to, bytes, offset);
}

ssize_t preadv2(int file, const struct iovec* pieces, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) != 0) {
    errno = EAGAIN;
    return -1;
  }
  note_read(file);
  return syscall(SYS_preadv2, file, pieces, count, offset, 0, flags);
}

ssize_t pread64(int, void*, size_t, off64_t) __attribute__((alias("pread")));
ssize_t preadv64v2(int, const struct iovec*, int, off64_t, int) __attribute__((alias("preadv2")));
