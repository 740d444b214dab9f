#include "server/replica/handshake.h"

#include "base/ascii.h"
#include "base/printable.h"
#include "base/release.h"
#include "base/try.h"
#include "commands/core/errors.h"

namespace ashlar::redis {
namespace {

Result<client::Reply> ask_primary(const std::shared_ptr<net::Stream>& stream,
                                  const client::Words& arguments, net::Stream::Timeout timeout) {
  constexpr std::size_t kMaximumReplyBytes = 8192;
  client::Connection connection(
      stream, "the primary",
      {.reply_timeout = timeout, .most_reply_bytes = kMaximumReplyBytes, .reads_exactly = true});
  return connection.call(arguments);
}

}  // namespace

Status send_command(const std::shared_ptr<net::Stream>& stream, const client::Words& arguments,
                    net::Stream::Timeout timeout) {
  ASHLAR_TRY_ASSIGN(const client::Reply reply, ask_primary(stream, arguments, timeout));
  if (reply.kind == client::Reply::Kind::kStatus && reply.text == "OK") return {};
  if (client::is_error(reply) && client::error_kind(reply) != ErrorKind::kUnknownCommand) {
    return error_status(read_error(printable(reply.text)));
  }
  return Status::unsupported(
      "the other side is not an Ashlar server with replication; Redis's protocol for it differs");
}

// A replica's user need not be permitted INFO, but every user can tell whether a command exists.
Status check_primary_release(const std::shared_ptr<net::Stream>& stream,
                             net::Stream::Timeout timeout) {
  const std::string command_of_previous_release = "ASH.MGET";
  ASHLAR_TRY_ASSIGN(const client::Reply probe,
                    ask_primary(stream, {command_of_previous_release}, timeout));
  if (client::error_kind(probe) == ErrorKind::kInvalidArgument) {
    // Any other error may be the connection's last, such as that the port requires TLS.
    Status refusal = error_status(read_error(printable(probe.text)));
    if (refusal.message() != arity_error(to_lower(command_of_previous_release)).message())
      return refusal;
  }
  if (client::error_kind(probe) != ErrorKind::kUnknownCommand) return {};
  ASHLAR_TRY_ASSIGN(const client::Reply info, ask_primary(stream, {"INFO", "server"}, timeout));
  if (client::error_kind(info) == ErrorKind::kNoPermission)
    return check_peer_release("the primary", {});
  const std::optional<std::string_view> release = release_in_info(info.text);
  return release ? check_peer_release("the primary", *release) : Status();
}

}  // namespace ashlar::redis
