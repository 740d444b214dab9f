#include "server/replica/handshake.h"

#include "base/printable.h"
#include "base/try.h"
#include "resp/reply.h"

namespace ashlar::redis {

Status send_command(net::Stream& stream, std::initializer_list<std::string_view> arguments,
                    net::Stream::Timeout timeout) {
  constexpr std::size_t kLongestLine = 512;
  std::string request;
  Reply encoder(&request, Protocol::kResp2);
  encoder.array(arguments.size());
  for (const std::string_view argument : arguments) encoder.bulk(argument);
  ASHLAR_TRY(stream.write(request, timeout));
  std::string line;
  for (char byte = 0; byte != '\n' && line.size() < kLongestLine; line += byte) {
    ASHLAR_TRY(stream.read({&byte, 1}, timeout).status());
  }
  if (line == "+OK\r\n") return {};
  if (line.starts_with('-') && line.ends_with("\r\n") &&
      !line.starts_with("-ERR unknown command")) {
    return Status::invalid_argument(printable(line.substr(1, line.size() - 3)));
  }
  return Status::unsupported(
      "the other side is not an Ashlar server with replication; Redis's protocol for it differs");
}

}  // namespace ashlar::redis
