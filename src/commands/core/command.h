// The declaration of a command. The executor, the router, access control, scripts and COMMAND take
// all that they know about a command from it, and never compare its name.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "ashlar/status.h"
#include "commands/core/arguments.h"
#include "commands/core/categories.h"
#include "commands/core/cluster_role.h"
#include "commands/core/key_spec.h"
#include "commands/core/latency_histogram.h"

namespace ashlar::redis {

struct Call;
class Store;

// Writes exactly one reply and returns ok, or returns an error. After an error, what it has
// replied and written is discarded, and the error is the reply.
//
// A handler may be run again after its first run was discarded, so it must have no effect outside
// its Call that a second run would repeat.
using Handler = std::function<Status(Call& call)>;

using CommandFlags = uint64_t;
enum CommandFlag : CommandFlags {
  // What the command does.
  kWrite = 1ULL << 0,           // may change data: runs in the writer's batch
  kRead = 1ULL << 1,            // reads data
  kBlocking = 1ULL << 2,        // may call Call::wait_for()
  kBlocksByOption = 1ULL << 3,  // has kBlocking, but waits only if an option asks for it
  kAdmin = 1ULL << 4,
  kPubSub = 1ULL << 5,
  kPublishes = 1ULL << 6,    // counts as a write in a read-only script
  kScript = 1ULL << 7,       // may use undeclared keys; a replica runs it until it writes
  kRunsQueue = 1ULL << 8,    // ends MULTI, and is routed like the queued commands
  kWatches = 1ULL << 9,      // ties its keys to the client's next transaction
  kBlindWrite = 1ULL << 10,  // usually does not read its key, so the key is not prefetched
  kSecret = 1ULL << 11,      // its arguments are never logged
  // It changes the server's role. A user without any key pattern, such as Sentinel's, may run it.
  kChangesRole = 1ULL << 41,

  // Its reply.
  kPushes = 1ULL << 12,            // replies with pushes, which CLIENT REPLY does not suppress
  kNondeterministic = 1ULL << 13,  // may differ for the same data
  kUnordered = 1ULL << 14,         // has its elements in no defined order

  // Its thread. A command without kWrite runs on the event loop until it needs the disk or too many
  // steps, and then on a worker. After a write in a pipeline, it may run in the writer's batch.
  kSlow = 1ULL << 15,          // always long: never runs on an event loop
  kWriterThread = 1ULL << 16,  // runs on the writer's thread only, also inside ASH.BEGIN
  kLoopThread = 1ULL << 17,    // runs on the connection's event loop only; implies kNoMulti
  kOwnCommit = 1ULL << 18,     // commits the open transaction, as part of the writer's batch
  kCommitsAside = 1ULL << 19,  // changes data from a worker, outside the writer
  kAfterBatch = 1ULL << 20,    // outside MULTI, waits for the commit of the client's writes
  kOffLoop = 1ULL << 42,       // usually short, but starts on a worker instead of an event loop
  // With kSlow: it may take microseconds or minutes. A long write leaves the writer, and a short
  // read gives up its worker while it waits for the disk.
  kQuery = 1ULL << 45,

  // Where it is allowed.
  kNoMulti = 1ULL << 21,          // is refused inside MULTI; implies kNoScript
  kNotQueued = 1ULL << 22,        // runs at once inside MULTI
  kNoScript = 1ULL << 23,         // is refused inside a script
  kNoTransaction = 1ULL << 24,    // is refused inside ASH.BEGIN
  kNoAuth = 1ULL << 25,           // is allowed before AUTH
  kWhileSubscribed = 1ULL << 26,  // is allowed on a subscribed RESP2 connection
  kNeedsConnection = 1ULL << 27,  // takes over its connection, so the HTTP API refuses it
  kStandaloneOnly = 1ULL << 28,   // in a cluster it gets kUnsupported, and the router refuses it
  kClusterOnly = 1ULL << 29,      // outside a cluster it gets kUnsupported, and is unknown
  kPeersOnly = 1ULL << 30,        // only the cluster's nodes may send it; implies kClusterOnly
  kUnsupported = 1ULL << 31,      // only answers an error, but ACL rules may name it
  kIgnoresPause = 1ULL << 43,     // runs during CLIENT PAUSE ALL, as those with kNoAuth do
  kRefusedIfStale = 1ULL << 44,   // gets MASTERDOWN like the commands that use data

