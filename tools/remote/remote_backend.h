// The Backend of a running ashlar-server, or of a cluster of them.
#pragma once

#include <memory>
#include <utility>

#include "remote/server.h"
#include "tools/backend/backend.h"

namespace ashlar::tools::on_server {

using remote::atomic_write;
using remote::key_read;
using remote::key_write;
using remote::Link;
using remote::long_read;
using remote::Reply;
using remote::Request;
using remote::Server;
using remote::Words;

class RemoteBackend final : public Backend {
 public:
  // `server` is the endpoint of `database`, and was made with `target`.
  RemoteBackend(Database& database, std::shared_ptr<Server> server, remote::Settings target)
      : Backend(database), server_(std::move(server)), target_(std::move(target)) {}

  Result<uint64_t> del(const std::set<std::string>& keys) override;
  Result<Explanation> explain(std::string_view prefix, std::string_view filter,
                              const QueryOptions& options, bool as_json) override;
  Result<std::vector<bool>> find_existing(const Batch& batch) override;
  Result<std::vector<bool>> insert(const Batch& batch) override;
  Status write(const Batch& batch) override;
  uint64_t most_batch_bytes() override;
  // The server has made each write as durable as it is set to, and keeps the database open.
  Status sync() override { return {}; }
  Status flush() override { return {}; }

  // In remote_export.cc.
  Status in_one_snapshot(std::string_view prefix, const std::function<Status()>& read) override;
  Status for_each_entry(std::string_view prefix, const VisitEntry& visit) override;
  Status for_each_server_key(std::string_view prefix, Detail detail,
                             const VisitServerKey& visit) override;
  Result<std::vector<std::string>> libraries() override;
  Status for_each_skipped_name(std::string_view from, std::string_view to,
                               const std::function<bool(std::string_view)>& visit) override;
  bool has_other_databases(std::string_view from, std::string_view to) override;

  // In remote_key_writer.cc.
  Result<std::unique_ptr<KeyWriter>> open_key_writer() override;

 private:
  // That of the open transaction, or else one from the pool.
  Result<std::shared_ptr<Link>> current_link() const;

  const std::shared_ptr<Server> server_;
  const remote::Settings target_;
};

}  // namespace ashlar::tools::on_server
