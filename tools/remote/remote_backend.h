// The Backend of a running ashlar-server, or of a cluster of them.
#pragma once

#include <memory>
#include <utility>

#include "tools/io/backend.h"
#include "tools/remote/link.h"

namespace ashlar::tools::remote {

// It checks arguments with the library's own functions, so that mistakes read as on a folder.
class RemoteBackend final : public Backend {
 public:
  explicit RemoteBackend(std::unique_ptr<Link> link) : link_(std::move(link)) {}

  // In remote_keys.cc.
  Status set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl) override;
  Result<PinnedValue> get(std::string_view key) override;
  Result<bool> exists(std::string_view key, const ReadOptions& options) override;
  Result<uint64_t> del(const std::set<std::string>& keys) override;
  Result<int64_t> increment(std::string_view key, int64_t delta) override;
  Result<bool> compare_and_set(std::string_view key, std::optional<std::string_view> expected,
                               std::optional<std::string_view> desired) override;
  Status update(std::string_view key, const Update& update) override;
  Result<std::optional<std::chrono::milliseconds>> ttl(std::string_view key) override;
  Status persist(std::string_view key) override;
  Status expire(std::string_view key, std::chrono::system_clock::time_point at) override;
  Result<std::vector<bool>> find_existing(const Batch& batch) override;
  Result<std::vector<bool>> insert(const Batch& batch) override;
  Status write(const Batch& batch) override;
  uint64_t most_batch_bytes() override;

  // In remote_queries.cc.
  EntryRange range(std::string_view from, std::string_view to,
                   const RangeOptions& options) override;
  KeyRange keys(std::string_view prefix, const RangeOptions& options) override;
  Result<uint64_t> count(std::string_view prefix) override;
  Status del_range(std::string_view from, std::string_view to) override;
  DocumentRange find(std::string_view prefix, std::string_view filter,
                     const QueryOptions& options) override;
  Result<uint64_t> count_where(std::string_view prefix, std::string_view filter,
                               const QueryOptions& options) override;
  Result<bool> has_match(std::string_view prefix, std::string_view filter,
                         uint64_t most_documents) override;
  JsonRange distinct(std::string_view prefix, std::string_view field, std::string_view filter,
                     const QueryOptions& options) override;
  JsonRange group(std::string_view prefix, const Grouping& grouping, std::string_view filter,
                  const QueryOptions& options) override;
  Result<uint64_t> update_where(std::string_view prefix, std::string_view filter,
                                std::string_view update, const QueryOptions& options) override;
  Result<uint64_t> delete_where(std::string_view prefix, std::string_view filter,
                                const QueryOptions& options) override;
  Result<Explanation> explain(std::string_view prefix, std::string_view filter,
                              const QueryOptions& options, bool as_json) override;

  // In remote_export.cc.
  Status for_each_entry(std::string_view prefix, const VisitEntry& visit) override;
  Status for_each_server_key(std::string_view prefix, Detail detail,
                             const VisitServerKey& visit) override;
  bool may_have_server_keys(std::string_view from, std::string_view to,
                            uint64_t most_keys) override;

  // In remote_key_writer.cc and remote_feed.cc.
  Result<std::unique_ptr<KeyWriter>> open_key_writer() override;
  Result<std::unique_ptr<Feed>> changes(const ChangeOptions& options) override;

  // In remote_maintenance.cc.
  Status create_index(std::string_view name, const IndexOptions& options) override;
  Status drop_index(std::string_view name) override;
  Result<std::vector<IndexInfo>> indexes() override;
  Result<Statistics> statistics() override;
  Result<VerifyReport> verify(const Progress& progress) override;
  Status compact() override;

  Snapshot snapshot() override { return {0, nullptr}; }
  Status begin_transaction(const TransactionOptions& options) override {
    return link_->begin(options);
  }
  Status commit() override { return link_->commit(); }
  Status rollback() override { return link_->rollback(); }
  Status savepoint(std::string_view name) override { return link_->savepoint(name); }
  Status rollback_to(std::string_view name) override { return link_->rollback_to(name); }
  // The server has made each write as durable as it is set to, and keeps the database open.
  Status sync() override { return {}; }
  Status flush() override { return {}; }

 private:
  static Link::Scope scope_of(const Snapshot* snapshot) {
    return snapshot != nullptr ? Link::Scope::kOutside : Link::Scope::kTransaction;
  }

  const std::unique_ptr<Link> link_;
};

}  // namespace ashlar::tools::remote
