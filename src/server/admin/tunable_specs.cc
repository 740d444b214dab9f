#include "server/admin/tunable_specs.h"

#include <charconv>
#include <cmath>
#include <optional>
#include <string>

#include "commands/core/arguments.h"
#include "resp/numbers.h"
#include "server/state/event_setting.h"

namespace ashlar::redis {
namespace {

std::optional<double> bytes_per_unit(std::string_view unit, Units units) {
  if (unit.empty() || is_word(unit, "b")) return 1;
  const std::size_t index = std::string_view("kmgt").find(to_lower(unit.substr(0, 1)));
  const std::string_view rest = unit.substr(1);
  if (index == std::string_view::npos) return std::nullopt;
  if (!rest.empty() && !is_word(rest, "b") && !is_word(rest, "ib")) return std::nullopt;
  return std::pow(units == Units::kRedis && rest.empty() ? 1000 : 1024, index + 1);
}

std::optional<int64_t> size_in_bytes(std::string_view text, Units units) {
  double number = 0;
  const char* begin = text.data();
  const char* end = begin + text.size();
  const auto [unit, error] = std::from_chars(begin, end, number, std::chars_format::fixed);
  if (error != std::errc()) return std::nullopt;
  const std::optional<double> factor = bytes_per_unit({unit, end}, units);
  if (!factor || !(number >= 0 && number * *factor < 0x1p63)) return std::nullopt;
  return static_cast<int64_t>(number * *factor);
}

}  // namespace

Result<int64_t> parse_setting(std::string_view text, Units units, int64_t minimum,
                              int64_t maximum) {
  std::optional<int64_t> value = parse_integer(text);
  if (!value && units != Units::kNone) value = size_in_bytes(text, units);
  if (!value) {
    return Status::invalid_argument(units == Units::kNone
                                        ? "argument couldn't be parsed into an integer"
                                        : "argument must be a memory value");
  }
  if (*value < minimum || *value > maximum) {
    return Status::invalid_argument("argument must be between " + std::to_string(minimum) +
                                    " and " + std::to_string(maximum) + " inclusive");
  }
  return *value;
}

Result<int64_t> TunableSpec::parse(std::string_view text, Units size_units) const {
  if (from_text != nullptr) return from_text(text);
  if (unit != "yes|no") {
    return parse_setting(text, unit == "SIZE" ? size_units : Units::kNone, minimum, maximum);
  }
  if (is_word(text, "yes") || is_word(text, "no")) return int64_t{is_word(text, "yes") ? 1 : 0};
  return Status::invalid_argument("argument must be 'yes' or 'no'");
}

std::string TunableSpec::text_of(const Tunables& tunables) const {
  if (to_text != nullptr) return to_text(get(tunables));
  if (unit != "yes|no") return std::to_string(get(tunables));
  return get(tunables) != 0 ? "yes" : "no";
}

// The `get` and `set` of one member of Tunables.
#define ASHLAR_TUNABLE(member)                                                           \
  [](const Tunables& tunables) { return static_cast<int64_t>(tunables.member.load()); }, \
      [](Tunables& tunables, int64_t value) { tunables.member = value; }

std::span<const TunableSpec> tunable_specs() {
  // No duration overflows when it is converted to nanoseconds.
  static constexpr TunableSpec kSpecs[] = {
      {"maxclients", "", "COUNT", 1, INT32_MAX, ASHLAR_TUNABLE(max_clients),
       "refuse connections beyond this number"},
      {"timeout", "", "SECONDS", 0, INT32_MAX, ASHLAR_TUNABLE(idle_timeout_s),
       "close a client that is idle for so long; 0: never"},
      {"proto-max-bulk-len", "", "SIZE", 1 << 20, INT64_MAX, ASHLAR_TUNABLE(max_bulk_bytes),
       "largest argument and string"},
      {"chunk-strings", "", "yes|no", 0, 1, ASHLAR_TUNABLE(chunks_strings),
       "EXPIRE and JSON edits write only a part of a large string; not for change feeds"},
      {"transaction-time-limit", "", "MS", 1, INT32_MAX, ASHLAR_TUNABLE(transaction_age_ms),
       "roll back an ASH.BEGIN that is open for so long"},
      {"snapshot-time-limit", "", "MS", 1, INT32_MAX, ASHLAR_TUNABLE(snapshot_age_ms),
       "end an ASH.BEGIN READONLY that is open for so long"},
      {"lua-time-limit", "busy-reply-threshold", "MS", 0, INT32_MAX,
       ASHLAR_TUNABLE(scripts.time_ms), "stop a script that runs for so long; 0: never"},
      {"lua-memory-limit", "", "SIZE", 1 << 20, int64_t{1} << 40,
       ASHLAR_TUNABLE(scripts.memory_bytes), "memory that a script may use"},
      {"slowlog-log-slower-than", "", "US", -1, int64_t{1} << 50,
       ASHLAR_TUNABLE(slow_log_threshold_us), "record commands that take so long; -1: none"},
      {"slowlog-max-len", "", "COUNT", 0, INT32_MAX, ASHLAR_TUNABLE(slow_log_length),
       "entries that the slow log keeps"},
      {"latency-monitor-threshold", "", "MS", 0, INT32_MAX, ASHLAR_TUNABLE(latency_threshold_ms),
       "LATENCY records events that take so long; 0: none"},
      {"latency-tracking", "", "yes|no", 0, 1, ASHLAR_TUNABLE(shows_latencies),
       "show percentiles of latency in INFO"},
      {"acllog-max-len", "", "COUNT", 0, 10'000, ASHLAR_TUNABLE(denial_log_length),
       "entries that ACL LOG keeps"},
      {"replica-priority", "slave-priority", "NUMBER", 0, INT32_MAX,
       ASHLAR_TUNABLE(replica_priority), "Sentinel promotes the replica with the lowest; 0: never"},
      {"replica-announce-port", "slave-announce-port", "PORT", 0, UINT16_MAX,
       ASHLAR_TUNABLE(announced_port),
       "the port by which the primary lists this replica; 0: its own"},
      {"replica-serve-stale-data", "slave-serve-stale-data", "yes|no", 0, 1,
       ASHLAR_TUNABLE(serves_stale_data), "answer reads while the link to the primary is down"},
      {"notify-keyspace-events", "", "CLASSES", 0, 0, ASHLAR_TUNABLE(keyspace_events),
       "keyspace events to publish, in Redis's letters", parse_event_setting, format_event_setting},
      {"tracking-table-max-keys", "", "COUNT", 0, INT64_MAX, ASHLAR_TUNABLE(tracked_keys),
       "keys that CLIENT TRACKING remembers; 0: as many as fit"},
      {"repl-backlog-size", "", "SIZE", 0, int64_t{1} << 50, ASHLAR_TUNABLE(backlog_bytes),
       "old WAL to keep on disk for replicas and change feeds"},
      {"repl-timeout", "", "SECONDS", 1, INT32_MAX, ASHLAR_TUNABLE(link_timeout_s),
       "close a replication link that is silent for so long"},
      {"sync-replicas", "min-replicas-to-write", "COUNT", 0, INT16_MAX,
       ASHLAR_TUNABLE(sync_replicas),
       "acknowledge a write only when so many replicas have it on disk"},
      {"sync-timeout", "", "MS", 1, INT32_MAX, ASHLAR_TUNABLE(sync_timeout_ms),
       "answer UNCERTAIN if those replicas take longer"},
      {"cluster-log-size", "", "SIZE", 16 << 10, int64_t{1} << 40, ASHLAR_TUNABLE(raft_log_bytes),
       "Raft log to keep for each shard"},
      {"cluster-rebuild-after", "", "SECONDS", 0, INT32_MAX, ASHLAR_TUNABLE(rebuild_after_s),
       "rebuild the replicas of a node that is down for so long; 0: never"},
  };
  return kSpecs;
}

#undef ASHLAR_TUNABLE

}  // namespace ashlar::redis
