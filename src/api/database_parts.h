// What an open database is made of.
#pragma once

#include <memory>
#include <utility>

#include "api/bypass_check.h"
#include "api/database_delegate.h"
#include "api/thread_transactions.h"
#include "api/usage_check.h"
#include "api/write_path.h"
#include "ashlar/database.h"
#include "db/engine.h"
#include "env/posix/posix_env.h"
#include "index/index_catalogue.h"

namespace ashlar {

// In the order in which they depend on one another: transactions go first at the end.
struct Database::Parts {
  Parts(std::unique_ptr<Engine> opened, const Options& options)
      : logger(options.logger), engine(std::move(opened)) {}
  Parts(std::unique_ptr<rpc::DatabaseDelegate> connected, Logger given)
      : logger(std::move(given)), bound(*real_env(), logger), delegate(std::move(connected)) {}
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;
  ~Parts() { usage->attach(nullptr); }

  WritePath write_path() { return WritePath(*engine, *indexes); }
  ThreadTransactions& thread_transactions() { return delegate ? delegate->bound() : bound; }

  const Logger logger;
  const std::shared_ptr<UsageCheck> usage = std::make_shared<UsageCheck>(logger);
  std::unique_ptr<Engine> engine;
  std::unique_ptr<IndexCatalogue> indexes;
  BypassCheck bypass_check{logger};
  ThreadTransactions bound{engine->env(), logger};
  // Only after connect(). The parts from `engine` on are then unused.
  std::unique_ptr<rpc::DatabaseDelegate> delegate;
  // Lets `usage` read, for as long as a lease keeps the parts alive.
  Database view{*this};
};

}  // namespace ashlar
