// A preloaded library. While the file $ASHLAR_DISK_DELAY holds "MILLISECONDS TEXT", each write and
// sync of a file with that text in its path takes so long.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

enum { kStepMs = 10 };

static long delay_ms(int descriptor) {
  FILE* const control = fopen(getenv("ASHLAR_DISK_DELAY"), "re");
  if (control == NULL) return 0;
  long milliseconds = 0;
  char text[64] = "";
  const int fields = fscanf(control, "%ld %63s", &milliseconds, text);
  fclose(control);
  char link[64];
  char path[4096] = "";
  snprintf(link, sizeof(link), "/proc/self/fd/%d", descriptor);
  if (fields != 2 || readlink(link, path, sizeof(path) - 1) < 0) return 0;
  return strstr(path, text) != NULL ? milliseconds : 0;
}

static void* delayed(const char* function, int descriptor) {
  for (long waited = 0; waited < delay_ms(descriptor); waited += kStepMs) usleep(kStepMs * 1000);
  return dlsym(RTLD_NEXT, function);
}

int fdatasync(int descriptor) {
  return ((__typeof__(&fdatasync))delayed("fdatasync", descriptor))(descriptor);
}

ssize_t pwritev2(int descriptor, const struct iovec* pieces, int count, off_t offset, int flags) {
  return ((__typeof__(&pwritev2))delayed("pwritev2", descriptor))(descriptor, pieces, count, offset,
                                                                  flags);
}
