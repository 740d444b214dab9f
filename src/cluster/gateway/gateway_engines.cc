// The commands about engines and their files, for the whole cluster.
#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/approximate_size.h"
#include "base/try.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/gateway/gateway_commands.h"
#include "server/admin/data_summary.h"
#include "server/run/client.h"

namespace ashlar::cluster::gateway_engines {
namespace {

using redis::Call;
using redis::Handler;
using redis::ReplyValue;
using Answers = std::vector<FanOut::Answer>;

constexpr std::string_view kKeyspaceTitle = "# Keyspace\r\n";
constexpr std::size_t kNumbersPerDatabase = 3;

bool is_for_gateway(const Call& call) {
  const redis::Route& route = redis::client_of(call).route;
  return route.is_gateway() || route.is_forwarded();
}

Result<Answers> ask_shards(const Call& call, const Words& command) {
  return FanOut(&view_of(call), &call).read({SlotRange::all()}, command);
}

// --- What a shard answers ---

Status shard_statistics(Call& call) {
  call.reply.bulk(redis::client_of(call).shard->database().statistics().to_json());
  return {};
}

// from, to
Status shard_size(Call& call) {
  const Engine& engine = redis::client_of(call).shard->engine();
  uint64_t bytes = 0;
  for (const auto& range : redis::stored_ranges_of(call.database, call.args[2], call.args[3])) {
    ASHLAR_TRY_ASSIGN(const uint64_t more, approximate_stored_size(engine, range));
    bytes += more;
  }
  call.reply.integer(static_cast<int64_t>(bytes));
  return {};
}

Status shard_keyspace(Call& call) {
  call.reply.array(kNumbersPerDatabase * redis::kDatabaseCount);
  for (int database = 0; database < redis::kDatabaseCount; ++database) {
    ASHLAR_TRY_ASSIGN(const auto summary, redis::summarize_store(call.store, database));
    for (const uint64_t number : {summary.keys, summary.expiring, summary.mean_ttl_ms})
      call.reply.integer(static_cast<int64_t>(number));
  }
  return {};
}

// --- From the shards' leaders ---

Status statistics(const Handler& handler, Call& call) {
  if (!is_for_gateway(call)) return handler(call);
  if (call.replacement == nullptr) return refuse_on_gateway(call.command);
  ASHLAR_TRY_ASSIGN(const Answers answers, ask_shards(call, {"ASH.PART", "STATS"}));
  call.reply.array(answers.size());
  for (const FanOut::Answer& answer : answers) call.reply.bulk(answer.reply.text);
  return {};
}

Status size(Call& call) {
  ASHLAR_TRY_ASSIGN(const Answers answers,
                    ask_shards(call, with_arguments({"ASH.PART", "SIZE"}, call.args.subspan(1))));
  call.reply.integer(sum_of_numbers(answers));
  return {};
}

Result<std::string> keyspace_line(const Answers& answers, std::size_t database) {
  int64_t keys = 0;
  int64_t expiring = 0;
  double total_ttl_ms = 0;
  for (const FanOut::Answer& answer : answers) {
    const std::span<const ReplyValue> all = answer.reply.items;
    if (all.size() != kNumbersPerDatabase * redis::kDatabaseCount) return unexpected_reply();
    const auto numbers = all.subspan(kNumbersPerDatabase * database);
    keys += numbers[0].number;
    expiring += numbers[1].number;
    total_ttl_ms += static_cast<double>(numbers[1].number) * static_cast<double>(numbers[2].number);
  }
  if (keys == 0) return std::string();
  const double mean_ttl_ms = total_ttl_ms / static_cast<double>(std::max<int64_t>(expiring, 1));
  return "db" + std::to_string(database) + ":keys=" + std::to_string(keys) +
         ",expires=" + std::to_string(expiring) +
         ",avg_ttl=" + std::to_string(static_cast<uint64_t>(mean_ttl_ms)) + "\r\n";
}

// Unless `waits`, it fails at once while a shard has no leader.
Result<std::string> keyspace_lines(const Call& call, bool waits) {
  if (call.replacement == nullptr) {
    return redis::command_error(redis::ErrorKind::kCrossShard,
                                "a gateway gives INFO keyspace only outside MULTI and scripts");
  }
  const auto topology = view_of(call).context.directory.topology();
  if (!waits && !topology->has_all_leaders()) return Patience::failure(Outcome::kLost);
  ASHLAR_TRY_ASSIGN(const Answers answers, ask_shards(call, {"ASH.PART", "KEYSPACE"}));
  std::string lines;
  for (std::size_t database = 0; std::cmp_less(database, redis::kDatabaseCount); ++database) {
    ASHLAR_TRY_ASSIGN(const std::string line, keyspace_line(answers, database));
    lines += line;
  }
  return lines;
}

// On a gateway, the handler leaves its last section, Keyspace, empty. If the shards cannot be
// asked, that section is left out, or is an error if the client has named it.
Status info(const Handler& handler, Call& call) {
  if (!is_for_gateway(call)) return handler(call);
  std::string text;
  redis::Reply bulk(&text, redis::Protocol::kResp2);
  Call inner{call.command, call.args, bulk, call.store, call.database, call.session, call.effects};
  ASHLAR_TRY(handler(inner));
  text.resize(text.size() - 2);
  text.erase(0, text.find('\n') + 1);
  if (text.ends_with(kKeyspaceTitle)) {
    const bool is_named = std::ranges::any_of(
        call.args, [](std::string_view word) { return is_word(word, "keyspace"); });
    const Result<std::string> lines = keyspace_lines(call, is_named);
    if (is_named) ASHLAR_TRY(lines.status());
    lines.ok() ? text.append(*lines) : text.erase(text.size() - kKeyspaceTitle.size());
  }
  call.reply.verbatim(text);
  return {};
}

// --- Of one node ---

Status save(const Handler& handler, Call& call) {
  if (!is_for_gateway(call)) return handler(call);
  return redis::command_error(redis::ErrorKind::kCrossShard,
                              "'" + std::string(call.command.name) +
                                  "' would cover only this node's shards; use ASH.CLUSTER BACKUP");
}

Status locate(Call& call) {
  Status status = call.command.handler(call);
  if (redis::kind_of(status) != redis::ErrorKind::kMoved) return status;
  return redis::command_error(redis::ErrorKind::kCrossShard,
                              "this node has no replica of the key's shard; use a node's --port");
}

}  // namespace
}  // namespace ashlar::cluster::gateway_engines

