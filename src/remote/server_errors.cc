#include "remote/server_errors.h"

#include <algorithm>
#include <string>

#include "base/status_subcode.h"
#include "remote/endpoint.h"

namespace ashlar::remote {
namespace {

using redis::ErrorKind;

// The server's advice is for Redis clients, so some kinds get other advice.
std::string describe_server_error(const redis::Error& error, std::string_view server) {
  switch (error.kind) {
    case ErrorKind::kUnknownCommand:
      // The rest quotes the command's arguments.
      return std::string(server) + " is not ashlar-server, or is too old: " +
             error.message.substr(0, error.message.find(','));
    case ErrorKind::kReplica:
      return std::string(server) + " is a replica; write to its primary";
    case ErrorKind::kNoPermission:
    case ErrorKind::kNoAuth:
      return "permission denied: " + error.message;
    case ErrorKind::kCrossSlot:
      return "in a cluster, the keys of a transaction must share a slot; give them the same {hash "
             "tag}";
    case ErrorKind::kCrossShard:
      return "in a cluster with several shards, a transaction can use only single keys of one "
             "slot, and there is no feed of all changes";
    case ErrorKind::kMoved:
    case ErrorKind::kAsk:
      return "the cluster's nodes keep redirecting";
    case ErrorKind::kTransactionExpired:
      return "the transaction was open for too long and was rolled back (the server's "
             "transaction-time-limit, or for snapshots and ranges its snapshot-time-limit)";
    default:
      return error.message;
  }
}

Status status_of_error(std::string_view text, std::string_view server) {
  const redis::Error error = redis::read_error(text);
  // These requests are well formed, so a server refuses them only for their size.
  if (error.kind == ErrorKind::kProtocol) return Status::too_large(error.message);
  const StatusSubcode subcode = error.kind == ErrorKind::kInvalidArgument
                                    ? StatusSubcode::kUntaggedError
                                : redis::forbids_command(error) ? StatusSubcode::kForbiddenCommand
                                                                : StatusSubcode::kNone;
  return {redis::status_code_of(error.kind), subcode, describe_server_error(error, server),
          std::string(redis::index_of(error))};
}

}  // namespace

Status status_of_reply(const client::Reply& reply, std::string_view server) {
  if (client::is_error(reply)) return status_of_error(reply.text, server);
  const auto error = std::ranges::find_if(reply.items, client::is_error);
  return error == reply.items.end() ? Status() : status_of_error(error->text, server);
}

bool is_untagged(const Status& failure) {
  return failure.subcode() == StatusSubcode::kUntaggedError;
}

bool refuses_command(const Status& failure) {
  return failure.subcode() == StatusSubcode::kForbiddenCommand;
}

bool is_stop_notice(const client::Reply& reply) {
  return client::error_kind(reply) == client::ErrorKind::kTryAgain &&
         reply.text.ends_with("the node is stopping");
}

Status without_effect(const Status& status) {
  const bool is_plain = status.is(StatusCode::kIoError) && status.subcode() == StatusSubcode::kNone;
  return is_plain ? unreachable(status.message()) : status;
}

Status shard_has_moved() {
  return Status::conflict("the shard's leader has changed; run the transaction again");
}

Status unexpected_reply() {
  return Status::io_error("the server's reply has an unexpected form");
}

}  // namespace ashlar::remote
