// What the server knows about a command, and the table of all of them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/status.h"
#include "commands/core/arguments.h"
#include "commands/core/catalogue.h"
#include "commands/core/latency_histogram.h"

namespace ashlar::redis {

struct Call;

// Writes exactly one reply and returns ok, or returns an error. After an error, what it has
// replied and written is discarded, and the error is the reply.
//
// A handler may be run again after its first run was discarded, so it must have no effect outside
// its Call that a second run would repeat.
using Handler = std::function<Status(Call& call)>;

// A command without kWrite runs on the event loop until it needs the disk or too many steps, and
// then on a worker. If it follows a write in a pipeline, it may run in the writer's batch.
enum CommandFlag : uint32_t {
  kWrite = 1U << 0,             // may change data: runs in the writer's batch
  kRead = 1U << 1,              // reads data
  kBlocking = 1U << 2,          // may call Call::wait_for()
  kSlow = 1U << 3,              // always long: never runs on an event loop
  kWriterThread = 1U << 4,      // runs on the writer's thread only, also inside ASH.BEGIN
  kLoopThread = 1U << 5,        // runs on the connection's event loop only; implies kNoMulti
  kNoMulti = 1U << 6,           // is refused inside MULTI
  kNoScript = 1U << 7,          // is refused inside a script
  kNoTransaction = 1U << 8,     // is refused inside ASH.BEGIN
  kNoAuth = 1U << 9,            // is allowed before AUTH
  kWhileSubscribed = 1U << 10,  // is allowed on a subscribed RESP2 connection
  kNotQueued = 1U << 11,        // runs at once inside MULTI
  kAdmin = 1U << 12,
  kPubSub = 1U << 13,
  kSecret = 1U << 14,        // its arguments are never logged
  kOwnCommit = 1U << 15,     // runs on the writer's thread between batches, and commits by itself
  kCommitsAside = 1U << 16,  // changes data from a worker, outside the writer
  kScript = 1U << 17,        // has kWrite, but a replica runs it until it writes
  kAfterBatch =
      1U << 18,  // outside MULTI, runs only once the client's earlier writes are committed
  // In a cluster.
  kWholeShard = 1U << 19,   // needs a shard, although it has neither kRead nor kWrite
  kOnNode = 1U << 20,       // runs without holding a shard
  kCoordinates = 1U << 21,  // the same, on a thread that may wait for other nodes
  kPeersOnly = 1U << 22,
};

// Which arguments are keys, as COMMAND reports it. A negative `last` counts from the end.
struct KeyPositions {
  int first = 0;  // 0: none
  int last = 0;
  int step = 0;
  // The position of an argument that gives the number of further keys, which follow it; 0: none.
  int count_at = 0;
  // A word that is followed by keys and then by as many other arguments, as in XREAD.
  std::string_view keyword{};
  // Finds the position of one more key among the options, as in SORT; it gives 0 for none.
  std::size_t (*find_option_key)(Arguments arguments) = nullptr;
};
inline constexpr KeyPositions kNoKeys{};
inline constexpr KeyPositions kFirstKey{1, 1, 1};
inline constexpr KeyPositions kTwoKeys{1, 2, 1};
inline constexpr KeyPositions kAllKeys{1, -1, 1};

struct CommandSpec {
  // In lower case. A subcommand is "client|kill"; its container is created with it.
  std::string_view name;
  // The number of arguments with the name and the subcommand; negative: at least that many.
  int arity = 0;
  uint32_t flags = 0;
  KeyPositions keys{};
  Handler handler{};
  // One short sentence, for COMMAND DOCS and HELP.
  std::string_view summary{};
};

struct CommandCounters {
  std::atomic<uint64_t> calls{0};
  std::atomic<uint64_t> nanoseconds{0};
  std::atomic<uint64_t> rejected{0};  // before the handler ran
  std::atomic<uint64_t> failed{0};
  LatencyHistogram latencies;  // of the calls outside EXEC and scripts
};

struct Command : CommandSpec {
  bool has(uint32_t any_of) const { return (flags & any_of) != 0; }
  bool accepts_count(std::size_t arguments) const;
  // The positions of the keys among `arguments`, whose count it accepts.
  std::vector<std::size_t> key_positions(Arguments arguments) const;

  // As in Redis's documentation: "string", "sorted-set", "connection" and so on.
  std::string_view group;
  const CatalogueEntry* access = &command_catalogue().front();
  std::vector<const Command*> subcommands;
  mutable CommandCounters counters;
};

// Threads: one while commands are added, any afterwards.
class CommandTable {
 public:
  CommandTable();

  // The texts of a spec must outlive the table. A container answers HELP by itself. It has a
  // handler only if a spec of its own name is added, which is then used without a subcommand.
  void add(std::string_view group, std::vector<CommandSpec> specs);

  // By a name in any case, which may be "client|kill"; null if there is none.
  const Command* find(std::string_view name) const;
  // The command or subcommand that the arguments name. Null if there is none.
  const Command* resolve(Arguments arguments) const;
  // The error for arguments that resolve() finds nothing for.
  Status refuse_unknown(Arguments arguments) const;
  // The commands that are not subcommands, in the order in which they were added.
  const std::vector<const Command*>& commands() const { return top_level_; }

 private:
  Command& find_or_add(std::string_view name, std::string_view group);
  std::size_t slot_of(std::string_view name) const;

  std::deque<Command> all_;
  std::deque<std::string> help_names_;
  std::vector<Command*> slots_;  // open addressing
  std::vector<const Command*> top_level_;
};

}  // namespace ashlar::redis