namespace ashlar::cluster {

void add_gateway_engine_commands(redis::CommandTable* table) {
  namespace run = gateway_engines;
  using redis::kNoKeys;
  // The wrappers can tell by Call::replacement that they may wait.
  const redis::Handler through_wrapper = [](redis::Call& call) {
    return call.command.handler(call);
  };
  table->handlers_of(ClusterRole::kInfo) = {{}, through_wrapper, run::info};
  table->handlers_of(ClusterRole::kStatistics) = {{}, through_wrapper, run::statistics};
  table->handlers_of(ClusterRole::kSave).wrapper = run::save;
  table->handlers_of(ClusterRole::kSize).gateway = run::size;
  table->handlers_of(ClusterRole::kLocate).gateway = run::locate;
  // They are estimates, and so wait neither for locks nor for the end of a split.
  constexpr redis::CommandFlags kPart = redis::kPeersOnly | redis::kAdmin | redis::kNoMulti |
                                        redis::kRead | redis::kSlow | redis::kFiltersSlots;
  table->add("cluster", {{"ash.part|stats", 2, kPart, "@ashlar", kNoKeys, run::shard_statistics,
                          "Internal: returns the statistics of the shard's engine."},
                         {"ash.part|size", 4, kPart, "@ashlar", kNoKeys, run::shard_size,
                          "Internal: estimates the stored bytes of a range on the shard."},
                         {"ash.part|keyspace", 2, kPart, "@ashlar", kNoKeys, run::shard_keyspace,
                          "Internal: counts the keys of each database on the shard."}});
}

}  // namespace ashlar::cluster
