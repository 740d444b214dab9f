// CONFIG GET, SET, REWRITE and RESETSTAT.
#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "commands/core/session.h"
#include "resp/numbers.h"
#include "server/admin/admin_families.h"
#include "server/admin/tunable_specs.h"
#include "server/state/saved_settings.h"

namespace ashlar::redis::config_commands {
namespace {

struct Parameter {
  std::string_view name;
  std::string_view alias;
  std::function<std::string()> get;
  // Checks a new value, and returns what applies it.
  std::function<Result<std::function<void()>>(std::string_view text)> prepare;
};

using Change = std::function<void()>;

constexpr char kRoleSetting[] = "replicaof";

std::string role_text(const std::optional<net::Address>& primary) {
  return primary ? primary->host + " " + std::to_string(primary->port) : "";
}

Parameter tunable(Tunables* tunables, const TunableSpec* spec) {
  return {spec->name, spec->alias, [=] { return spec->text_of(*tunables); },
          [=](std::string_view text) -> Result<Change> {
            ASHLAR_TRY_ASSIGN(const int64_t value, spec->parse(text, Units::kRedis));
            return Change([=] { spec->set(*tunables, value); });
          }};
}

// Can be "set" only to the value that it has.
Parameter fixed(std::string_view name, const std::string& value) {
  return {name, "", [=] { return value; },
          [=](std::string_view text) -> Result<Change> {
            if (text != value) return Status::invalid_argument("can't set immutable config");
            return Change([] {});
          }};
}

// Tunes an internal of Redis that no reply depends on. It is remembered, and has no effect.
Parameter inert(std::string_view name, std::string_view alias, int64_t initial,
                int64_t minimum = 0) {
  const auto stored = std::make_shared<int64_t>(initial);
  return {name, alias, [=] { return std::to_string(*stored); },
          [=](std::string_view text) -> Result<Change> {
            ASHLAR_TRY_ASSIGN(const int64_t value,
                              parse_setting(text, Units::kRedis, minimum, INT64_MAX));
            return Change([=] { *stored = value; });
          }};
}

// The same for "yes" or "no".
Parameter inert_switch(std::string_view name, bool initial) {
  const auto stored = std::make_shared<bool>(initial);
  return {name, "", [=] { return *stored ? "yes" : "no"; },
          [=](std::string_view text) -> Result<Change> {
            const bool value = is_word(text, "yes");
            if (value || is_word(text, "no")) return Change([=] { *stored = value; });
            return Status::invalid_argument("argument must be 'yes' or 'no'");
          }};
}

// Can be set, but not read.
Parameter primary_password(Tunables* tunables) {
  return {"masterauth", "primaryauth", [] { return ""; },
          [=](std::string_view text) -> Result<Change> {
            return Change([=, password = std::string(text)] {
              const Locked lock(tunables->mutex);
              tunables->primary_password = password;
            });
          }};
}

Parameter replica_host(ServerState* state) {
  return {"replica-announce-ip", "slave-announce-ip", [=] { return announced_host(*state); },
          [=](std::string_view text) -> Result<Change> {
            if (!text.empty()) ASHLAR_TRY(net::Address::check_host(text));
            return Change([=, host = std::string(text)] {
              const Locked lock(state->tunables.mutex);
              state->tunables.announced_host = host;
            });
          }};
}

Parameter latency_percentiles(Tunables* tunables) {
  const auto get = [=] {
    std::string text;
    for (const double percent : tunables->shown_percentiles()) {
      text.append(text.empty() ? "" : " ").append(percentile_text(percent));
    }
    return text;
  };
  const auto prepare = [=](std::string_view text) -> Result<Change> {
    constexpr std::size_t kMaximumTextBytes = 256;
    if (text.size() > kMaximumTextBytes) return Status::invalid_argument("too many percentiles");
    std::vector<double> percentiles;
    for (const std::string_view word : split_words(text)) {
      const double percent = percentiles.emplace_back(parse_double(word).value_or(-1));
      if (percent < 0 || percent > 100) {
        return Status::invalid_argument("a percentile must be between 0 and 100");
      }
    }
    return Change([=] {
      const Locked lock(tunables->mutex);
      tunables->percentiles = percentiles;
    });
  };
  return {"latency-tracking-info-percentiles", "", get, prepare};
}

// Is changed by REPLICAOF.
Parameter primary_address(const ServerState* state) {
  const auto get = [state] {
    std::string address;
    for (const auto& [name, value] : state->controls.describe_replication()) {
      if (name == "master_host") address = value;
      if (name == "master_port") address += " " + value;
    }
    return address;
  };
  return {kRoleSetting, "slaveof", get, [get](std::string_view text) -> Result<Change> {
            if (text == get()) return Change([] {});
            return Status::invalid_argument("use the REPLICAOF command");
          }};
}

std::vector<Parameter> fixed_parameters(const Settings& settings) {
  const bool syncs = settings.durability == Durability::kDisk;
  const std::string client_memory = std::to_string(settings.client_memory.value_or(0));
  std::string bind;
  for (const std::string& address : settings.bind) bind += (bind.empty() ? "" : " ") + address;
  return {
      fixed("dir", settings.dir),
      fixed("backup-dir", settings.backup_dir),
      fixed("aclfile", settings.users_file),
      fixed("acl-pubsub-default", "resetchannels"),
      fixed("masteruser", settings.primary_user),
      fixed("bind", bind),
      fixed("port", std::to_string(settings.port.value_or(0))),
      fixed("unixsocket", settings.unix_socket),
      fixed("durability", syncs ? "disk" : "process"),
      fixed("memory", std::to_string(settings.memory.value_or(0))),
      fixed("client-memory", client_memory),
      fixed("threads", std::to_string(settings.threads)),
      fixed("io-threads", std::to_string(settings.threads)),
      fixed("databases", std::to_string(kDatabaseCount)),
      fixed("save", ""),
      fixed("appendonly", "yes"),
      fixed("appendfsync", syncs ? "always" : "everysec"),
      // Memory does not limit the amount of data, and no key is ever evicted.
      fixed("maxmemory", "0"),
      fixed("maxmemory-policy", "noeviction"),
      fixed("maxmemory-clients", client_memory),
      fixed("cluster-enabled", settings.cluster.is_enabled() ? "yes" : "no"),
      fixed("daemonize", "no"),
      fixed("logfile", ""),
      fixed("replica-read-only", "yes"),
  };
}

std::vector<Parameter> inert_parameters() {
  return {
      inert("hash-max-listpack-entries", "hash-max-ziplist-entries", 128),
      inert("hash-max-listpack-value", "hash-max-ziplist-value", 64),
      inert("zset-max-listpack-entries", "zset-max-ziplist-entries", 128),
      inert("zset-max-listpack-value", "zset-max-ziplist-value", 64),
      inert("list-max-listpack-size", "list-max-ziplist-size", -2, INT32_MIN),
      inert("list-compress-depth", "", 0),
      inert("set-max-intset-entries", "", 512),
      inert("set-max-listpack-entries", "", 128),
      inert("set-max-listpack-value", "", 64),
      inert("stream-node-max-entries", "", 100),
      inert("stream-node-max-bytes", "", 4096),
      inert("hll-sparse-max-bytes", "", 3000),
      inert("maxmemory-samples", "", 5),
      inert("active-expire-effort", "", 1),
      inert("hz", "", 10),
      inert_switch("activerehashing", true),
      inert_switch("aof-use-rdb-preamble", true),
      inert_switch("sanitize-dump-payload", true),
      inert_switch("rdbcompression", true),
      inert_switch("lazyfree-lazy-expire", false),
      inert_switch("lazyfree-lazy-server-del", false),
      inert_switch("lazyfree-lazy-user-del", false),
      inert_switch("lazyfree-lazy-user-flush", false),
  };
}

std::vector<Parameter> all_parameters(ServerState* state) {
  std::vector<Parameter> parameters = fixed_parameters(state->settings);
  parameters.push_back(primary_password(&state->tunables));
  parameters.push_back(primary_address(state));
  parameters.push_back(replica_host(state));
  parameters.push_back(latency_percentiles(&state->tunables));
  for (Parameter& parameter : inert_parameters()) parameters.push_back(std::move(parameter));
  for (const TunableSpec& spec : tunable_specs()) {
    parameters.push_back(tunable(&state->tunables, &spec));
  }
  return parameters;
}

// Threads: any.
class Configuration {
 public:
  explicit Configuration(ServerState* state) : state_(*state) {}

