// The C interface of libashlar_raft.so, which holds etcd's raft library (RawNode).
//
// Only flat buffers cross it, and neither side keeps the other's memory after a call. Numbers in
// buffers are varints, and byte strings have a varint length.
#ifndef ASHLAR_RAFT_H
#define ASHLAR_RAFT_H

// NOLINTBEGIN(modernize-*, performance-enum-size): Go reads this header as C
#include <stddef.h>
#include <stdint.h>

enum { ASHLAR_RAFT_VERSION = 1 };

typedef struct {
  const char* data;
  size_t size;
} ashlar_raft_bytes;

// The log of one group, and the receiver of outputs. Returned bytes last until the next callback.
typedef struct {
  void* context;
  uint64_t (*first_index)(void* context);
  uint64_t (*last_index)(void* context);
  // For an index from first_index() - 1 to last_index().
  uint64_t (*term)(void* context, uint64_t index);
  // For each of [from, to): term, type, data. At least one, and about `most_bytes`. None on
  // failure.
  ashlar_raft_bytes (*entries)(void* context, uint64_t from, uint64_t to, uint64_t most_bytes);
  // The applied state: index, term, members (the count and ids of the voters, then of the
  // learners).
  ashlar_raft_bytes (*applied)(void* context);
  void (*output)(void* context, ashlar_raft_bytes bytes);
} ashlar_raft_host;

typedef struct {
  uint64_t id;
  uint64_t term;
  uint64_t vote;
  uint64_t commit;
  int election_ticks;
  int heartbeat_ticks;
} ashlar_raft_config;

// What ashlar_raft_call() does with `a`, `b` and `bytes`, and what it gives to output().
enum {
  ASHLAR_RAFT_TICK = 1,  // a: 1 if it may not campaign
  ASHLAR_RAFT_CAMPAIGN,
  ASHLAR_RAFT_STEP,           // bytes: a message; a: its sender; b: 1 if it may not campaign
  ASHLAR_RAFT_STEP_SNAPSHOT,  // bytes: as of applied(); a: the sender; b: its term
  ASHLAR_RAFT_PROPOSE,        // bytes: the entry's data
  ASHLAR_RAFT_ADD_LEARNER,    // a: its id
  ASHLAR_RAFT_PROMOTE,        // a: a learner
  ASHLAR_RAFT_REMOVE,         // a: a member
  ASHLAR_RAFT_TRANSFER,       // a: a voter
  ASHLAR_RAFT_READ_INDEX,     // bytes: a context that is never used again
  ASHLAR_RAFT_UNREACHABLE,    // a: a member
  ASHLAR_RAFT_SNAPSHOT_SENT,  // a: a member; b: 1 if it has arrived
  // Nothing if there is no work. Otherwise, and ADVANCE must follow before any other call:
  //   leader, term, vote, commit, whether a transfer is under way, the index of a snapshot to
  //   install or 0, the last index to apply or 0;
  //   a count of entries to append: index, term, type, data;
  //   a count of messages: receiver, kind, bytes;
  //   a count of confirmed reads: index, context.
  ASHLAR_RAFT_READY,
  // For each change of members among the entries to apply: its index, and the members after it.
  ASHLAR_RAFT_ADVANCE,
  // Of a leader, for each member: id, the last index that it has, whether it answers.
  ASHLAR_RAFT_PROGRESS,
};

enum { ASHLAR_RAFT_ENTRY_DATA = 0, ASHLAR_RAFT_ENTRY_MEMBERS = 1 };

enum {
  ASHLAR_RAFT_MESSAGE_OTHER = 0,
  ASHLAR_RAFT_MESSAGE_FROM_LEADER = 1,  // entries or a heartbeat
  ASHLAR_RAFT_MESSAGE_SNAPSHOT = 2,     // has no bytes: the host sends one and reports it
};

enum {
  ASHLAR_RAFT_OK = 0,
  ASHLAR_RAFT_REFUSED = 1,  // nothing has changed
  ASHLAR_RAFT_BROKEN = 2,   // an invariant is violated; output() has the message; only close it
};

// The library's functions.
typedef int ashlar_raft_version_function(void);
// Runs `body` on a thread that Go has created, where calls are cheap, and waits for its end.
typedef void ashlar_raft_run_function(void (*body)(void*), void* argument);
// Returns 0 on failure; output() then has the message.
typedef uintptr_t ashlar_raft_open_function(ashlar_raft_config config, ashlar_raft_host host);
typedef int ashlar_raft_call_function(uintptr_t node, int what, uint64_t a, uint64_t b,
                                      ashlar_raft_bytes bytes);
typedef void ashlar_raft_close_function(uintptr_t node);
// NOLINTEND(modernize-*, performance-enum-size)

#endif
