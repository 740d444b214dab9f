#include "cluster/control/greeting.h"

#include "base/release.h"
#include "base/try.h"

namespace ashlar::cluster {

std::string Greeting::encode() const {
  std::string bytes;
  append_varint(&bytes, cluster);
  append_prefixed(&bytes, terms);
  node.append_to(&bytes);
  append_prefixed(&bytes, founding.encode());
  append_varint(&bytes, format);
  append_prefixed(&bytes, node.zone);
  append_varint(&bytes, live_nodes.size());
  for (const auto& [id, address] : live_nodes) {
    append_varint(&bytes, id);
    append_address(&bytes, address);
  }
  append_varint(&bytes, is_called ? 1 : 0);
  return bytes;
}

Result<Greeting> Greeting::decode(std::string_view bytes) {
  ByteReader in(bytes);
  Greeting greeting{in.varint(), std::string(in.prefixed()), Founder::read(&in), {}};
  ASHLAR_TRY_ASSIGN(greeting.founding, Founding::decode(in.prefixed()));
  greeting.format = in.varint();
  greeting.node.zone = in.prefixed();
  for (uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    const auto id = static_cast<NodeId>(in.varint());
    greeting.live_nodes[id] = read_address(&in);
  }
  greeting.is_called = in.varint() != 0;
  // Only the greetings of releases that are refused end early.
  if (!in.ok()) return check_peer_release("that node", {});
  return greeting;
}

Result<Greeting> Greeting::fetch(Dialer& dialer, const net::Address& address) {
  ASHLAR_TRY_ASSIGN(const Dialer::Connection connection, dialer.dial(address, {}));
  return decode(connection.answer);
}

}  // namespace ashlar::cluster
