// Opens and closes a Database.
#include "ashlar/database.h"

#include <utility>

#include "api/database_internals.h"
#include "api/lock_wait.h"
#include "ashlar/path.h"
#include "base/best_effort.h"

namespace ashlar {
namespace {

Status check_folders_to_create(std::string_view path, const Options& options) {
  ASHLAR_TRY(check_folder_path(path, options.env));
  return options.read_only ? Status() : check_folder_path(options.log_archive, options.env);
}

Result<std::unique_ptr<Engine>> open_engine(const std::string& path, const Options& options,
                                            const EngineHosting& hosting) {
  if (options.lock_wait.count() < 0) return Status::invalid_argument("lock_wait is negative");
  if (options.lock_wait.count() == 0)
    return Engine::open(path, options, Engine::Role::kLeader, hosting);
  LockWait wait(path, options);
  while (true) {
    auto opened = Engine::open(path, options, Engine::Role::kLeader, hosting);
    if (!wait.should_retry(opened.status())) return opened;
  }
}

}  // namespace

Database::Database(std::unique_ptr<Parts> parts)
    : parts_(parts.release(), [](Parts* own) {
        // What ends here would end in the parent process.
        if (own->engine == nullptr || !own->engine->is_inherited()) delete own;
      }) {
  struct alignas(64) Lease {
    std::shared_ptr<Parts> parts;
  };
  UsageSink* const sink = parts_->usage.get();
  for (unsigned shard = 0; shard < ShardedCounter::kShards; ++shard)
    leases_.emplace_back(std::make_shared<Lease>(Lease{parts_}), sink);
}

Database::~Database() {
  best_effort([this] { static_cast<void>(leave_to_leases()); });
}

std::optional<Status> Database::leave_to_leases() {
  if (leases_.empty()) return std::nullopt;
  leases_.clear();
  // Unlike use_count() alone, lock() synchronizes with the thread that released the last lease.
  if (std::weak_ptr(parts_).lock().use_count() == 2) return std::nullopt;
  if (!parts_->check_writable().ok() || !parts_->backend().holds_folder()) return Status();
  log_loss(parts_->logger,
           "a Database was closed before a range, feed, pinned value or open transaction; its "
           "folder stays locked until they are gone");
  return sync();
}

Status Database::close(std::unique_ptr<Database> database) {
  if (database == nullptr) return {};
  if (std::optional<Status> synced = database->leave_to_leases()) return *std::move(synced);
  return database->parts_->close();
}

Result<std::unique_ptr<Database>> Database::open(Text path, const Options& options) {
  auto opened = DatabaseInternals::open(path, options, false);
  if (!is_locked_out(opened.status())) return opened;
  return opened.status().with_message(
      std::string(opened.status().message()) +
      "; use connect instead of open to share the folder, or lock_wait to wait for it");
}

Result<std::unique_ptr<Database>> DatabaseInternals::open(std::string_view path,
                                                          const Options& options, bool is_shared) {
  ASHLAR_TRY(check_folders_to_create(path, options));
  return on_engine(open_engine(std::string(path), options, {.is_shared = is_shared}),
                   options.logger);
}

Result<std::unique_ptr<Database>> DatabaseInternals::open_follower(const std::string& path,
                                                                   const Options& options,
                                                                   const EngineHosting& hosting) {
  constexpr Engine::Role kRole = Engine::Role::kFollower;
  return on_engine(Engine::open(path, options, kRole, hosting), options.logger, kRole);
}

Result<std::unique_ptr<Database>> DatabaseInternals::on_engine(
    Result<std::unique_ptr<Engine>> engine, const Logger& logger, Engine::Role role) {
  ASHLAR_TRY(engine.status());
  ASHLAR_TRY_ASSIGN(auto indexes, IndexCatalogue::open(**engine, logger, role));
  return std::unique_ptr<Database>(new Database(
      std::make_unique<Database::Parts>(*std::move(engine), std::move(indexes), logger)));
}

Result<std::unique_ptr<Database>> DatabaseInternals::connect(api::MakeBackend make_backend,
                                                             std::string path,
                                                             const Options& options) {
  auto parts = std::make_unique<Database::Parts>(std::move(make_backend), std::move(path), options);
  ASHLAR_TRY(parts->backend().reach());
  return std::unique_ptr<Database>(new Database(std::move(parts)));
}

const std::string& Database::path() const {
  return parts_->path;
}

bool Database::is_outdated() const {
  return parts_->engine != nullptr && parts_->engine->is_outdated();
}

}  // namespace ashlar
