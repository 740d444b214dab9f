// Creates a database in memory: the usual engine, on an Env that has no real files.
#include <algorithm>
#include <string>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "base/try.h"
#include "db/memory/memory_plan.h"
#include "env/memory_env.h"
#include "env/posix/posix_env.h"

namespace ashlar {

Result<std::unique_ptr<Database>> Database::memory(const MemoryOptions& options) {
  // Less would leave too little beside the WAL and the space that deletions need.
  constexpr uint64_t kMinimumSizeLimit = uint64_t{4} << 20;
  constexpr uint64_t kSizeLimitPerBudget = 4;
  Env& host = *real_env();
  const uint64_t size_limit = options.size_limit
                                  ? *options.size_limit
                                  : choose_memory_budget(std::nullopt, host.process_memory());
  if (size_limit < kMinimumSizeLimit) {
    return Status::invalid_argument("the size limit is " + std::to_string(size_limit) +
                                    " bytes; the minimum is " + std::to_string(kMinimumSizeLimit));
  }
  const EngineHosting hosting{.memory_env = new_memory_env(host, size_limit)};
  Options engine_options;
  engine_options.memory_budget = options.memory_budget.value_or(
      std::max<uint64_t>(size_limit / kSizeLimitPerBudget, Options::kMinimumMemoryBudget));
  engine_options.durability = Durability::kProcess;
  engine_options.scrub_bytes_per_second = 0;
  engine_options.logger = options.logger;
  engine_options.listener = options.listener;
  engine_options.env = hosting.memory_env.get();
  return DatabaseInternals::on_engine(
      Engine::open(std::string(kMemoryFolder), engine_options, Engine::Role::kLeader, hosting),
      options.logger);
}

Result<std::unique_ptr<Database>> Database::memory() {
  return memory({});
}

}  // namespace ashlar
