// What an open database is made of.
#pragma once

#include <memory>
#include <utility>

#include "api/bypass_check.h"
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

  WritePath write_path() { return WritePath(*engine, *indexes); }

  const Logger logger;
  std::unique_ptr<Engine> engine;
  std::unique_ptr<IndexCatalogue> indexes;
  BypassCheck bypass_check{logger};
  ThreadTransactions bound{engine->env(), logger};
};

}  // namespace ashlar
