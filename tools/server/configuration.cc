#include "tools/server/configuration.h"

#include <arpa/inet.h>
#include <sys/un.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <sstream>

#include "base/try.h"
#include "cluster/model/node_table.h"
#include "tools/server/small_file.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kMaximumPasswordFileBytes = 4096;
constexpr int64_t kMinimumClientMemory = int64_t{4} << 20;
constexpr int64_t kMaximumMemory = int64_t{1} << 50;
constexpr int64_t kMaximumThreads = 256;

template <typename Value>
using Choices = std::initializer_list<std::pair<std::string_view, Value>>;

template <typename Value>
Status choose(std::string_view text, Choices<Value> choices, Value* chosen) {
  std::string names;
  for (const auto& [name, value] : choices) {
    if (text == name) {
      *chosen = value;
      return {};
    }
    names.append(names.empty() ? "" : ", ").append(name);
  }
  return Status::invalid_argument("argument must be one of " + names);
}

template <typename Target>
Status take_number(std::string_view text, int64_t maximum, Target* target) {
  ASHLAR_TRY_ASSIGN(*target, parse_setting(text, Units::kNone, 0, maximum));
  return {};
}

Status take_size(std::string_view text, int64_t minimum, std::optional<std::size_t>* target) {
  ASHLAR_TRY_ASSIGN(*target, parse_setting(text, Units::kBinary, minimum, kMaximumMemory));
  return {};
}

// Makes it absolute, without a slash at the end.
Status take_folder(const std::string& text, std::string* target) {
  std::error_code error;
  const auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(text), error);
  if (error) return Status::invalid_argument("cannot use '" + text + "': " + error.message());
  *target = (path.has_filename() ? path : path.parent_path()).string();
  return {};
}

