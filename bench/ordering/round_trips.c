// Preloaded into a client, this counts its round trips: each time that a thread receives bytes
// after it has sent some. A pipeline, or a message without a reply, therefore adds none.
#include <stddef.h>
#include <sys/socket.h>

long round_trips;
static __thread int has_sent;

ssize_t send(int descriptor, const void* bytes, size_t size, int flags) {
  has_sent = 1;
  return sendto(descriptor, bytes, size, flags, NULL, 0);
}

ssize_t recv(int descriptor, void* buffer, size_t size, int flags) {
  const ssize_t received = recvfrom(descriptor, buffer, size, flags, NULL, NULL);
  if (received > 0 && has_sent) {
    has_sent = 0;
    __atomic_add_fetch(&round_trips, 1, __ATOMIC_RELAXED);
  }
  return received;
}
