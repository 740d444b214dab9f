#include "api/database_parts.h"

#include "api/engine_backend.h"

namespace ashlar::api {

DatabaseParts::DatabaseParts(std::unique_ptr<Engine> opened,
                             std::unique_ptr<IndexCatalogue> catalogue, const Logger& given)
    : logger(given),
      path(opened->path()),
      engine(std::move(opened)),
      indexes(std::move(catalogue)),
      process_(new Process(std::make_shared<EngineBackend>(*engine, *indexes), logger)) {}

DatabaseParts::DatabaseParts(MakeBackend make_backend, std::string target, const Options& options)
    : logger(options.logger),
      path(std::move(target)),
      make_backend_(std::move(make_backend)),
      refusal_(options.read_only ? std::make_unique<FailedBackend>(
                                       Status::read_only(path + " was opened read-only"))
                                 : nullptr),
      process_(new Process(make_backend_(), logger)) {}

DatabaseParts::Process& DatabaseParts::replace_process(Process* inherited) {
  auto own = std::make_unique<Process>(make_backend_(), logger);
  return process_.compare_exchange_strong(inherited, own.get()) ? *own.release() : *inherited;
}

std::unique_ptr<DatabaseParts::Process> DatabaseParts::take_process() {
  Process* const known = process_.exchange(nullptr);
  return std::unique_ptr<Process>(known != nullptr && known->forks == fork_count() ? known
                                                                                   : nullptr);
}

Result<std::shared_ptr<TransactionBackend>> DatabaseParts::try_begin(
    const TransactionOptions& options, const Attempt& attempt) {
  if (refusal_ != nullptr && !options.read_only) {
    TransactionOptions reading = options;
    reading.read_only = true;
    return try_begin(reading, attempt);
  }
  ASHLAR_TRY_ASSIGN(auto begun, backend().begin(options, options.read_only ? Attempt() : attempt));
  begun->usage.is_read_only = options.read_only;
  begun->usage.has_immediate_uniqueness = options.immediate_uniqueness;
  return begun;
}

Status DatabaseParts::close() {
  std::unique_ptr<Process> own = take_process();
  if (own == nullptr) return {};
  const std::shared_ptr<DatabaseBackend> closing = own->backend;
  own.reset();
  indexes.reset();
  return engine != nullptr ? engine->shut_down() : closing->close();
}

}  // namespace ashlar::api
