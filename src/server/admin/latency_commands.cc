// LATENCY and its subcommands.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/admin/admin_families.h"

namespace ashlar::redis::latency_commands {
namespace {

using Sample = LatencyLog::Sample;
using Series = LatencyLog::Series;

Status latest(ServerState& state, Call& call) {
  const LatencyLog::Events events = state.latency_log.events();
  call.reply.array(events.size());
  for (const auto& [name, series] : events) {
    call.reply.array(4);
    call.reply.bulk(name);
    call.reply.integer(series.samples.back().time_s);
    call.reply.integer(series.samples.back().duration_ms);
    call.reply.integer(series.longest_ms);
  }
  return {};
}

Status history(ServerState& state, Call& call) {
  const Series series = state.latency_log.events()[call.args[2]];
  call.reply.array(series.samples.size());
  for (const Sample& sample : series.samples) {
    call.reply.array(2);
    call.reply.integer(sample.time_s);
    call.reply.integer(sample.duration_ms);
  }
  return {};
}

Status reset(ServerState& state, Call& call) {
  const Arguments names = call.args.subspan(2);
  int64_t erased = 0;
  for (const auto& [name, series] : state.latency_log.events()) {
    const bool is_named = names.empty() || std::ranges::count(names, name) > 0;
    if (is_named && state.latency_log.erase(name)) ++erased;
  }
  call.reply.integer(erased);
  return {};
}

std::string summary_of(std::string_view name, const Series& series) {
  const auto [low, high] = std::ranges::minmax(series.samples, {}, &Sample::duration_ms);
  return std::string(name) + " - high " + std::to_string(high.duration_ms) + " ms, low " +
         std::to_string(low.duration_ms) + " ms (all time high " +
         std::to_string(series.longest_ms) + " ms)\n";
}

// One column for each sample, oldest first.
Status graph(ServerState& state, Call& call) {
  constexpr int64_t kRows = 8;
  const Series series = state.latency_log.events()[call.args[2]];
  if (series.samples.empty()) {
    return command_error("ERR No samples available for event '" + excerpt(call.args[2]) + "'");
  }
  const int64_t high_ms = std::ranges::max(series.samples, {}, &Sample::duration_ms).duration_ms;
  std::string text = summary_of(call.args[2], series);
  for (int64_t row = kRows - 1; row >= 0; --row) {
    for (const Sample& sample : series.samples) {
      text += sample.duration_ms * kRows > high_ms * row ? '#' : ' ';
    }
    text += '\n';
  }
  call.reply.verbatim(text);
  return {};
}

Status doctor(ServerState& state, Call& call) {
  std::string text;
  for (const auto& [name, series] : state.latency_log.events()) {
    text += summary_of(name, series);
    text += name == "commit" ? "Commits wait for the disk, for replicas or for compactions.\n"
                             : "SLOWLOG GET lists the slow commands.\n";
  }
  if (state.tunables.latency_threshold_ms == 0) {
    text += "The latency monitor is off. Turn it on with CONFIG SET latency-monitor-threshold.\n";
  }
  call.reply.verbatim(text.empty() ? "No event has reached latency-monitor-threshold.\n" : text);
  return {};
}

// False if the command has not run, in which case nothing is written.
bool reply_histogram(const Command& command, Reply& reply) {
  std::vector<std::pair<uint64_t, uint64_t>> rows;  // a bound, and the calls below it
  uint64_t calls = 0;
  for (std::size_t bucket = 0; bucket < LatencyHistogram::kBuckets; ++bucket) {
    const uint64_t count = command.counters.latencies.count(bucket);
    calls += count;
    if (count > 0) rows.emplace_back(LatencyHistogram::bound_ns(bucket) / 1000, calls);
  }
  if (calls == 0) return false;
  reply.bulk(command.name);
  reply.map(2);
  reply.bulk("calls");
  reply.integer(static_cast<int64_t>(calls));
  reply.bulk("histogram_usec");
  reply.map(rows.size());
  for (const auto& [bound_us, count] : rows) {
    reply.integer(static_cast<int64_t>(bound_us));
    reply.integer(static_cast<int64_t>(count));
  }
  return true;
}

Status histogram(ServerState& state, Call& call) {
  std::map<std::string_view, const Command*> chosen;
  const auto choose = [&](const Command& command) { chosen[command.name] = &command; };
  if (call.args.size() == 2) for_each_command(*state.commands, choose);
  for (const std::string_view name : call.args.subspan(2)) {
    ASHLAR_TRY(call.keep_going());
    const Command* const command = state.commands->find(name);
    if (command == nullptr) continue;
    choose(*command);
    for (const Command* subcommand : command->subcommands) choose(*subcommand);
  }
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  for (const auto& [name, command] : chosen) {
    if (reply_histogram(*command, call.reply)) ++count;
  }
  call.reply.insert_map(begin, count);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::latency_commands

namespace ashlar::redis {

void add_latency_commands(ServerState* state) {
  namespace run = latency_commands;
  constexpr CommandFlags kReport = kAdmin | kNoScript | kNondeterministic;
  constexpr ClusterPolicy kEach = cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kSpecial);
  state->commands->add(
      "server", {{"latency|latest", 2, kReport, "", kNoKeys, with_state(state, run::latest),
                  "Gives the newest sample of each event.", kEach},
                 {"latency|history", 3, kReport, "", kNoKeys, with_state(state, run::history),
                  "Gives the samples of an event.", kEach},
                 {"latency|graph", 3, kReport, "", kNoKeys, with_state(state, run::graph),
                  "Draws the samples of an event.", kEach},
                 {"latency|doctor", 2, kReport, "", kNoKeys, with_state(state, run::doctor),
                  "Summarizes the events.", kEach},
                 {"latency|histogram", -2, kReport, "", kNoKeys, with_state(state, run::histogram),
                  "Gives the distribution of each command's durations.", kEach},
                 {"latency|reset", -2, kAdmin | kNoScript, "", kNoKeys,
                  with_state(state, run::reset), "Forgets the samples of some or all events.",
                  cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kAllSucceeded)}});
}

}  // namespace ashlar::redis
