// The calls of a database as commands of ashlar-server.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "remote/endpoint.h"
#include "remote/link.h"
#include "remote/paged_cursor.h"

namespace ashlar::remote {

class Server;

// The calls run in the link's transaction if it has one. Arguments are checked with the engine's
// own functions, so that mistakes read as on a folder.
//
// Threads: one, for one call.
class LinkBackend final : public DatabaseBackend {
 public:
  // Only the calls that pass the link on to their result need its `pool`.
  explicit LinkBackend(std::shared_ptr<Link> link, Server* pool = nullptr)
      : link_(std::move(link)), pool_(pool) {}

  // In key_calls.cc.
  Status get(Bytes key, std::string* value) override;
  Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) override;
  Result<bool> exists(Bytes key) override;
  Result<CollectionValue> get_collection(Bytes key) override;
  Result<TimeLeft> ttl(Bytes key) override;
  Result<Deadline> expires_at_ms(Bytes key) override;
  Status set(Bytes key, Bytes value, const WriteOptions& options) override;
  Status replace(Bytes key, Bytes value);
  Status del(Bytes key, const WriteOptions& options) override;
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) override;
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) override;
  Status update(Bytes key, const Update& update, const WriteOptions& options) override;
  Status persist(Bytes key, const WriteOptions& options) override;
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) override;

  // In batch_calls.cc.
  Status write(const Batch& batch, const WriteOptions& options) override;

  // In query_calls.cc.
  Result<uint64_t> count_range(Bytes from, Bytes to) override;
  Result<uint64_t> count_where(const QueryCall& call) override;
  Result<Changed> change_where(const QueryCall& call) override;
  Result<std::string> explain_as(const QueryCall& call, bool as_json);
  Result<Explanation> explain(const QueryCall& call) override;

  // In server.cc. These pass the link on.
  Scan range(const RangeCall& call) override;
  Scan query(const QueryCall& call) override;
  Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                    const Attempt& attempt) override;
  Result<Snapshot> snapshot() override;

  // In feed_calls.cc.
  Result<std::string> feed_token(Bytes prefix) override;
  Result<Commits> commits_after(Bytes prefix, Bytes token, std::chrono::milliseconds wait) override;

  // In maintenance_calls.cc.
  Status create_index(Bytes name, const IndexOptions& options) override;
  Status drop_index(Bytes name) override;
  Status rebuild_index(Bytes name) override;
  Result<std::vector<IndexInfo>> indexes() override;
  Status flush() override { return link_->call(long_read({"ASH.FLUSH"})).status(); }
  Status sync() override;
  Status compact() override;
  Status wait_for_background() override;
  Result<VerifyReport> verify(const Progress& progress) override;
  Result<Statistics> statistics() override;
  Result<uint64_t> approximate_size(Bytes from, Bytes to) override;
  Status checkpoint(Bytes destination) override;
  Result<BackupInfo> backup(Bytes folder) override;

 private:
  Status change_value(
      Bytes key, const WriteOptions& options,
      const std::function<Result<std::string>(const std::optional<std::string>&)>& change);
  Scan scan(Bytes prefix, const auto& call);

  std::shared_ptr<Link> link_;
  Server* const pool_;
};

// In query_calls.cc.
Scan scan_with(PageFetcher fetcher, const RangeCall& call, const Paging& paging);
Scan scan_with(PageFetcher fetcher, const QueryCall& call, Paging paging);
// Rows that fit one page, in one round trip. Null if they need scan_with(), which also reports most
// errors.
Scan scan_at_once(Link& link, const RangeCall& call);
Scan scan_at_once(Link& link, const QueryCall& call);
// The least key of a folder. Only the server has an empty one.
inline constexpr std::string_view kLeastKey{"\0", 1};

// In batch_calls.cc.
Status check_ttl(std::chrono::milliseconds ttl);
Words set_command(const Batch::Write& write);
// One command for each run of deletions, and of sets that do not expire.
Result<std::vector<Words>> batch_commands(const Batch& batch,
                                          std::chrono::milliseconds default_ttl);

// In maintenance_calls.cc.
std::vector<IndexInfo> indexes_in(const Reply& reply);

// In feed_calls.cc.
Request changes_request(Bytes prefix, Bytes token, std::chrono::milliseconds wait);
Result<Commits> commits_in(const Reply& reply);

// In cluster_feed.cc. Without a token, the page is empty and has the token of now.
Result<Commits> read_cluster_changes(Link& link, Bytes prefix, Bytes after,
                                     std::chrono::milliseconds wait);

}  // namespace ashlar::remote