  // Where a cluster runs it. By default that is the shard of its keys; a command with kRead or
  // kWrite but without keys needs a whole shard.
  kWholeShard = 1ULL << 32,   // needs a shard, although it has neither kRead nor kWrite
  kOnNode = 1ULL << 33,       // runs without holding a shard
  kCoordinates = 1ULL << 34,  // like kOnNode, on a thread that may wait for other nodes
  // Its role's coordinator sends it to every node, where its own handler runs.
  kBroadcasts = 1ULL << 36,
  // It leaves out the keys of other slots, so it need not wait for their deletion after a split.
  kFiltersSlots = 1ULL << 37,
  kNotOnGateway = 1ULL << 38,  // is for cluster clients: a gateway answers as a single server does
  kGatewayOnly = 1ULL << 39,   // implies kClusterOnly
  kBegins = 1ULL << 40,        // opens a transaction, for which a gateway needs all shards

  kKeepsCachingChoice = 1ULL << 46,  // a CLIENT CACHING before it applies to the next command
};

// Where a cluster client should send a command, and how it should merge the replies: Redis's tips
// request_policy and response_policy.
enum class RequestPolicy : unsigned char { kDefault, kAllNodes, kAllShards, kMultiShard, kSpecial };
enum class ResponsePolicy : unsigned char {
  kDefault,
  kOneSucceeded,
  kAllSucceeded,
  kLogicalAnd,
  kMinimum,
  kSum,
  kSpecial
};

struct ClusterPolicy {
  RequestPolicy request = RequestPolicy::kDefault;
  ResponsePolicy response = ResponsePolicy::kDefault;
  // Refuses arguments that name another database, or keys of any slot. The arity is checked first.
  Status (*check)(Arguments arguments) = nullptr;
  ClusterRole role = ClusterRole::kNone;
};

constexpr ClusterPolicy cluster_tips(RequestPolicy request,
                                     ResponsePolicy response = ResponsePolicy::kDefault) {
  return {request, response};
}

constexpr ClusterPolicy cluster_role(ClusterRole role,
                                     RequestPolicy request = RequestPolicy::kDefault,
                                     ResponsePolicy response = ResponsePolicy::kDefault) {
  return {request, response, nullptr, role};
}
constexpr ClusterPolicy cluster_check(Status (*check)(Arguments arguments)) {
  return {.check = check};
}

struct CommandSpec {
  // In lower case. A subcommand is "client|kill"; its container is created with it.
  std::string_view name;
  // The number of arguments with the name and the subcommand; negative: at least that many.
  int arity = 0;
  CommandFlags flags = 0;
  // Such as "@hash @fast". The flags add @read, @write, @blocking, @pubsub, and @admin with
  // @dangerous. A command without @fast is @slow.
  std::string_view acl_categories{};
  KeySpecs keys{};
  Handler handler{};
  // One short sentence, for COMMAND DOCS and HELP.
  std::string_view summary{};
  ClusterPolicy cluster{};
  // For a command with kWrite: the format version that its records need, or 0 for any.
  uint64_t format_version = 0;
  // For a command with kWrite, optional: whether it is certain not to write with these arguments.
  std::function<bool(Arguments arguments, Store& store)> only_reads{};
};

struct CommandCounters {
  std::atomic<uint64_t> calls{0};
  std::atomic<uint64_t> nanoseconds{0};
  std::atomic<uint64_t> rejected{0};  // before the handler ran
  std::atomic<uint64_t> failed{0};
  LatencyHistogram latencies;  // of the calls outside EXEC and scripts
};

inline constexpr std::size_t kMaximumCommands = 1024;  // with subcommands and reserved names

// A declaration in a CommandTable, with what the table derives from it.
struct Command : CommandSpec {
  bool has(CommandFlags any_of) const { return (flags & any_of) != 0; }
  // Whether clients can use it on this server. COMMAND, HELP and ACL CAT leave the others out.
  bool is_listed() const { return !has(kUnsupported | kPeersOnly | kGatewayOnly); }
  bool accepts_count(std::size_t arguments) const;
  // The positions of the keys among `arguments`.
  std::vector<std::size_t> key_positions(Arguments arguments) const;
  std::vector<const Command*> listed_subcommands() const;

  std::size_t index = 0;  // below kMaximumCommands
  // As in Redis's documentation: "string", "sorted-set", "connection" and so on.
  std::string_view group;
  Categories categories = 0;
  bool begins_with_key = false;  // its first argument is a key
  bool has_single_key = false;   // its first argument is its only key
  // It works on the keys that it names and has no effect outside its Call, so it can be probed.
  bool uses_only_store = false;
  bool is_subcommand = false;
  std::vector<const Command*> subcommands;
  const ClusterHandlers* in_cluster = nullptr;  // of its role; never null in a table
  mutable CommandCounters counters;
};

}  // namespace ashlar::redis
