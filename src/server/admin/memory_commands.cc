// The subcommands of MEMORY that concern the whole server.
#include <malloc.h>

#include <cstdint>
#include <string>
#include <utility>

#include "server/admin/admin_families.h"
#include "server/admin/data_summary.h"

namespace ashlar::redis::memory_commands {
namespace {

Result<uint64_t> count_all_keys(const ServerState& state, const Call& call) {
  uint64_t keys = 0;
  for (int database = 0; database < kDatabaseCount; ++database) {
    ASHLAR_TRY_ASSIGN(const KeySummary summary, summarize_keys(state, call.store, database));
    keys += summary.keys;
  }
  return keys;
}

Status stats(ServerState& state, Call& call) {
  const Statistics engine = summarize_engines(state);
  const MemoryUse use = summarize_memory(state, engine);
  ASHLAR_TRY_ASSIGN(const uint64_t keys, count_all_keys(state, call));
  const std::pair<std::string_view, uint64_t> counts[] = {
      {"peak.allocated", use.peak_bytes},
      {"total.allocated", use.used_bytes},
      {"replication.backlog", 0},  // it is on disk
      {"clients.normal", use.client_bytes},
      {"overhead.total", use.client_bytes},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : engine.memory_used / keys},
      {"dataset.bytes", engine.memory_used},
      {"ashlar.budget", engine.memory_budget},
      {"ashlar.memtables", engine.memtable_bytes}};
  const auto ratio = [](uint64_t part, uint64_t whole) {
    return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
  };
  const std::pair<std::string_view, double> ratios[] = {
      {"dataset.percentage", 100 * ratio(engine.memory_used, use.used_bytes)},
      {"peak.percentage", 100 * ratio(use.used_bytes, use.peak_bytes)},
      {"fragmentation", ratio(use.resident_bytes, use.used_bytes)}};
  call.reply.map(std::size(counts) + std::size(ratios));
  for (const auto& [name, value] : counts) {
    call.reply.bulk(name);
    call.reply.integer(static_cast<int64_t>(value));
  }
  for (const auto& [name, value] : ratios) {
    call.reply.bulk(name);
    call.reply.real(value);
  }
  return {};
}

Status doctor(ServerState& state, Call& call) {
  const Statistics engine = summarize_engines(state);
  const auto line = [](const std::string& subject, uint64_t used, uint64_t limit) {
    return subject + " " + std::to_string(used >> 20) + " of " + std::to_string(limit >> 20) +
           " MiB.\n";
  };
  call.reply.verbatim(line("The engine uses", engine.memory_used, engine.memory_budget) +
                      line("Clients use", state.gauges.client_memory_bytes,
                           state.settings.client_memory.value_or(0)));
  return {};
}

Status purge(Call& call) {
  malloc_trim(0);
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::memory_commands

namespace ashlar::redis {

void add_memory_commands(ServerState* state) {
  namespace run = memory_commands;
  constexpr ClusterPolicy kEach = cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kSpecial);
  state->commands->add(
      "server",
      {{"memory|stats", 2, kNondeterministic, "", kNoKeys, with_state(state, run::stats),
        "Tells what the memory is used for.", kEach},
       {"memory|doctor", 2, kNondeterministic, "", kNoKeys, with_state(state, run::doctor),
        "Compares the memory in use with its limits.", kEach},
       {"memory|purge", 2, kSlow, "", kNoKeys, run::purge,
        "Returns the allocator's free memory to the system.",
        cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kAllSucceeded)}});
}

}  // namespace ashlar::redis
