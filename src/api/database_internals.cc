#include "api/database_internals.h"

#include <utility>

#include "base/try.h"

namespace ashlar {

Result<std::unique_ptr<Database>> DatabaseInternals::open_follower(const std::string& path,
                                                                   const Options& options,
                                                                   const EngineHosting& hosting) {
  constexpr Engine::Role kRole = Engine::Role::kFollower;
  ASHLAR_TRY_ASSIGN(auto engine, Engine::open(path, options, kRole, hosting));
  auto parts = std::make_unique<Database::Parts>(std::move(engine), options);
  ASHLAR_TRY_ASSIGN(parts->indexes, IndexCatalogue::open(*parts->engine, options.logger, kRole));
  return std::unique_ptr<Database>(new Database(std::move(parts)));
}

std::unique_ptr<Database> DatabaseInternals::with_delegate(
    std::unique_ptr<rpc::DatabaseDelegate> delegate, const Logger& logger) {
  return std::unique_ptr<Database>(
      new Database(std::make_unique<Database::Parts>(std::move(delegate), logger)));
}

Result<Statistics> DatabaseInternals::statistics(const Database& database) {
  if (database.engine_ != nullptr) return database.engine_->statistics();
  return delegate(database)->ask<Statistics>({.method = rpc::Method::kStatistics});
}

}  // namespace ashlar
