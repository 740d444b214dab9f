// Database::connect().
#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/path.h"
#include "connect/folder_server.h"
#include "connect/shared_folder.h"

namespace ashlar {
namespace {

Result<std::unique_ptr<Database>> connect_to_server(std::string_view target,
                                                    const ConnectOptions& options) {
  ASHLAR_TRY_ASSIGN(client::Url url, client::Url::parse(target, client::kAshlarPort));
  ASHLAR_TRY_ASSIGN(auto settings, sharing::server_settings(std::move(url), options));
  settings.patience = settings.call_timeout();
  if (settings.patience.count() == 0) settings.patience = client::Router::kPatience;
  if (!options.database.log_archive.empty()) {
    return Status::invalid_argument(
        "log_archive has no effect on a server's URL; leave it out, and run 'ashlar FOLDER backup "
        "BACKUPS --follow' on the server's host");
  }
  const auto make = [settings] { return std::make_shared<remote::Server>(settings); };
  return DatabaseInternals::connect(make, settings.url.to_string(), options.database);
}

Status check_connect_options(const ConnectOptions& options) {
  const Options& database = options.database;
  if (database.env != nullptr)
    return Status::invalid_argument("connect needs the real environment");
  if (options.timeout.count() < 0) return Status::invalid_argument("timeout is negative");
  if (database.lock_wait.count() < 0) return Status::invalid_argument("lock_wait is negative");
  // A guest would otherwise learn of it only when it has to take over.
  if (database.memory_budget.value_or(SIZE_MAX) < Options::kMinimumMemoryBudget) {
    return Status::invalid_argument("memory_budget must be at least 16 MiB");
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Database>> Database::connect(Text target, const ConnectOptions& options) {
  if (target.empty() || target.find('\0') != std::string_view::npos) {
    return Status::invalid_argument("the target must be a folder or a URL");
  }
  ASHLAR_TRY(check_connect_options(options));
  // Far from overflowing in nanoseconds.
  constexpr std::chrono::milliseconds kLongestWait = std::chrono::years(10);
  ConnectOptions limited = options;
  limited.timeout = std::min(options.timeout, kLongestWait);
  limited.database.lock_wait = std::min(options.database.lock_wait, kLongestWait);
  if (client::is_url(target)) return connect_to_server(target, limited);
  // A URL with another scheme gets the parser's error, which names the right ones.
  if (target.contains(":/") && !check_folder_path(target).ok())
    return connect_to_server(target, limited);
  return sharing::connect_to_folder(target, std::move(limited), options.database.read_only);
}

}  // namespace ashlar
