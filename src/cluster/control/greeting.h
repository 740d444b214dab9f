// What a node answers to anyone who knows the secret, for Purpose::kGreet.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cluster/link/dialer.h"

namespace ashlar::cluster {

struct Greeting {
  std::string encode() const;
  static Result<Greeting> decode(std::string_view bytes);
  // Connects to the address, and reads its greeting.
  static Result<Greeting> fetch(Dialer& dialer, const net::Address& address);

  uint64_t cluster = 0;
  std::string terms;  // the settings that founders have to agree on
  Founder node;       // without its address
  Founding founding;
  // The format version of its cluster; without one, the newest that the node supports.
  uint64_t format = kBaselineFormat;
  std::map<NodeId, net::Address> live_nodes{};
  bool is_called = false;  // by a member of a cluster, although it belongs to none
};

}  // namespace ashlar::cluster