  Status get(Call& call) {
    std::map<std::string_view, const Parameter*> found;
    for (const std::string_view pattern : call.args.subspan(2)) {
      for (const Parameter& parameter : parameters()) {
        for (const std::string_view name : {parameter.name, parameter.alias}) {
          ASHLAR_TRY_ASSIGN(const bool matches, matches_name(call, pattern, name));
          if (matches && !name.empty()) found[name] = &parameter;
        }
      }
    }
    call.reply.map(found.size());
    const Locked lock(mutex_);
    for (const auto& [name, parameter] : found) {
      call.reply.bulk(name);
      call.reply.bulk(parameter->get());
    }
    return {};
  }

  // Changes all or none.
  Status set(Call& call) {
    if (call.args.size() % 2 != 0) return syntax_error();
    std::vector<const Parameter*> named;
    for (std::size_t i = 2; i < call.args.size(); i += 2) {
      const std::string name = excerpt(call.args[i]);
      const Parameter* parameter = find(name);
      if (parameter == nullptr) {
        return command_error("ERR Unknown option or number of arguments for CONFIG SET - '" + name +
                             "'");
      }
      if (std::ranges::count(named, parameter) > 0) return refusal(name, "duplicate parameter");
      named.push_back(parameter);
    }
    std::vector<Change> changes;
    for (std::size_t i = 0; i < named.size(); ++i) {
      Result<Change> change = named[i]->prepare(call.args[3 + 2 * i]);
      if (!change.ok()) return refusal(excerpt(call.args[2 + 2 * i]), change.status().message());
      changes.push_back(std::move(*change));
    }
    const Locked lock(mutex_);
    for (std::size_t i = 0; i < named.size(); ++i) apply(*named[i], changes[i]);
    state_.controls.apply_tunables();
    call.reply.ok();
    return {};
  }

