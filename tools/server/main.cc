// The `ashlar-server` program. A failure's exit code is the number of its StatusCode, as in
// `ashlar`.
#include <pthread.h>
#include <sys/resource.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <exception>
#include <string>
#include <thread>

#include "base/printable.h"
#include "base/try.h"
#include "client/program_arguments.h"
#include "cluster/cluster_node.h"
#include "server/server.h"
#include "server/state/wal_retention.h"
#include "tools/server/config_file.h"
#include "tools/server/crypto_warmup.h"
#include "tools/server/flags.h"
#include "tools/server/heap.h"
#include "tools/server/recover.h"
#include "tools/server/redis_hints.h"
#include "tools/server/reload.h"
#include "tools/server/service_manager.h"
#include "web/admin_port.h"
#include "web/engine_commands.h"

namespace ashlar::redis {
namespace {

// Every client takes a descriptor, and the soft limit is often 1,024.
void raise_descriptor_limit() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &files);
}

void log_ready(const Settings& settings, bool has_admin_port, const Log& log) {
  std::string bind;
  for (const std::string& address : settings.bind) bind += (bind.empty() ? "" : ",") + address;
  log(LogLevel::kInfo, "server ready",
      {{"version", ASHLAR_VERSION},
       {"dir", settings.dir},
       {"bind", settings.port ? bind : ""},
       {"port", std::to_string(settings.port.value_or(0))},
       {"unix_socket", settings.unix_socket},
       {"admin_port", std::to_string(has_admin_port ? settings.admin.port : 0)},
       {"tls", settings.tls.is_enabled() ? "yes" : "no"},
       {"durability", settings.durability == Durability::kDisk ? "disk" : "process"},
       {"memory", std::to_string(settings.memory.value_or(0))}});
}

// Threads that start later inherit the mask, so only next_signal() receives these signals.
sigset_t block_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

Result<Configuration> read_configuration(const Flags& flags) {
  SettingValues file;
  if (!flags.config_file.empty()) {
    ASHLAR_TRY_ASSIGN(file, read_config_file(flags.config_file));
  }
  return configure(flags.values, file);
}

void reload(Server& server, const Flags& flags, const Configuration& started,
            Configuration* current) {
  notify_service_manager("RELOADING=1");
  Result<Configuration> next = read_configuration(flags);
  const Status status =
      next.ok() ? reload_configuration(server, started, std::move(*next), current) : next.status();
  if (status.ok()) {
    server.state().log(LogLevel::kInfo, "configuration reloaded", {});
  } else {
    server.state().log(LogLevel::kError, "configuration not reloaded; the running settings stay",
                       {{"error", std::string(status.message())}});
  }
  notify_service_manager("READY=1");
}

// Trims the heap while it waits, which saves a thread.
int next_signal(const sigset_t& signals) {
  for (std::chrono::seconds pause = kHeapTrimInterval;; pause = trim_heap()) {
    const timespec timeout{.tv_sec = pause.count(), .tv_nsec = 0};
    if (const int received = sigtimedwait(&signals, nullptr, &timeout); received > 0)
      return received;
  }
}

// Returns after SIGTERM, SIGINT or SHUTDOWN.
void handle_signals(Server& server, const sigset_t& signals,
                    const std::function<void()>& on_hangup) {
  std::thread listener([&] {
    while (next_signal(signals) == SIGHUP) on_hangup();
    server.request_stop();
  });
  server.wait();
  // After SHUTDOWN the listener is still waiting.
  pthread_kill(listener.native_handle(), SIGINT);
  listener.join();
}

// Null if there is none. Several servers on one machine need not name a port each.
Result<std::unique_ptr<web::AdminPort>> open_admin_port(Server& server, bool is_named) {
  const ServerState& state = server.state();
  if (state.settings.admin.port == 0) return std::unique_ptr<web::AdminPort>();
  auto port = web::AdminPort::start(server);
  if (is_named || !port.status().is(StatusCode::kBusy)) return port;
  state.log(LogLevel::kWarning, "running without an admin port; choose one with --admin-port",
            {{"error", std::string(port.status().message())}});
  return std::unique_ptr<web::AdminPort>();
}