// Nullopt if it is not a numeric address.
std::optional<bool> is_loopback(const std::string& address) {
  in_addr v4{};
  in6_addr v6{};
  if (inet_pton(AF_INET, address.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  if (inet_pton(AF_INET6, address.c_str(), &v6) == 1) return IN6_IS_ADDR_LOOPBACK(&v6);
  return std::nullopt;
}

Status take_addresses(const std::string& text, Configuration& configuration) {
  std::vector<std::string>& addresses = configuration.settings.bind;
  addresses.clear();
  std::istringstream list(text);
  for (std::string address; std::getline(list, address, ',');) {
    if (address == "localhost") address = "127.0.0.1";
    if (!is_loopback(address).has_value()) {
      return Status::invalid_argument("'" + address + "' is not an IPv4 or IPv6 address");
    }
    addresses.push_back(address);
  }
  return {};
}

Status take_socket_path(const std::string& text, Configuration& configuration) {
  constexpr std::size_t kLimit = sizeof(sockaddr_un::sun_path) - 1;
  if (text.size() > kLimit) {
    return Status::invalid_argument("the path has more than " + std::to_string(kLimit) + " bytes");
  }
  configuration.settings.unix_socket = text;
  return {};
}

Status take_secret(const std::string& path, std::string* target) {
  ASHLAR_TRY_ASSIGN(std::string password, read_small_file(path, kMaximumPasswordFileBytes));
  password.erase(password.find_last_not_of("\r\n") + 1);
  if (password.empty() || password.find('\n') != std::string::npos) {
    return Status::invalid_argument("'" + path + "' must hold one line, the password");
  }
  *target = std::move(password);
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

Status take_address(const std::string& text, std::optional<net::Address>* target) {
  ASHLAR_TRY_ASSIGN(*target, net::Address::parse(text));
  return {};
}

std::vector<SettingSpec> cluster_specs() {
  using Text = const std::string&;
  return {
      {"cluster-init", "HOST:PORT,...", "found a cluster: the cluster ports of all founders",
       take_founders, true},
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
       "where the others reach a node that joins (--bind and --cluster-port)",
       [](Text text, Configuration& to) {
         return take_address(text, &to.settings.cluster.advertised);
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
    if (!cluster.secret.empty() || cluster.shards != 0)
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

std::vector<SettingSpec> startup_specs() {
  using Text = const std::string&;
  return {
      {"dir", "FOLDER", "folder of the database; created if it is missing (required)",
       [](Text text, Configuration& to) { return take_folder(text, &to.settings.dir); }},
      {"port", "PORT", "TCP port; 0: none if there is a Unix socket, else any free one (6479)",
       [](Text text, Configuration& to) {
         return take_number(text, UINT16_MAX, &to.settings.port);
       }},
      {"bind", "ADDRESS", "addresses to listen on, separated by commas (127.0.0.1)", take_addresses,
       true},
      {"unix-socket", "PATH", "also listen on this Unix socket", take_socket_path},
      {"password-file", "FILE", "require AUTH with the password in this file",
       [](Text text, Configuration& to) { return take_secret(text, &to.settings.password); }},
      {"replicaof", "HOST:PORT", "be a read-only replica of that server",
       [](Text text, Configuration& to) { return take_address(text, &to.settings.primary); }},
      {"primary-password-file", "FILE", "the password of the primary (that of --password-file)",
       [](Text text, Configuration& to) {
         return take_secret(text, &to.settings.primary_password);
       }},
      {"allow-remote-without-password", "", "listen beyond loopback even without a password",
       [](Text text, Configuration& to) {
         return choose(text, {{"true", true}, {"false", false}, {"1", true}, {"0", false}},
                       &to.allows_remote_without_password);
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
      {"admin-port", "PORT", "reserved: this version has no admin port (0)",
       [](Text text, Configuration& to) { return take_number(text, UINT16_MAX, &to.admin_port); }},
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
  const std::string initial = std::to_string(tunable->get(Tunables()));
  return {std::string(tunable->name), std::string(tunable->unit),
          std::string(tunable->help) + " (" + initial + ")",
          [tunable](const std::string& text, Configuration& to) -> Status {
            ASHLAR_TRY_ASSIGN(const int64_t value, tunable->parse(text, Units::kBinary));
            to.tunables.emplace_back(tunable, value);
            return {};
          }};
}

std::optional<SettingValue> value_for(const std::string& name, const SettingValues& flags,
                                      const SettingValues& file) {
  if (flags.contains(name)) return flags.at(name);
  if (SettingValue variable = variable_for(name); !variable.text.empty()) return variable;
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

Status check_exposure(const Configuration& configuration) {
  const Settings& settings = configuration.settings;
  if (!settings.password.empty() || configuration.allows_remote_without_password) return {};
  for (const std::string& address : settings.bind) {
    if (is_loopback(address).value_or(false)) continue;
    return Status::invalid_argument(
        "refusing to listen on " + address +
        " without a password: anyone who can reach it could read and delete all data. Set "
        "--password-file, or --allow-remote-without-password");
  }
  return {};
}

}  // namespace

const std::vector<SettingSpec>& setting_specs() {
  static const std::vector<SettingSpec> specs = [] {
    std::vector<SettingSpec> all = startup_specs();
    for (SettingSpec& spec : cluster_specs()) all.push_back(std::move(spec));
    for (const TunableSpec& tunable : tunable_specs()) all.push_back(spec_of_tunable(&tunable));
    return all;
  }();
  return specs;
}

SettingValue variable_for(std::string_view name) {
  std::string variable = "ASHLAR_";
  for (const char c : name) variable += c == '-' ? '_' : static_cast<char>(std::toupper(c));
  const char* text = std::getenv(variable.c_str());
  return {text == nullptr ? "" : text, variable};
}

Result<Configuration> configure(const SettingValues& flags, const SettingValues& file) {
  Configuration configuration;
  for (const SettingSpec& spec : setting_specs()) {
    const std::optional<SettingValue> value = value_for(spec.name, flags, file);
    if (!value) continue;
    const Status applied = apply_value(spec, *value, configuration);
    if (applied.ok()) continue;
    return Status::invalid_argument(value->origin + ": " + std::string(applied.message()));
  }
  Settings& settings = configuration.settings;
  if (settings.dir.empty()) return Status::invalid_argument("--dir is required; see --help");
  if (settings.backup_dir.empty()) settings.backup_dir = settings.dir + ".backups";
  if (settings.port == 0 && !settings.unix_socket.empty()) settings.port.reset();
  ASHLAR_TRY(check_cluster(settings));
  ASHLAR_TRY(check_exposure(configuration));
  return configuration;
}

}  // namespace ashlar::redis
