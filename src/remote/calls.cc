#include "remote/calls.h"

namespace ashlar::remote {
namespace {

Status needs_folder(const std::string& call, const std::string& advice = {}) {
  return Status::unsupported(call + " needs the database's folder, not a server" + advice);
}

Result<Answer> run_read(Link& link, const Call& call) {
  switch (call.method) {
    case Method::kGet:
      return answer_of(get_value(link, call));
    case Method::kGetMany:
      return answer_of(get_values(link, call));
    case Method::kExists:
      return answer_of(key_exists(link, call));
    case Method::kGetCollection:
      return answer_of(get_collection(link, call));
    case Method::kTtl:
      return answer_of(time_left(link, call));
    case Method::kExpiresAt:
      return answer_of(expiry_time(link, call));
    case Method::kCountRange:
      return answer_of(count_range(link, call));
    case Method::kCountWhere:
      return answer_of(count_where(link, call));
    case Method::kExplain:
      return answer_of(explain(link, call));
    default:
      return rpc::mismatched_call();
  }
}

Result<Answer> run_write(Link& link, const Call& call) {
  switch (call.method) {
    case Method::kSet:
      return answer_of(set_value(link, call));
    case Method::kDelete:
      return answer_of(delete_key(link, call));
    case Method::kWrite:
      return answer_of(write_batch(link, call));
    case Method::kIncrement:
      return answer_of(increment(link, call));
    case Method::kCompareAndSet:
      return answer_of(compare_and_set(link, call));
    case Method::kUpdate:
      return answer_of(update_document(link, call));
    case Method::kReplace:
      return answer_of(replace_value(link, call.key, call.value));
    case Method::kPersist:
      return answer_of(persist_key(link, call));
    case Method::kExpire:
      return answer_of(expire_key(link, call));
    case Method::kUpdateWhere:
    case Method::kUpdateOne:
      return answer_of(update_where(link, call));
    case Method::kDeleteWhere:
      return answer_of(delete_where(link, call));
    default:
      return rpc::mismatched_call();
  }
}

Result<Answer> run_control(Link& link, const Call& call) {
  switch (call.method) {
    case Method::kSavepoint:
      return answer_of(link.savepoint(call.key));
    case Method::kRollbackTo:
      return answer_of(link.rollback_to(call.key));
    case Method::kConfirm:
      return answer_of(link.send_queue());
    case Method::kCreateIndex:
      return answer_of(create_index(link, call));
    case Method::kDropIndex:
      return answer_of(drop_index(link, call));
    case Method::kRebuildIndex:
      return answer_of(
          link.call(long_write({"ASH.INDEX", "REBUILD", std::string(call.key)})).status());
    case Method::kFlush:
      return answer_of(link.call(long_read({"ASH.FLUSH"})).status());
    case Method::kSync:
      return answer_of(sync_log(link));
    case Method::kCompact:
      return answer_of(compact(link));
    case Method::kIndexes:
      return answer_of(list_indexes(link));
    case Method::kVerify:
      return answer_of(verify(link));
    case Method::kStatistics:
      return answer_of(read_statistics(link));
    case Method::kApproximateSize:
      return answer_of(size_of_range(link, call));
    case Method::kFeedToken:
      return answer_of(feed_token(link, call));
    case Method::kChanges:
      return answer_of(read_changes(link, call));
    case Method::kWaitForBackground:
      return needs_folder("wait_for_background");
    case Method::kCheckpoint:
      return needs_folder("checkpoint", "; the server's BGSAVE makes a backup");
    case Method::kBackup:
      return needs_folder("backup", "; the server's BGSAVE makes one");
    case Method::kFindReceipt:
      return Status::unsupported("ashlar-server has taken over the folder");
    default:
      return rpc::mismatched_call();
  }
}

}  // namespace

Result<Answer> run_on(Link& link, const Call& call) {
  if (is_write(call.method)) return run_write(link, call);
  return joins_transaction(call.method) ? run_read(link, call) : run_control(link, call);
}

}  // namespace ashlar::remote
