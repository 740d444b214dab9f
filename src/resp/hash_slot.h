// Redis Cluster's hash slots, which clients and nodes compute alike.
#pragma once

#include <string_view>

namespace ashlar::redis {

inline constexpr int kHashSlots = 16384;

// CRC16 (XMODEM) of the key, or of its hash tag: the first nonempty text between { and }.
int hash_slot(std::string_view key);

}  // namespace ashlar::redis
