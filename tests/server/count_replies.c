// A preloaded library for a server or a folder's holder. It appends a byte to the file
// $ASHLAR_REPLIES before each send that follows a receive, so the file's size counts round trips.
// If $ASHLAR_COUNTED_PORT is set, only that port counts, since a node also talks to itself.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { kDescriptors = 4096 };

static char was_asked[kDescriptors];

static int is_counted(int descriptor) {
  const char* const port = getenv("ASHLAR_COUNTED_PORT");
  struct sockaddr_in address = {0};
  socklen_t size = sizeof(address);
  return port == NULL || (getsockname(descriptor, (struct sockaddr*)&address, &size) == 0 &&
                          ntohs(address.sin_port) == strtol(port, NULL, 10));
}

static ssize_t note_request(int descriptor, ssize_t got) {
  if (got > 0) __atomic_store_n(&was_asked[descriptor % kDescriptors], 1, __ATOMIC_SEQ_CST);
  return got;
}

static void count_reply(int descriptor) {
  const char* const path = getenv("ASHLAR_REPLIES");
  if (path != NULL &&
      __atomic_exchange_n(&was_asked[descriptor % kDescriptors], 0, __ATOMIC_SEQ_CST) &&
      is_counted(descriptor)) {
    const int file = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (write(file, "r", 1) != 1) abort();
    close(file);
  }
}

#define NEXT(function) ((__typeof__(&(function)))dlsym(RTLD_NEXT, #function))

ssize_t recv(int descriptor, void* bytes, size_t size, int flags) {
  return note_request(descriptor, NEXT(recv)(descriptor, bytes, size, flags));
}

ssize_t recvmsg(int descriptor, struct msghdr* message, int flags) {
  return note_request(descriptor, NEXT(recvmsg)(descriptor, message, flags));
}

ssize_t send(int descriptor, const void* bytes, size_t size, int flags) {
  count_reply(descriptor);
  return NEXT(send)(descriptor, bytes, size, flags);
}

ssize_t sendmsg(int descriptor, const struct msghdr* message, int flags) {
  count_reply(descriptor);
  return NEXT(sendmsg)(descriptor, message, flags);
}
