// The commands of Lua scripts and functions.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "commands/core/command_table.h"
#include "commands/script/script_cache.h"

namespace ashlar::redis {

// Read at the start of each script.
struct ScriptLimits {
  std::atomic<uint64_t> time_ms{5000};
  std::atomic<uint64_t> memory_bytes{uint64_t{64} << 20};
};

// Receives redis.log(); `level` is 0 (debug) to 3 (warning).
using ScriptLog = std::function<void(int level, std::string_view message)>;

// The handlers own the interpreter. Scripts call the commands of `table`. `limits` must outlive it.
// Returns the cache of EVALSHA.
std::shared_ptr<script_commands::ScriptCache> add_script_commands(CommandTable* table,
                                                                  const ScriptLimits* limits,
                                                                  ScriptLog log);

}  // namespace ashlar::redis