  Status rewrite(Call& call) {
    ASHLAR_TRY(save());
    call.reply.ok();
    return {};
  }

  Status restore_role() {
    Settings& settings = state_.settings;
    configured_role_ = role_text(settings.primary);
    const Locked file_lock(file_mutex_);
    ASHLAR_TRY_ASSIGN(saved_, load_setting_changes(settings));
    const auto role = saved_.find(kRoleSetting);
    if (role == saved_.end() || !is_applicable_role(role->second)) return {};
    settings.primary.reset();
    if (const std::vector<std::string_view> words = split_words(role->second.value);
        !words.empty()) {
      ASHLAR_TRY_ASSIGN(settings.primary, net::Address::make(words.front(), words.back()));
    }
    return {};
  }

  Status store_role(const std::optional<net::Address>& primary) {
    const Locked file_lock(file_mutex_);
    SettingChanges changes = saved_;
    changes[kRoleSetting] = {configured_role_, role_text(primary)};
    if (role_text(primary) == configured_role_) changes.erase(kRoleSetting);
    if (changes == saved_ && is_saved_) return {};
    return store(std::move(changes));
  }

  // A change that no longer applies is removed, so that it cannot come back later.
  void restore_settings() {
    const Locked file_lock(file_mutex_);
    if (saved_.empty()) return;
    const auto is_outdated = [this](const auto& saved) {
      const bool applies = saved.first == kRoleSetting ? is_applicable_role(saved.second)
                                                       : restore(saved.first, saved.second);
      state_.log(LogLevel::kInfo,
                 applies ? "a stored setting applies" : "a stored setting is outdated",
                 {{"setting", saved.first}, {"value", saved.second.value}});
      return !applies;
    };
    const Status stored = std::erase_if(saved_, is_outdated) == 0 ? Status() : store(saved_);
    if (!stored.ok()) {
      state_.log(LogLevel::kWarning, "outdated settings were not removed",
                 {{"error", stored.to_string()}});
    }
    state_.controls.apply_tunables();
  }

 private:
  void apply(const Parameter& parameter, const Change& change) ASHLAR_REQUIRES(mutex_) {
    const auto [noted, is_first] = changes_.try_emplace(std::string(parameter.name));
    // A reload may have set it since the last change.
    if (is_first || noted->second.value != parameter.get()) {
      noted->second.configured = parameter.get();
    }
    change();
    noted->second.value = parameter.get();
  }

  bool is_applicable_role(const SettingChange& role) const {
    return role.configured == configured_role_ && !state_.settings.cluster.is_enabled();
  }

  bool restore(std::string_view name, const SettingChange& saved) {
    const Parameter* const parameter = find(name);
    const Locked lock(mutex_);
    if (parameter == nullptr || parameter->get() != saved.configured) return false;
    const Result<Change> change = parameter->prepare(saved.value);
    if (change.ok()) apply(*parameter, *change);
    return change.ok();
  }

  Status save() {
    const Locked file_lock(file_mutex_);
    SettingChanges changes;
    {
      const Locked lock(mutex_);
      changes = changes_;
      std::erase_if(changes, [this](const auto& change) {
        const auto& [configured, value] = change.second;
        return value == configured || value != find(change.first)->get();
      });
    }
    if (saved_.contains(kRoleSetting)) changes[kRoleSetting] = saved_[kRoleSetting];
    return store(std::move(changes));
  }

