#include "server/replica/handshake.h"

#include "base/printable.h"
#include "base/try.h"

namespace ashlar::redis {

Status send_command(const std::shared_ptr<net::Stream>& stream, const client::Words& arguments,
                    net::Stream::Timeout timeout) {
  constexpr std::size_t kMaximumReplyBytes = 1024;
  client::Connection connection(
      stream, "the primary",
      {.reply_timeout = timeout, .most_reply_bytes = kMaximumReplyBytes, .reads_exactly = true});
  ASHLAR_TRY_ASSIGN(const client::Reply reply, connection.call(arguments));
  if (reply.kind == client::Reply::Kind::kStatus && reply.text == "OK") return {};
  if (client::is_error(reply) && client::error_kind(reply) != ErrorKind::kUnknownCommand) {
    return error_status(read_error(printable(reply.text)));
  }
  return Status::unsupported(
      "the other side is not an Ashlar server with replication; Redis's protocol for it differs");
}

}  // namespace ashlar::redis
