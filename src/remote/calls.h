// The public calls as commands of ashlar-server. They run in the link's transaction if it has one.
// Arguments are checked with the engine's own functions, so that mistakes read as on a folder.
#pragma once

#include <vector>

#include "remote/endpoint.h"
#include "remote/link.h"
#include "remote/paged_cursor.h"

namespace ashlar::remote {

Result<Answer> run_on(Link& link, const Call& call);
rpc::Scan scan_with(PageFetcher fetcher, const Call& call, const Paging& paging);
// A range or find that fits one page, in one round trip. Null if it needs scan_with(), which also
// reports most errors.
rpc::Scan scan_at_once(Link& link, const Call& call);

// In key_calls.cc.
Result<std::string> get_value(Link& link, const Call& call);
Result<rpc::Values> get_values(Link& link, const Call& call);
Result<bool> key_exists(Link& link, const Call& call);
Result<CollectionValue> get_collection(Link& link, const Call& call);
Result<rpc::TimeLeft> time_left(Link& link, const Call& call);
Result<rpc::Deadline> expiry_time(Link& link, const Call& call);
Status set_value(Link& link, const Call& call);
Status replace_value(Link& link, std::string_view key, std::string_view value);
Status delete_key(Link& link, const Call& call);
Result<int64_t> increment(Link& link, const Call& call);
Result<bool> compare_and_set(Link& link, const Call& call);
Status update_document(Link& link, const Call& call);
Status persist_key(Link& link, const Call& call);
Status expire_key(Link& link, const Call& call);

// In batch_calls.cc.
Status check_ttl(std::chrono::milliseconds ttl);
Words set_command(const Batch::Write& write);
// One command for each run of deletions, and of sets that do not expire.
Result<std::vector<Words>> batch_commands(const Batch& batch,
                                          std::chrono::milliseconds default_ttl);
Status write_batch(Link& link, const Call& call);

// In query_calls.cc.
// The least key of a folder. Only the server has an empty one.
inline constexpr std::string_view kLeastKey{"\0", 1};
Result<uint64_t> count_range(Link& link, const Call& call);
Result<uint64_t> count_where(Link& link, const Call& call);
Result<rpc::Updated> update_where(Link& link, const Call& call);
Result<uint64_t> delete_where(Link& link, const Call& call);
Result<std::string> explain_as(Link& link, const Call& call, bool as_json);
Result<Explanation> explain(Link& link, const Call& call);

// In maintenance_calls.cc.
Status create_index(Link& link, const Call& call);
Status drop_index(Link& link, const Call& call);
Result<std::vector<IndexInfo>> list_indexes(Link& link);
std::vector<IndexInfo> indexes_in(const Reply& reply);
Result<Statistics> read_statistics(Link& link);
Result<uint64_t> size_of_range(Link& link, const Call& call);
Result<VerifyReport> verify(Link& link);
Status compact(Link& link);
Status sync_log(Link& link);

// In feed_calls.cc.
Result<std::string> feed_token(Link& link, const Call& call);
Result<rpc::Commits> read_changes(Link& link, const Call& call);
Request changes_request(const Call& call);
Result<rpc::Commits> commits_in(const Reply& reply);

// In cluster_feed.cc. Without a token in `call`, the page is empty and has the token of now.
Result<rpc::Commits> read_cluster_changes(Link& link, const Call& call);

}  // namespace ashlar::remote