  Status store(SettingChanges changes) ASHLAR_REQUIRES(file_mutex_) {
    if (is_saved_) in_file_ = saved_;
    saved_ = std::move(changes);
    Status stored = store_setting_changes(state_.settings, saved_);
    if (!stored.is(StatusCode::kNoSpace)) in_file_.reset();
    // On a full disk, a failover that is given up returns to the role that is still stored.
    is_saved_ = stored.ok() || in_file_ == saved_;
    return is_saved_ ? Status() : stored;
  }

  static Status refusal(const std::string& name, std::string_view reason) {
    return command_error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " +
                         std::string(reason));
  }

  // The list is made at its first use, when the server has filled in its port and its defaults.
  const std::vector<Parameter>& parameters() {
    std::call_once(listed_, [this] { parameters_ = all_parameters(&state_); });
    return parameters_;
  }

  const Parameter* find(std::string_view name) {
    for (const Parameter& parameter : parameters()) {
      if (is_word(name, parameter.name) || (!name.empty() && is_word(name, parameter.alias))) {
        return &parameter;
      }
    }
    return nullptr;
  }

  ServerState& state_;
  std::once_flag listed_;
  std::vector<Parameter> parameters_;
  std::string configured_role_;  // constant once the server accepts clients
  Mutex file_mutex_;             // held while the file is written; taken before `mutex_`
  Mutex mutex_;                  // held while the values of parameters are read or changed
  SettingChanges changes_ ASHLAR_GUARDED_BY(mutex_);
  // What the file should hold, and whether the last attempt to write it has succeeded.
  SettingChanges saved_ ASHLAR_GUARDED_BY(file_mutex_);
  std::optional<SettingChanges> in_file_ ASHLAR_GUARDED_BY(file_mutex_);  // after kNoSpace
  bool is_saved_ ASHLAR_GUARDED_BY(file_mutex_) = true;
};

Status resetstat(ServerState& state, Call& call) {
  ServerCounters& totals = state.counters;
  for (auto* counter : {&totals.connections,
                        &totals.rejected_connections,
                        &totals.evicted_clients,
                        &totals.protocol_errors,
                        &totals.error_replies,
                        &totals.input_bytes,
                        &totals.output_bytes,
                        &totals.batches,
                        &totals.writes,
                        &totals.worker_commands,
                        &totals.transaction_conflicts,
                        &totals.swept_collections,
                        &totals.rank_indexes_built,
                        &totals.full_copies,
                        &totals.resumptions,
                        &totals.refused_resumptions,
                        &totals.commit_ns,
                        &totals.request_ns,
                        &totals.optimistic_runs,
                        &totals.optimistic_conflicts}) {
    *counter = 0;
  }
  totals.keyspace_hits = totals.keyspace_misses = totals.expired_keys = 0;
  totals.expired_fields = totals.slow_subscribers = 0;
  call.session.lookups = {};
  totals.errors.clear();
  totals.commit_latencies.clear();
  totals.request_latencies.clear();
  for_each_command(*state.commands, [](const Command& command) {
    CommandCounters& own = command.counters;
    for (auto* counter : {&own.calls, &own.nanoseconds, &own.rejected, &own.failed}) *counter = 0;
    own.latencies.clear();
  });
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::config_commands

namespace ashlar::redis {

std::string percentile_text(double percent) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.begin(), text.end(), percent).ptr};
}

void add_config_commands(ServerState* state) {
  const auto configuration = std::make_shared<config_commands::Configuration>(state);
  state->controls.restore_role = [=] { return configuration->restore_role(); };
  state->controls.restore_settings = [=] { configuration->restore_settings(); };
  state->controls.store_role = [=](const auto& primary) {
    return configuration->store_role(primary);
  };
  constexpr CommandFlags kFlags = kAdmin | kNoScript;
  state->commands->add("server",
                       {
                           {"config|get", -3, kFlags, "", kNoKeys,
                            [=](Call& call) { return configuration->get(call); },
                            "Gives the settings whose names match the patterns."},
                           // Secret, because operators of Redis try to set passwords with it.
                           {"config|set", -4, kFlags | kSecret, "", kNoKeys,
                            [=](Call& call) { return configuration->set(call); },
                            "Changes settings until the server stops.",
                            cluster_role(ClusterRole::kSetConfiguration, RequestPolicy::kAllNodes,
                                         ResponsePolicy::kAllSucceeded)},
                           {"config|rewrite", 2, kFlags | kSlow, "", kNoKeys,
                            [=](Call& call) { return configuration->rewrite(call); },
                            "Keeps the changed settings across restarts."},
                           {"config|resetstat", 2, kFlags, "", kNoKeys,
                            with_state(state, config_commands::resetstat),
                            "Sets the server's counters in INFO to zero."},
                       });
}

}  // namespace ashlar::redis
