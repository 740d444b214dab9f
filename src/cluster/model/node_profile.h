// The settings that a node tells the others in each handshake. A restart may change them.
#pragma once

#include <string>
#include <string_view>

#include "cluster/model/node_table.h"

namespace ashlar::cluster {

// Messages between nodes that are not stored need no raise of the format version. A node sends them
// to those that name this version: command calls, the details of forwarded requests, and contacts.
inline constexpr uint64_t kCommandCallProtocol = 1;
inline constexpr uint64_t kQueryTraceProtocol = 2;      // ASH.PART TRACE
inline constexpr uint64_t kRecentCommandsProtocol = 3;  // those with redis::kRecent
inline constexpr uint64_t kNewestProtocol = kRecentCommandsProtocol;

struct NodeProfile {
  void append_to(std::string* out) const;
  // An invalid field is read as unset.
  static NodeProfile read(ByteReader* in);

  friend bool operator==(const NodeProfile&, const NodeProfile&) = default;

  std::string zone{};
  net::Address announced{};   // for clients; its host may be empty and its port 0
  std::size_t replicas = 0;   // 0: the node asks for no particular number
  uint16_t gateway_port = 0;  // as announced; 0: it has no gateway
  uint64_t protocol = 0;
};

// kInvalidArgument says what a name may consist of.
Status check_zone_name(std::string_view zone);

}  // namespace ashlar::cluster
