// relay PORT MICROSECONDS: passes the connections of the listening socket on standard input to a
// port on loopback, and adds that time to each round trip. Only requests are held, which saves a
// timer. clustering/delay.go is too coarse for 1 ms, since Go rounds each wait up to that.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier)
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { kChunkBytes = 1 << 16, kChunksInFlight = 64, kNanosecondsPerSecond = 1000000000 };

typedef struct {
  int64_t due_ns;
  ssize_t size;
  char bytes[kChunkBytes];
} Chunk;

typedef struct {
  int client;
  int server;
  Chunk in_flight[kChunksInFlight];
} Link;

static int64_t delay_ns;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return ((int64_t)now.tv_sec * kNanosecondsPerSecond) + now.tv_nsec;
}

static void* pass_replies(void* argument) {
  const Link* const link = argument;
  char bytes[kChunkBytes];
  for (;;) {
    const ssize_t size = recv(link->server, bytes, sizeof(bytes), 0);
    if (size <= 0 || send(link->client, bytes, size, MSG_NOSIGNAL) != size) break;
  }
  shutdown(link->client, SHUT_RDWR);
  return NULL;
}

static void pass_requests(Link* link) {
  int is_open = 1;
  for (size_t received = 0, sent = 0; is_open || sent < received;) {
    if (sent < received) {
      const Chunk* const oldest = &link->in_flight[sent % kChunksInFlight];
      const int64_t left_ns = oldest->due_ns - now_ns();
      if (left_ns <= 0) {
        if (send(link->server, oldest->bytes, oldest->size, MSG_NOSIGNAL) != oldest->size) return;
        ++sent;
        continue;
      }
      const struct timespec wait = {left_ns / kNanosecondsPerSecond,
                                    left_ns % kNanosecondsPerSecond};
      struct pollfd client = {link->client, POLLIN, 0};
      const int has_room = is_open && received - sent < kChunksInFlight;
      if (ppoll(&client, has_room, &wait, NULL) <= 0) continue;
    }
    Chunk* const newest = &link->in_flight[received % kChunksInFlight];
    newest->size = recv(link->client, newest->bytes, kChunkBytes, 0);
    newest->due_ns = now_ns() + delay_ns;
    is_open = newest->size > 0;
    received += is_open;
  }
}

static void* serve(void* argument) {
  Link* const link = argument;
  const int on = 1;
  setsockopt(link->client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  setsockopt(link->server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  pthread_t replies;
  if (pthread_create(&replies, NULL, pass_replies, link) != 0) abort();
  pass_requests(link);
  shutdown(link->server, SHUT_RDWR);
  pthread_join(replies, NULL);
  close(link->client);
  close(link->server);
  free(link);
  return NULL;
}

int main(int count, char** arguments) {
  if (count != 3) return 2;
  const struct sockaddr_in target = {.sin_family = AF_INET,
                                     .sin_port = htons(strtol(arguments[1], NULL, 10)),
                                     .sin_addr = {htonl(INADDR_LOOPBACK)}};
  delay_ns = strtol(arguments[2], NULL, 10) * 1000;
  prctl(PR_SET_TIMERSLACK, 1);
  for (;;) {
    Link* const link = malloc(sizeof(Link));
    if (link == NULL) abort();
    link->client = accept(STDIN_FILENO, NULL, NULL);
    link->server = socket(AF_INET, SOCK_STREAM, 0);
    if (link->client < 0 || link->server < 0) abort();
    if (connect(link->server, (const struct sockaddr*)&target, sizeof(target)) != 0) abort();
    pthread_t requests;
    if (pthread_create(&requests, NULL, serve, link) != 0) abort();
    pthread_detach(requests);
  }
}
