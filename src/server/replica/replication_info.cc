// The Replication section of INFO, with Redis's names where the meaning is the same. Offsets count
// commits, not bytes.
#include <algorithm>

#include "feed/token.h"
#include "server/replica/replication_commands.h"

namespace ashlar::redis::replication_info {
namespace {

using std::to_string;

std::string seconds_of(uint64_t milliseconds) {
  return to_string(milliseconds / 1000) + "." + to_string(1000 + milliseconds % 1000).substr(1);
}

uint64_t excess(uint64_t number, uint64_t over) {
  return number - std::min(number, over);
}

std::string seconds_since(uint64_t then_ns) {
  return then_ns == 0 ? "-1" : to_string(excess(steady_ns(), then_ns) / 1'000'000'000);
}

void describe_link(const LinkStatus& link, const Engine& engine, InfoFields* fields) {
  using Phase = LinkStatus::Phase;
  const bool is_up = link.phase == Phase::kStreaming;
  const bool is_copying = link.phase == Phase::kCopying || link.phase == Phase::kVerifying;
  const SequenceNumber last = engine.last_visible();
  const uint64_t lag_commits = excess(link.primary_last, last);
  // While the link is down, the data is as old as the last contact.
  const bool is_current = (is_up && lag_commits == 0) || link.applied_ms == 0;
  fields->insert(
      fields->end(),
      {{"master_host", link.primary.host},
       {"master_port", to_string(link.primary.port)},
       {"master_link_status", is_up ? "up" : "down"},
       {"master_last_io_seconds_ago", seconds_since(link.last_input_ns)},
       {"master_sync_in_progress", is_copying ? "1" : "0"},
       {"slave_read_repl_offset", to_string(last)},
       {"slave_repl_offset", to_string(last)},
       {"slave_read_only", "1"},
       {"lag_commits", to_string(lag_commits)},
       {"lag_seconds", seconds_of(is_current ? 0 : excess(engine.now_ms(), link.applied_ms))},
       {"clock_ahead_of_master_ms", to_string(link.clock_ahead_ms)}});
  if (is_copying) {
    const uint64_t per_mille = 1000 * link.copied_bytes / std::max<uint64_t>(link.total_bytes, 1);
    fields->insert(
        fields->end(),
        {{"master_sync_phase", link.phase == Phase::kCopying ? "transfer" : "verify"},
         {"master_sync_total_bytes", to_string(link.total_bytes)},
         {"master_sync_read_bytes", to_string(link.copied_bytes)},
         {"master_sync_left_bytes", to_string(excess(link.total_bytes, link.copied_bytes))},
         {"master_sync_perc", to_string(per_mille / 10) + "." + to_string(per_mille % 10)}});
  }
  if (is_up) return;
  fields->emplace_back("master_link_down_since_seconds", seconds_since(link.down_since_ns));
  fields->emplace_back("master_link_error", link.error);
}

std::string describe_replica(const ReplicaStatus& replica, SequenceNumber last) {
  std::string line = "ip=" + replica.address.host + ",port=" + to_string(replica.address.port) +
                     ",state=" + (replica.is_streaming ? "online" : "send_bulk") +
                     ",offset=" + to_string(replica.ack.applied) +
                     ",lag=" + to_string(replica.lag_ms / 1000) +
                     ",durable_offset=" + to_string(replica.ack.durable) +
                     ",lag_commits=" + to_string(excess(last, replica.ack.applied)) +
                     ",lag_seconds=" + seconds_of(replica.lag_ms);
  if (replica.is_streaming) return line;
  return line + ",sent_bytes=" + to_string(replica.sent_bytes) +
         ",total_bytes=" + to_string(replica.total_bytes);
}

}  // namespace
}  // namespace ashlar::redis::replication_info

namespace ashlar::redis {

InfoFields describe_replication(const ServerState& state, const Replication& replication) {
  constexpr const char* kFailoverPhases[] = {"no-failover", "waiting-for-sync",
                                             "failover-in-progress"};
  const Engine& engine = state.shard->engine();
  const std::optional<LinkStatus> link = replication.link_status();
  InfoFields fields{{"role", link ? "slave" : "master"}};
  if (link) {
    replication_info::describe_link(*link, engine, &fields);
    fields.emplace_back("slave_priority", std::to_string(state.tunables.replica_priority));
  }
  const std::vector<ReplicaStatus> replicas = replication.replicas().list();
  const SequenceNumber last = engine.last_visible();
  fields.emplace_back("connected_slaves", std::to_string(replicas.size()));
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    fields.emplace_back("slave" + std::to_string(i),
                        replication_info::describe_replica(replicas[i], last));
  }
  const History history = engine.history();
  const std::string epoch =
      token_of({history.epochs.empty() ? history.origin : history.epochs.back().id, 0});
  // Clients expect 40 hexadecimal digits.
  std::string id = epoch.substr(0, epoch.find('-'));
  id.resize(40, '0');
  fields.insert(fields.end(),
                {{"master_failover_state",
                  kFailoverPhases[static_cast<std::size_t>(replication.failover_phase())]},
                 {"master_replid", id},
                 {"master_repl_offset", std::to_string(last)},
                 {"repl_backlog_active",
                  history.epochs.empty() || state.tunables.backlog_bytes == 0 ? "0" : "1"},
                 {"repl_backlog_size", std::to_string(state.tunables.backlog_bytes)}});
  return fields;
}

}  // namespace ashlar::redis
