// The settings that a node tells the others in each handshake. A restart may change them.
#pragma once

#include <string>
#include <string_view>

#include "cluster/model/node_table.h"

namespace ashlar::cluster {

struct NodeProfile {
  void append_to(std::string* out) const;
  // An invalid field is read as unset.
  static NodeProfile read(ByteReader* in);

  friend bool operator==(const NodeProfile&, const NodeProfile&) = default;

  std::string zone{};
  net::Address announced{};   // for clients; its host may be empty and its port 0
  std::size_t replicas = 0;   // 0: the node asks for no particular number
  uint16_t gateway_port = 0;  // as announced; 0: it has no gateway
  // It runs release 0.6.0, which orders times as text. Not encoded: the handshake names the
  // release.
  bool is_older = false;
};

// kInvalidArgument says what a name may consist of.
Status check_zone_name(std::string_view zone);

}  // namespace ashlar::cluster
