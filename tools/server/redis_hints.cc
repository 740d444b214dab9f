#include "tools/server/redis_hints.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <sstream>

#include "tools/server/configuration.h"

namespace ashlar::redis {
namespace {

struct Counterpart {
  std::string_view names;  // each between blanks; one that ends with a dash is a family
  std::string_view advice;
};

constexpr auto kCounterparts = std::to_array<Counterpart>({
    {" appendonly appendfsync no-appendfsync-on-rewrite aof- auto- ",
     "every write is logged, and --durability disk or process says when it is acknowledged"},
    {" save rdbcompression rdbchecksum rdb- stop-writes-on-bgsave-error ",
     "data is always on disk (see --durability), and BGSAVE adds a backup to --backup-dir"},
    {" dbfilename appendfilename appenddirname ",
     "use --dir, and load Redis's data with 'ashlar FOLDER import'"},
    {" maxmemory-clients client-output-buffer-limit client-query-buffer-limit ",
     "use --client-memory"},
    {" maxmemory maxmemory- ", "use --memory, which does not limit the data and evicts no keys"},
    {" daemonize pidfile supervised ",
     "the server stays in the foreground, so use the systemd unit ashlar-server.service"},
    {" requirepass ", "use --password-file"},
    {" masterauth primaryauth ", "use --primary-password-file"},
    {" masteruser primaryuser ", "use --primary-user"},
    {" aclfile user rename-command ", "use --users-file"},
    {" protected-mode ", "use --password-file or --allow-remote-without-password"},
    {" unixsocket unixsocketperm ", "use --unix-socket"},
    {" loglevel ", "use --log-level"},
    {" logfile syslog- ", "the log goes to standard error (see --log-format)"},
    {" io-threads io-threads-do-reads ", "use --threads"},
    {" slaveof replicaof ", "use --replicaof HOST:PORT"},
    {" min-slaves-to-write min-replicas-max-lag ", "use --sync-replicas and --sync-timeout"},
    {" tls-port tls-replication tls-cluster ", "--tls-cert-file turns on TLS for all ports"},
    {" tls-ca-cert-file tls-ca-cert-dir ", "use --tls-ca-file"},
    {" tls-auth-clients ", "use --tls-client-certs"},
    {" cluster-enabled cluster-config-file cluster-node-timeout ",
     "use --cluster-init or --cluster-join"},
    {" cluster-announce-ip cluster-announce-hostname ", "use --cluster-announce-host"},
    {" cluster-announce-bus-port ", "use --cluster-advertise"},
    {" include ", "use one TOML file with --config"},
    {" databases ", "there are always 16"},
    {" loadmodule ", "there are no modules, and the JSON commands are built in"},
    {" sentinel ", "run redis-sentinel, which can monitor Ashlar"},
    {" hz dynamic-hz tcp-backlog tcp-keepalive activerehashing activedefrag lazyfree- hash- list- "
     "set- zset- stream- replica-read-only repl-diskless-sync ",
     "there is no counterpart, so leave it out"},
});

constexpr char kConfigFileHint[] =
    "; Ashlar does not read a redis.conf: --config FILE takes TOML, with lines such as port = 6379 "
    "and the names of --help";

std::string counterpart_of(std::string_view name) {
  for (const TunableSpec& tunable : tunable_specs()) {
    if (!name.empty() && tunable.alias == name) return "use --" + std::string(tunable.name);
  }
  for (const Counterpart& counterpart : kCounterparts) {
    for (const std::string_view word : {name, name.substr(0, name.find('-') + 1)}) {
      if (counterpart.names.find(std::string(" ").append(word) + ' ') != std::string_view::npos)
        return std::string(counterpart.advice);
    }
  }
  return {};
}

}  // namespace

std::string hint_for_setting(std::string_view name) {
  const std::string advice = counterpart_of(name);
  return advice.empty() ? "" : "; for Redis's " + std::string(name) + ", " + advice;
}

std::string hint_for_arguments(std::span<const std::string> words) {
  std::string hints;
  for (const std::string& word : words) {
    std::error_code ignored;
    if (word.starts_with("--")) {
      hints += hint_for_setting(word.substr(2, word.find('=') - 2));
    } else if (&word == words.data() && (word == "-" || word.ends_with(".conf") ||
                                         std::filesystem::is_regular_file(word, ignored))) {
      hints += word.ends_with(".toml") ? "; name the file with --config" : kConfigFileHint;
    }
  }
  return hints;
}

std::string hint_for_config_file(const std::string& content) {
  std::set<std::string> given;  // each advice appears once
  std::string hints;
  std::istringstream lines(content);
  for (std::string line; std::getline(lines, line);) {
    std::string name;
    char next = '=';
    std::istringstream(line) >> name >> next;
    const std::string advice = counterpart_of(name);
    const bool is_known =
        !advice.empty() || std::ranges::count(setting_specs(), name, &SettingSpec::name) > 0;
    if (next != '=' && is_known && given.insert(advice).second) hints += hint_for_setting(name);
  }
  return given.empty() ? "" : kConfigFileHint + hints;
}

std::string hint_for_data_directory(const std::string& folder) {
  std::string hint;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; entry != end;
       entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    // An AOF is newer than a dump beside it.
    if (path.filename() == "appendonlydir" || path.extension() == ".aof") {
      return "let redis-server load " + path.string() +
             ", run 'ashlar FOLDER import redis://HOST:PORT', and start with --dir FOLDER";
    }
    if (path.extension() == ".rdb")
      hint = "run 'ashlar FOLDER import " + path.string() + "', and start with --dir FOLDER";
  }
  return hint;
}

}  // namespace ashlar::redis
