#include "server/replica/handshake.h"

#include "base/printable.h"
#include "base/release.h"
#include "base/try.h"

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
  constexpr std::string_view kCommandOfPreviousRelease = "ASH.MGET";
  constexpr std::string_view kReleaseField = "ashlar_version:";
  ASHLAR_TRY_ASSIGN(const client::Reply probe,
                    ask_primary(stream, {std::string(kCommandOfPreviousRelease)}, timeout));
  if (client::error_kind(probe) != ErrorKind::kUnknownCommand) return {};
  ASHLAR_TRY_ASSIGN(const client::Reply info, ask_primary(stream, {"INFO", "server"}, timeout));
  if (client::error_kind(info) == ErrorKind::kNoPermission)
    return check_peer_release("the primary", {});
  const std::size_t field = info.text.find(kReleaseField);
  if (field == std::string::npos) return {};
  const std::string_view rest = std::string_view(info.text).substr(field + kReleaseField.size());
  return check_peer_release("the primary", rest.substr(0, rest.find('\r')));
}

}  // namespace ashlar::redis
