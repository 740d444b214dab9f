#include "server/state/settings.h"

#include <arpa/inet.h>

namespace ashlar::redis {

std::optional<bool> is_loopback(const std::string& address) {
  in_addr v4{};
  in6_addr v6{};
  if (inet_pton(AF_INET, address.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  if (inet_pton(AF_INET6, address.c_str(), &v6) == 1) return IN6_IS_ADDR_LOOPBACK(&v6);
  return std::nullopt;
}

std::optional<std::string> Settings::remote_address() const {
  std::vector<std::string> addresses = bind;
  if (admin.port != 0) addresses.insert(addresses.end(), admin.bind.begin(), admin.bind.end());
  for (const std::string& address : addresses) {
    if (!is_loopback(address).value_or(false)) return address;
  }
  return std::nullopt;
}

}  // namespace ashlar::redis
