// The documents that a query finds, one after the other, as they go to the caller.
#pragma once

#include <memory>
#include <string>

#include "ashlar/query.h"
#include "document/json_routes.h"
#include "query/query_run.h"

namespace ashlar {

// Threads: one at a time.
class QueryCursor final : public Cursor, public Recycled<QueryCursor> {
 public:
  explicit QueryCursor(std::unique_ptr<QueryRun> run);

  void next() override;
  bool try_next() override;
  const Status& status() const override { return status_; }
  std::string resume_token() const override { return run_->resume_token(); }

 private:
  Status load(bool may_pause);
  void show();

  const std::unique_ptr<QueryRun> run_;
  JsonRoutes routes_;  // of the projection
  std::string projected_;
  Status status_;
};

}  // namespace ashlar
