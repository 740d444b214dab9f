// The `ashlar-server` program. A failure's exit code is the number of its StatusCode, as in
// `ashlar`.
#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>

#include <csignal>
#include <cstdio>
#include <exception>
#include <string>
#include <thread>

#include "base/printable.h"
#include "base/try.h"
#include "cluster/cluster_node.h"
#include "server/server.h"
#include "tools/server/config_file.h"
#include "tools/server/flags.h"

namespace ashlar::redis {
namespace {

// Every client takes a descriptor, and the soft limit is often 1,024.
void raise_descriptor_limit() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &files);
}

// By default glibc raises its thresholds to the largest block that was freed, and each thread's
// arena then keeps tens of MiB after one large reply.
void return_large_blocks_to_the_system() {
  constexpr int kLargeBlockBytes = 1 << 20;
  mallopt(M_MMAP_THRESHOLD, kLargeBlockBytes);
  mallopt(M_TRIM_THRESHOLD, 2 * kLargeBlockBytes);
}

void log_ready(const Settings& settings, const Log& log) {
  std::string bind;
  for (const std::string& address : settings.bind) bind += (bind.empty() ? "" : ",") + address;
  log(LogLevel::kInfo, "server ready",
      {{"version", ASHLAR_VERSION},
       {"dir", settings.dir},
       {"bind", settings.port ? bind : ""},
       {"port", std::to_string(settings.port.value_or(0))},
       {"unix_socket", settings.unix_socket},
       {"durability", settings.durability == Durability::kDisk ? "disk" : "process"},
       {"memory", std::to_string(settings.memory.value_or(0))}});
}

// Threads that start later inherit the mask, so only sigwait() receives these signals.
sigset_t block_stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

// Returns after one of the signals, or after SHUTDOWN.
void wait_for_stop(Server& server, const sigset_t& signals) {
  std::thread listener([&] {
    int received = 0;
    sigwait(&signals, &received);
    server.request_stop();
  });
  server.wait();
  // After SHUTDOWN the listener is still waiting.
  pthread_kill(listener.native_handle(), SIGINT);
  listener.join();
}

Status serve(const Configuration& configuration, const Log& log) {
  for (const int ignored : {SIGPIPE, SIGHUP, SIGXFSZ}) std::signal(ignored, SIG_IGN);
  const sigset_t signals = block_stop_signals();
  raise_descriptor_limit();
  return_large_blocks_to_the_system();
  const auto tune = [&](Tunables& tunables) {
    for (const auto& [spec, value] : configuration.tunables) spec->set(tunables, value);
  };
  auto node = configuration.settings.cluster.is_enabled() ? cluster::make_cluster_node() : nullptr;
  ASHLAR_TRY_ASSIGN(const auto server,
                    Server::start(configuration.settings, log, tune, std::move(node)));
  log_ready(server->state().settings, log);
  wait_for_stop(*server, signals);
  log(LogLevel::kInfo, "server stopping", {});
  ASHLAR_TRY(server->stop());
  log(LogLevel::kInfo, "server stopped", {});
  return {};
}

Result<Configuration> read_configuration(const Flags& flags) {
  SettingValues file;
  if (!flags.config_file.empty()) {
    ASHLAR_TRY_ASSIGN(file, read_config_file(flags.config_file));
  }
  return configure(flags.values, file);
}

// For failures before the format of the log is known.
int refuse(const Status& status) {
  std::fprintf(stderr, "ashlar-server: %s\n", printable(status.message()).c_str());
  return static_cast<int>(status.code());
}

int run(int argc, char** argv) {
  const Result<Flags> flags = parse_flags(argc, argv);
  if (!flags.ok()) return refuse(flags.status());
  if (!flags->answer.empty()) {
    std::fputs(flags->answer.c_str(), stdout);
    return 0;
  }
  const Result<Configuration> configuration = read_configuration(*flags);
  if (!configuration.ok()) return refuse(configuration.status());
  const Log log = make_event_log(configuration->log_format, configuration->log_level);
  if (configuration->admin_port != 0) {
    log(LogLevel::kWarning, "this version has no admin port",
        {{"admin_port", std::to_string(configuration->admin_port)}});
  }
  if (flags->only_checks) {
    std::puts("the configuration is valid");
    return 0;
  }
  const Status served = serve(*configuration, log);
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
