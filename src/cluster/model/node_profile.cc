#include "cluster/model/node_profile.h"

#include <algorithm>
#include <cctype>

namespace ashlar::cluster {

void NodeProfile::append_to(std::string* out) const {
  append_prefixed(out, zone);
  append_prefixed(out, announced.host);
  append_varint(out, announced.port);
  append_varint(out, replicas);
  append_varint(out, gateway_port);
}

NodeProfile NodeProfile::read(ByteReader* in) {
  NodeProfile profile;
  if (const std::string_view name = in->prefixed(); check_zone_name(name).ok()) profile.zone = name;
  profile.announced = net::Address::make(in->prefixed(), "1").value_or(net::Address());
  profile.announced.port = static_cast<uint16_t>(in->varint());
  if (const uint64_t count = in->varint(); is_replica_count(count)) profile.replicas = count;
  profile.gateway_port = static_cast<uint16_t>(in->varint());
  return profile;
}

Status check_zone_name(std::string_view zone) {
  constexpr std::size_t kMaximumZoneBytes = 63;
  const auto is_allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.';
  };
  if (zone.size() <= kMaximumZoneBytes && std::ranges::all_of(zone, is_allowed)) return {};
  return Status::invalid_argument("a zone's name has up to 63 letters, digits, '-', '_' and '.'");
}

}  // namespace ashlar::cluster
