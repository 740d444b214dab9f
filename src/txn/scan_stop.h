// Where a client has stopped reading a range of which it has fetched more.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ashlar {

// [TXN-10] A read counts only once its reader has reached the row that it was made for. So the scan
//          counts as partial, and as read only up to its last key.
struct ScanStop {
  bool has_reached(std::string_view key) const {
    return last_key.empty() || (is_reverse ? key >= last_key : key <= last_key);
  }
  // Narrows [*from, *to) to the keys that were reached. False if none is left.
  bool narrow(std::string* from, std::string* to) const {
    if (!has_reached(*from) && is_reverse) *from = last_key;
    if (!last_key.empty() && !is_reverse && (to->empty() || *to > last_key)) *to = last_key + '\0';
    return to->empty() || *from < *to;
  }

  std::string last_key;  // a stored key; empty if the client has taken all that it has fetched
  bool is_reverse = false;
};

// Keeps a client's numbers apart from those that ExpiringReads gives out.
constexpr uint64_t client_scan(uint64_t number) {
  return number | uint64_t{1} << 63;
}

// By CursorBounds::scan.
using ScanStops = std::map<uint64_t, ScanStop>;

}  // namespace ashlar
