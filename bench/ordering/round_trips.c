// Preloaded into a client, this counts its round trips: each time that a thread receives bytes
// after it has sent some. A pipeline, or a message without a reply, therefore adds none.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <stddef.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

long round_trips;
static __thread int has_sent;

static ssize_t note_received(ssize_t received) {
  if (received > 0 && has_sent) {
    has_sent = 0;
    __atomic_add_fetch(&round_trips, 1, __ATOMIC_RELAXED);
  }
  return received;
}

ssize_t send(int descriptor, const void* bytes, size_t size, int flags) {
  has_sent = 1;
  return sendto(descriptor, bytes, size, flags, NULL, 0);
}

ssize_t sendmsg(int descriptor, const struct msghdr* message, int flags) {
  has_sent = 1;
  return syscall(SYS_sendmsg, descriptor, message, flags);
}

ssize_t recv(int descriptor, void* buffer, size_t size, int flags) {
  return note_received(recvfrom(descriptor, buffer, size, flags, NULL, NULL));
}

ssize_t recvmsg(int descriptor, struct msghdr* message, int flags) {
  return note_received(syscall(SYS_recvmsg, descriptor, message, flags));
}
