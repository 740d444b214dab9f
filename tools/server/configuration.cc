#include "tools/server/configuration.h"

#include <sys/un.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <iterator>
#include <optional>
#include <sstream>

#include "base/ascii.h"
#include "base/try.h"
#include "cluster/model/node_profile.h"
#include "tools/server/setting_values.h"

namespace ashlar::redis {
namespace {

constexpr int64_t kMinimumClientMemory = int64_t{4} << 20;
constexpr int64_t kMaximumThreads = 256;

Status take_socket_path(const std::string& text, Configuration& configuration) {
  constexpr std::size_t kLimit = sizeof(sockaddr_un::sun_path) - 1;
  if (text.size() > kLimit) {
    return Status::invalid_argument("the path has more than " + std::to_string(kLimit) + " bytes");
  }
  configuration.settings.unix_socket = text;
  return {};
}

Status take_founders(const std::string& text, Configuration& configuration) {
  std::vector<net::Address>& founders = configuration.settings.cluster.founders;
  std::istringstream list(text);
  for (std::string item; std::getline(list, item, ',');) {
    ASHLAR_TRY_ASSIGN(const net::Address address, net::Address::parse(item));
    if (std::ranges::count(founders, address) > 0)
      return Status::invalid_argument("'" + item + "' is named twice");
    founders.push_back(address);
  }
  return {};
}

Status take_founding_deadline(const std::string& text, Configuration& configuration) {
  std::tm parts{};
  const char* const end = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%SZ", &parts);
  if (end != text.c_str() + text.size())
    return Status::invalid_argument("a time has the form 2027-01-31T12:00:00Z");
  configuration.settings.cluster.founds_until_s = ::timegm(&parts);
  return {};
}

Status check_announced_host(const std::string& host) {
  if (host.find(':') != std::string::npos && !is_loopback(host).has_value())
    return Status::invalid_argument("the port belongs in --cluster-announce-port");
  if (cluster::is_wildcard(host))
    return Status::invalid_argument("clients cannot connect to a wildcard address");
  return net::Address::make(host, "1").status();
}

std::vector<SettingSpec> cluster_specs() {
  using Text = const std::string&;
  return {
      {"cluster-init", "HOST:PORT,...",
       "found or join a cluster: the cluster ports of all founders", take_founders, true},
      {"cluster-init-until", "TIME",
       "after this UTC time, --cluster-init only joins; as 2027-01-31T12:00:00Z",
       take_founding_deadline},
      {"cluster-shared-settings", "", "users, settings and a gateway's clients cover all nodes",
       [](Text text, Configuration& to) {
         return choose(text, {{"true", true}, {"false", false}, {"1", true}, {"0", false}},
                       &to.settings.cluster.shares_settings);
       }},
      {"cluster-join", "HOST:PORT", "join the cluster that has this cluster port",
       [](Text text, Configuration& to) { return take_address(text, &to.settings.cluster.join); }},
      {"cluster-port", "PORT", "TCP port for the other nodes (6481)",
       [](Text text, Configuration& to) -> Status {
         ASHLAR_TRY_ASSIGN(to.settings.cluster.port,
                           parse_setting(text, Units::kNone, 1, UINT16_MAX));
         return {};
       }},
      {"cluster-secret-file", "FILE", "the secret that all nodes share",
       [](Text text, Configuration& to) { return take_secret(text, &to.settings.cluster.secret); }},
      {"cluster-advertise", "HOST:PORT",
       "where the others reach this node (as in --cluster-init, or --bind)",
       [](Text text, Configuration& to) {
         return take_address(text, &to.settings.cluster.advertised);
       }},
      {"cluster-announce-host", "HOST",
       "the host that clients are redirected to (the advertised one)",
       [](Text text, Configuration& to) {
         to.settings.cluster.announced.host = text;
         return check_announced_host(text);
       }},
      {"cluster-announce-port", "PORT", "the port that clients are redirected to (--port)",
       [](Text text, Configuration& to) -> Status {
         ASHLAR_TRY_ASSIGN(to.settings.cluster.announced.port,
                           parse_setting(text, Units::kNone, 1, UINT16_MAX));
         return {};
       }},
      {"gateway-port", "PORT", "where clients without cluster mode reach the whole cluster, if set",
       [](Text text, Configuration& to) -> Status {
         ASHLAR_TRY_ASSIGN(to.settings.cluster.gateway_port,
                           parse_setting(text, Units::kNone, 0, UINT16_MAX));
         return {};
       }},
      {"gateway-announce-port", "PORT",
       "the port that Sentinel clients are sent to (--gateway-port)",
       [](Text text, Configuration& to) -> Status {
         ASHLAR_TRY_ASSIGN(to.settings.cluster.announced_gateway_port,
                           parse_setting(text, Units::kNone, 1, UINT16_MAX));
         return {};
       }},
      {"gateway-name", "NAME", "the master's name for clients in Sentinel mode (mymaster)",
       [](Text text, Configuration& to) {
         to.settings.cluster.gateway_name = text;
         return Status();
       }},
      {"replicas", "COUNT", "copies of each shard: 3 or 5, the same on all nodes (3)",
       [](Text text, Configuration& to) {
         return choose(text, {{"3", 3}, {"5", 5}}, &to.settings.cluster.replicas);
       }},
      {"zone", "NAME", "this node's failure domain; replicas are spread over the zones",
       [](Text text, Configuration& to) {
         to.settings.cluster.zone = text;
         return cluster::check_zone_name(text);
       }},
      {"shards", "COUNT", "of a new cluster (8; with existing data, as many as that has)",
       [](Text text, Configuration& to) -> Status {
         ASHLAR_TRY_ASSIGN(to.settings.cluster.shards,
                           parse_setting(text, Units::kNone, 1, cluster::kMostShards));
         return {};
       }},
  };
}

Status check_cluster(const Settings& settings) {
  const ClusterSettings& cluster = settings.cluster;
  const char* problem = nullptr;
  if (!cluster.is_enabled()) {
    if (!cluster.secret.empty() || cluster.shards != 0 || cluster.replicas != 0)
      problem = "a cluster needs --cluster-init or --cluster-join";
  } else if (!cluster.founders.empty() && cluster.join) {
    problem = "--cluster-init and --cluster-join exclude each other";
  } else if (cluster.secret.empty()) {
    problem = "a cluster needs --cluster-secret-file";
  } else if (settings.primary) {
    problem = "a cluster's node cannot be a replica";
  } else if (!settings.port || settings.bind.empty()) {
    problem = "a cluster's node needs a TCP port for clients";
  }
  return problem == nullptr ? Status() : Status::invalid_argument(problem);
}

// SIGHUP applies these again.
std::vector<SettingSpec> security_specs() {
  using Text = const std::string&;
  using net::ClientCertificates;
  return {
      {"password-file", "FILE", "require AUTH with the password in this file",
       [](Text text, Configuration& to) { return take_secret(text, &to.settings.password); }},
      {"primary-password-file", "FILE", "the password of the primary (that of --password-file)",
       [](Text text, Configuration& to) {
         return take_secret(text, &to.settings.primary_password);
       }},
      {"users-file", "FILE", "users, their password hashes and their ACL rules",
       [](Text text, Configuration& to) { return take_file(text, &to.settings.users_file); }},
      {"allow-remote-without-password", "", "listen beyond loopback even without a password",
       [](Text text, Configuration& to) {
         return choose(text, {{"true", true}, {"false", false}, {"1", true}, {"0", false}},
                       &to.settings.allows_remote_without_password);
       }},
      {"folder-socket", "true|false", "admit local processes that may write LOCK, without a login",
       [](Text text, Configuration& to) {
         return choose(text, {{"true", true}, {"false", false}}, &to.settings.has_folder_socket);
       }},
      {"tls-cert-file", "FILE", "use TLS on all TCP connections, with this certificate chain",
       [](Text text, Configuration& to) {
         return take_file(text, &to.settings.tls.certificate_file);
       }},
      {"tls-key-file", "FILE", "its private key",
       [](Text text, Configuration& to) { return take_file(text, &to.settings.tls.key_file); }},
      {"tls-ca-file", "FILE", "the authorities that sign servers and clients (the system's)",
       [](Text text, Configuration& to) { return take_file(text, &to.settings.tls.ca_file); }},
      {"tls-client-certs", "WHEN", "ask clients for a certificate: no, optional or required (no)",
       [](Text text, Configuration& to) {
         return choose(text,
                       {{"no", ClientCertificates::kNo},
                        {"optional", ClientCertificates::kOptional},
                        {"required", ClientCertificates::kRequired}},
                       &to.settings.tls.client_certificates);
       }},
  };
}

Status check_tls(const net::TlsSettings& tls) {
  const bool asks_clients = tls.client_certificates != net::ClientCertificates::kNo;
  const char* problem = nullptr;
  if (!tls.is_enabled()) {
    if (!tls.key_file.empty() || !tls.ca_file.empty() || asks_clients)
      problem = "TLS needs --tls-cert-file";
  } else if (tls.key_file.empty()) {
    problem = "--tls-cert-file needs --tls-key-file";
  } else if (asks_clients && tls.ca_file.empty()) {
    problem = "--tls-client-certs needs --tls-ca-file";
  }
  return problem == nullptr ? Status() : Status::invalid_argument(problem);
}

std::vector<SettingSpec> startup_specs() {
  using Text = const std::string&;
  return {
      {"dir", "FOLDER", "folder of the database; created if it is missing (required)",
       [](Text text, Configuration& to) { return take_folder(text, &to.settings.dir); }},
      {"port", "PORT", "TCP port; 0: none if there is a Unix socket, else any free one (6479)",
       [](Text text, Configuration& to) {
         return take_number(text, UINT16_MAX, &to.settings.port);
       }},
      {"bind", "ADDRESS", "addresses to listen on, separated by commas (127.0.0.1)",
       [](Text text, Configuration& to) { return take_ip_addresses(text, &to.settings.bind); },
       true},
      {"unix-socket", "PATH", "also listen on this Unix socket", take_socket_path},
      {"replicaof", "HOST:PORT", "be a read-only replica of that server",
       [](Text text, Configuration& to) { return take_address(text, &to.settings.primary); }},
      {"primary-user", "NAME", "the user to log in as at the primary (default)",
       [](Text text, Configuration& to) {
         to.settings.primary_user = text;
         return Status();
       }},
      {"replica-announce-ip", "HOST", "the host by which the primary lists this replica",
       [](Text text, Configuration& to) {
         to.settings.announced_host = text;
         return net::Address::check_host(text);
       }},
      {"durability", "WHEN", "when a write is acknowledged: disk or process (disk)",
       [](Text text, Configuration& to) {
         return choose(text, {{"disk", Durability::kDisk}, {"process", Durability::kProcess}},
                       &to.settings.durability);
       }},
      {"memory", "SIZE", "memory for the engine: 256M, 4G (a quarter of the machine's)",
       [](Text text, Configuration& to) {
         return take_size(text, Options::kMinimumMemoryBudget, &to.settings.memory);
       }},
      {"client-memory", "SIZE", "memory for all clients' buffers (half of --memory, 64M to 2G)",
       [](Text text, Configuration& to) {
         return take_size(text, kMinimumClientMemory, &to.settings.client_memory);
       }},
      {"threads", "COUNT", "event loops; 0: one for every two cores (0)",
       [](Text text, Configuration& to) {
         return take_number(text, kMaximumThreads, &to.settings.threads);
       }},
      {"backup-dir", "FOLDER", "where SAVE and BGSAVE add backups (FOLDER.backups)",
       [](Text text, Configuration& to) { return take_folder(text, &to.settings.backup_dir); }},
      {"admin-port", "PORT", "HTTP port for metrics and the console; 0: none (6480, if it is free)",
       [](Text text, Configuration& to) {
         return take_number(text, UINT16_MAX, &to.settings.admin.port);
       }},
      {"admin-bind", "ADDRESS", "its addresses, separated by commas (only loopback)",
       [](Text text, Configuration& to) {
         return take_ip_addresses(text, &to.settings.admin.bind);
       },
       true},
      {"admin-hosts", "NAME,...", "further host names under which browsers open the console",
       [](Text text, Configuration& to) { return take_host_names(text, &to.settings.admin.hosts); },
       true},
      {"log-format", "FORMAT", "text (key=value) or json (text)",
       [](Text text, Configuration& to) {
         return choose(text, {{"text", LogFormat::kText}, {"json", LogFormat::kJson}},
                       &to.log_format);
       }},
      {"log-level", "LEVEL", "debug, info, warning or error (info)",
       [](Text text, Configuration& to) {
         return choose(text,
                       {{"debug", LogLevel::kDebug},
                        {"info", LogLevel::kInfo},
                        {"warning", LogLevel::kWarning},
                        {"error", LogLevel::kError}},
                       &to.log_level);
       }},
  };
}

SettingSpec spec_of_tunable(const TunableSpec* tunable) {
  const std::string initial = tunable->text_of(Tunables());
  return {std::string(tunable->name), std::string(tunable->unit),
          std::string(tunable->help) + " (" + (initial.empty() ? "none" : initial) + ")",
          [tunable](const std::string& text, Configuration& to) -> Status {
            ASHLAR_TRY_ASSIGN(const int64_t value, tunable->parse(text, Units::kBinary));
            to.tunables.emplace_back(tunable, value);
            return {};
          }};
}

// Kubernetes and Docker set NAME_PORT=tcp://HOST:PORT for each Service or linked container. None
// of their other variables has the name of a setting.
bool is_service_link(const SettingValue& variable) {
  const std::string& text = variable.text;
  return variable.origin.ends_with("_PORT") &&
         (text.starts_with("tcp://") || text.starts_with("udp://") || text.starts_with("sctp://"));
}

std::optional<SettingValue> value_for(const std::string& name, const SettingValues& flags,
                                      const SettingValues& file,
                                      std::vector<std::string>* ignored_variables) {
  if (flags.contains(name)) return flags.at(name);
  SettingValue variable = variable_for(name);
  if (is_service_link(variable)) {
    ignored_variables->push_back(variable.origin);
  } else if (!variable.text.empty()) {
    return variable;
  }
  if (file.contains(name)) return file.at(name);
  return std::nullopt;
}

Status apply_value(const SettingSpec& spec, const SettingValue& value, Configuration& to) {
  if (value.text.empty()) return Status::invalid_argument("the value is empty");
  if (value.text.find('\0') != std::string::npos) {
    return Status::invalid_argument("the value has a zero byte");
  }
  return spec.apply(value.text, to);
}

}  // namespace

const std::vector<SettingSpec>& setting_specs() {
  static const std::vector<SettingSpec> specs = [] {
    std::vector<SettingSpec> all = startup_specs();
    for (SettingSpec& spec : cluster_specs()) all.push_back(std::move(spec));
    const std::size_t fixed_count = all.size();
    for (SettingSpec& spec : security_specs()) all.push_back(std::move(spec));
    for (const TunableSpec& tunable : tunable_specs()) all.push_back(spec_of_tunable(&tunable));
    for (std::size_t i = fixed_count; i < all.size(); ++i) all[i].is_reloaded = true;
    return all;
  }();
  return specs;
}

SettingValue variable_for(std::string_view name) {
  std::string variable = "ASHLAR_";
  for (const char c : name) variable += c == '-' ? '_' : to_upper(c);
  const char* text = std::getenv(variable.c_str());
  return {text == nullptr ? "" : text, variable};
}

Status check_exposure(const Settings& settings) {
  // Users::load() checks a users file in the same way.
  if (!settings.password.empty() || !settings.users_file.empty() ||
      settings.allows_remote_without_password) {
    return {};
  }
  const std::optional<std::string> address = settings.remote_address();
  if (!address) return {};
  return Status::invalid_argument(
      "refusing to listen on " + *address +
      " without a password: anyone who can reach it could read and delete all data. Set "
      "--password-file or --users-file, or --allow-remote-without-password");
}

Result<Configuration> configure(const SettingValues& flags, const SettingValues& file) {
  Configuration configuration;
  for (const SettingSpec& spec : setting_specs()) {
    const std::optional<SettingValue> value =
        value_for(spec.name, flags, file, &configuration.ignored_variables);
    if (!value) continue;
    configuration.texts[spec.name] = value->text;
    const Status applied = apply_value(spec, *value, configuration);
    if (applied.ok()) continue;
    return Status::invalid_argument(value->origin + ": " + std::string(applied.message()));
  }
  Settings& settings = configuration.settings;
  if (settings.dir.empty()) return Status::invalid_argument("--dir is required; see --help");
  if (settings.backup_dir.empty()) settings.backup_dir = settings.dir + ".backups";
  if (settings.port == 0 && !settings.unix_socket.empty()) settings.port.reset();
  ASHLAR_TRY(check_cluster(settings));
  if (settings.admin.bind.empty()) {
    std::ranges::copy_if(settings.bind, std::back_inserter(settings.admin.bind),
                         [](const std::string& each) { return is_loopback(each).value_or(false); });
  }
  if (settings.admin.bind.empty()) settings.admin.bind = {"127.0.0.1"};
  ASHLAR_TRY(check_tls(settings.tls));
  ASHLAR_TRY(check_exposure(settings));
  return configuration;
}

}  // namespace ashlar::redis