void add_program_commands(ServerState* state) {
  cluster::add_cluster_commands(state->commands.get());
  web::add_engine_commands(state);
}

Extensions extensions_for(const Configuration& configuration) {
  return {.tune =
              [&configuration](Tunables& tunables) {
                for (const auto& [spec, value] : configuration.tunables) spec->set(tunables, value);
              },
          .add_commands = add_program_commands,
          .cluster =
              configuration.settings.cluster.is_enabled() ? cluster::make_cluster_node() : nullptr};
}

Status serve(const Flags& flags, const Configuration& configuration, const Log& log) {
  for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_IGN);
  const sigset_t signals = block_signals();
  raise_descriptor_limit();
  return_large_blocks_to_the_system();
#ifdef __SANITIZE_THREAD__
  warm_up_crypto();
#endif
  ASHLAR_TRY_ASSIGN(const auto server,
                    Server::create(configuration.settings, log, extensions_for(configuration)));
  ASHLAR_TRY_ASSIGN(const auto admin_port,
                    open_admin_port(*server, configuration.texts.contains("admin-port")));
  ASHLAR_TRY(server->open());
  if (admin_port != nullptr) admin_port->begin_serving();
  log_wal_retention(server->state(), LogLevel::kInfo,
                    configuration.settings.cluster.is_enabled()
                        ? "the default of a cluster"
                        : "an earlier change feed or replica");
  log_ready(server->state().settings, admin_port != nullptr, log);
  notify_service_manager("READY=1");
  Configuration current = configuration;
  handle_signals(*server, signals, [&] { reload(*server, flags, configuration, &current); });
  notify_service_manager("STOPPING=1");
  if (admin_port != nullptr) admin_port->begin_stopping();
  log(LogLevel::kInfo, "server stopping", {});
  ASHLAR_TRY(server->stop());
  log(LogLevel::kInfo, "server stopped", {});
  return {};
}

// For failures before the format of the log is known.
int refuse(const Status& status) {
  std::fprintf(stderr, "ashlar-server: %s\n",
               printable(client::hide_passwords(status.message())).c_str());
  return static_cast<int>(status.code());
}

int run(int argc, char** argv) {
  const client::ProgramArguments arguments(argc, argv);
  const Result<Flags> flags = parse_flags(argc, arguments.values());
  if (!flags.ok()) return refuse(flags.status());
  if (!flags->answer.empty()) {
    std::fputs(flags->answer.c_str(), stdout);
    return 0;
  }
  const Result<Configuration> configuration = read_configuration(*flags);
  if (!configuration.ok()) return refuse(configuration.status());
  // A cluster's node must redirect its clients even if the hung disk also holds its log.
  const Log log = make_event_log(configuration->log_format, configuration->log_level,
                                 !configuration->settings.cluster.is_enabled());
  if (const Status checked = Server::check(configuration->settings, add_program_commands);
      !checked.ok()) {
    return refuse(checked);
  }
  if (const std::string hint = hint_for_data_directory(configuration->settings.dir);
      !hint.empty()) {
    log(LogLevel::kWarning, "the server does not load Redis's files", {{"hint", hint}});
  }
  if (flags->only_checks) {
    std::puts("the configuration is valid");
    return 0;
  }
  if (!flags->restored_folders.empty()) {
    const Status restored =
        run_restore(configuration->settings, flags->restored_folders, flags->restored_cut);
    return restored.ok() ? 0 : refuse(restored);
  }
  if (flags->recovers) {
    const Status recovered = run_recovery(configuration->settings, flags->recovery);
    return recovered.ok() ? 0 : refuse(recovered);
  }
  for (const std::string& name : configuration->ignored_variables) {
    log(LogLevel::kInfo, "ignored a service link of Kubernetes or Docker", {{"variable", name}});
  }
  const Status served = serve(*flags, *configuration, log);
  if (!served.ok()) log(LogLevel::kError, "server failed", {{"error", served.to_string()}});
  return static_cast<int>(served.code());
}

}  // namespace
}  // namespace ashlar::redis

int main(int argc, char** argv) {
  try {
    return ashlar::redis::run(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ashlar-server: %s\n", error.what());
    return static_cast<int>(ashlar::StatusCode::kOutOfMemory);
  }
}
