// One execution of a command: what its handler is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "commands/core/arguments.h"
#include "commands/core/command.h"
#include "commands/core/errors.h"
#include "commands/core/key_filter.h"
#include "resp/reply.h"
#include "types/store.h"

namespace ashlar::redis {

struct Session;
struct Effects;

// What a blocking command waits for.
struct Wait {
  std::vector<std::string_view> keys;  // views of the arguments; empty: it does not wait
  KeyType type = KeyType::kNone;
  uint64_t timeout_ms = 0;  // 0: none
  // The command also runs again when one of the keys is deleted or gets another type.
  bool ends_with_key = false;
  // Set when the command runs again: the key that was written and now has the type. The handler
  // then considers no other.
  std::optional<std::string_view> ready_key;
  // The handler's own notes, kept between the runs of one command. Empty at first.
  std::string memo;
};

// What runs beside a command, which decides how much memory it may take.
enum class Concurrency : unsigned char {
  kWriter,        // the writers of other shards
  kSharedWorker,  // many workers; after kTooLarge the command runs again with more memory
  kSoleWorker,    // no other worker with as much memory
};

struct Call {
  const Command& command;
  Arguments args;
  Reply& reply;
  Store& store;
  // The selected database. SELECT changes it; a script has a copy of its own.
  int& database;
  Session& session;
  // What happens only after the commit, such as PUBLISH.
  Effects& effects;
  // Null where a command cannot wait: inside MULTI, a script or ASH.BEGIN.
  Wait* wait = nullptr;
  // From the cluster's node that coordinates the command; it replaces the session's.
  const KeyFilter* filter = nullptr;
  bool is_in_script = false;
  const Handler* replacement = nullptr;  // runs instead of the command's handler
  Concurrency concurrency = Concurrency::kWriter;

  Key key(std::size_t position) const { return {database, args[position]}; }
  Allowance& allowance() const { return store.allowance(); }
  // The keys that the user may read with this command.
  KeyFilter visible_keys() const;

  // For a blocking command that has found nothing; it does not reply itself. It runs
  // again whenever one of the keys is written and has this type. At the timeout the server replies
  // with a null array. Where a command cannot wait, this replies with a null array at once.
  Status wait_for(Arguments keys, KeyType type, uint64_t timeout_ms) const {
    if (wait == nullptr) {
      reply.null_array();
      return {};
    }
    wait->keys.assign(keys.begin(), keys.end());
    wait->type = type;
    wait->timeout_ms = timeout_ms;
    return {};
  }
  // Whether a blocking command should pass over this key in this run.
  bool skips(std::string_view name) const {
    return wait != nullptr && wait->ready_key && *wait->ready_key != name;
  }

  // Whether it runs in a script that may have written, for WAIT: those writes are nowhere yet. They
  // cannot be told from the others of their batch.
  bool follows_script_writes() const { return is_in_script && store.has_writes(); }

  // For handlers that reply in a long loop: kTooLarge once the reply is over its limit, and the
  // errors of Allowance::spend().
  Status keep_going() const;
};

// Runs the handler. If it fails, or its reply is over the limit, its writes and effects are undone
// and its reply is discarded.
// The same happens if `was_cut_short`, which may be empty, returns true after the handler.
Status run_atomically(Call& call, const std::function<bool()>& was_cut_short = {});

// Runs a command inside EXEC or a script, with `database` selected. `command` accepts the count of
// `args`. If the command fails by its own fault, its writes are undone, the error is written to
// `reply`, and the result is ok. Any other failure is returned, and the caller must return it too.
Status run_nested(const Call& outer, const Command& command, Arguments args, int* database,
                  Reply* reply);

}  // namespace ashlar::redis
