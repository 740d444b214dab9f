// The messages of a shared folder from any bytes. What decodes encodes to a message that decodes.
// The same holds for the token of a cluster's feed.
#include <string>

#include "base/check.h"
#include "connect/wire.h"
#include "fuzz.h"
#include "remote/cluster_token.h"

namespace ashlar::wire_fuzz {
namespace {

template <typename Message>
void check_message(std::string_view bytes) {
  Message message;
  if (!sharing::decode(bytes, &message).ok()) return;
  std::string encoded;
  sharing::encode(message, &encoded);
  Message again;
  ASHLAR_CHECK(sharing::decode(encoded, &again).ok());
}

}  // namespace
}  // namespace ashlar::wire_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes = ashlar::fuzz_input(data, size);
  ashlar::wire_fuzz::check_message<ashlar::sharing::Request>(bytes);
  ashlar::wire_fuzz::check_message<ashlar::sharing::Reply>(bytes);
  const auto token = ashlar::remote::ClusterToken::parse(bytes);
  ASHLAR_CHECK(!token.ok() || token->text() == bytes);
  return 0;
}
