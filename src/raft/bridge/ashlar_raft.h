// The C interface of libashlar_raft.so, which holds etcd's raft library (RawNode).
//
// Only flat buffers cross it, and neither side keeps the other's memory after a call. Numbers in
// buffers are varints, and byte strings have a varint length.
//
//   entry    term, type, data. Only a change of members has data here; the host keeps all other.
//   message  type, to, from, term, log term, index, commit, reject, reject hint, context
//   members  the count and ids of the voters, then of the learners
//
// The library never campaigns by itself, so the same calls always give the same outputs.
#ifndef ASHLAR_RAFT_H
#define ASHLAR_RAFT_H

// NOLINTBEGIN(modernize-*, performance-enum-size): Go reads this header as C
#include <stddef.h>
#include <stdint.h>

enum { ASHLAR_RAFT_VERSION = 2 };

typedef struct {
  const char* data;
  size_t size;
} ashlar_raft_bytes;

// The ends of the host's log, which need not be on disk yet.
typedef struct {
  uint64_t first_index;
  uint64_t last_index;
  uint64_t last_term;
} ashlar_raft_log;

// The log of one group, and the receiver of outputs. Returned bytes last until the next callback.
typedef struct {
  void* context;
  // For an index from first_index - 1 to last_index.
  uint64_t (*term)(void* context, uint64_t index);
  // Entries of [from, to): at least one, and as many as have about `most_bytes` in the host's log.
  ashlar_raft_bytes (*entries)(void* context, uint64_t from, uint64_t to, uint64_t most_bytes);
  // The applied state: index, term, members.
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
  ashlar_raft_log log;
} ashlar_raft_config;

// What ashlar_raft_call() does with `a`, `b` and `bytes`. If the call has any effect, output()
// gets:
//   leader, term, vote, commit, whether a transfer is under way, the index of a snapshot to
//   install or 0;
//   a count of entries, which the host's log must have before the next call: index, entry;
//   a count of messages: message, the number of entries that follow its index;
//   a count of confirmed reads: index, context;
//   a count of committed changes of members: index, members;
//   whether CONTINUE has more.
enum {
  ASHLAR_RAFT_CONTINUE,
  ASHLAR_RAFT_TICK,
  ASHLAR_RAFT_CAMPAIGN,
  ASHLAR_RAFT_STEP,           // bytes: a message, and its entries
  ASHLAR_RAFT_STEP_SNAPSHOT,  // bytes: as of applied(); a: the sender; b: its term
  ASHLAR_RAFT_PROPOSE,
  ASHLAR_RAFT_ADD_LEARNER,    // a: its id
  ASHLAR_RAFT_PROMOTE,        // a: a learner
  ASHLAR_RAFT_REMOVE,         // a: a member
  ASHLAR_RAFT_TRANSFER,       // a: a voter
  ASHLAR_RAFT_READ_INDEX,     // bytes: a context that is never used again
  ASHLAR_RAFT_UNREACHABLE,    // a: a member
  ASHLAR_RAFT_SNAPSHOT_SENT,  // a: a member; b: 1 if it has arrived
  // Outputs instead, for each member of a leader: id, its last index, whether it answers.
  ASHLAR_RAFT_PROGRESS,
};

enum { ASHLAR_RAFT_ENTRY_DATA = 0, ASHLAR_RAFT_ENTRY_MEMBERS = 1 };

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
typedef int ashlar_raft_call_function(uintptr_t node, ashlar_raft_log log, int what, uint64_t a,
                                      uint64_t b, ashlar_raft_bytes bytes);
typedef void ashlar_raft_close_function(uintptr_t node);
// NOLINTEND(modernize-*, performance-enum-size)

#endif
