// What an open database is made of.
#pragma once

#include <memory>
#include <utility>

#include "api/database_delegate.h"
#include "api/thread_transactions.h"
#include "api/write_path.h"
#include "ashlar/database.h"
#include "db/engine.h"
#include "index/index_catalogue.h"

namespace ashlar {

// In the order in which they depend on one another: transactions go first at the end.
struct Database::Parts {
  Parts(std::unique_ptr<Engine> opened, const Options& options)
      : logger(options.logger), engine(std::move(opened)) {}
  Parts(std::unique_ptr<rpc::DatabaseDelegate> connected, Logger given)
      : logger(std::move(given)), delegate(std::move(connected)) {}
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  WritePath write_path() { return WritePath(*engine, *indexes); }
  ThreadTransactions& thread_transactions() { return delegate ? delegate->bound() : bound; }

  const Logger logger;
  const std::shared_ptr<UsageSink> usage = std::make_shared<UsageSink>(logger);
  std::unique_ptr<Engine> engine;
  std::unique_ptr<IndexCatalogue> indexes;
  ThreadTransactions bound{logger};
  // Only after connect(). The parts from `engine` on are then unused.
  std::unique_ptr<rpc::DatabaseDelegate> delegate;
};

}  // namespace ashlar
