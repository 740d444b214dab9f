// The versions that two servers compare before one takes commits from the other.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "base/format_version.h"

namespace ashlar::replication {

// Each handshake carries to_text(), and `newest_format` in a field of its own.
struct Versions {
  // This program's versions, for data of that format version.
  static Versions own(uint64_t format = kBaselineFormat);
  // kInvalidArgument unless `text` has the form of to_text().
  static Result<Versions> parse(std::string_view text, uint64_t newest_format);
  // Such as "protocol=1,format=4,icu=72.1".
  std::string to_text() const;

  friend bool operator==(const Versions&, const Versions&) = default;

  uint64_t protocol = 1;
  uint64_t format = kBaselineFormat;         // which the other server must support
  uint64_t newest_format = kBaselineFormat;  // which this server supports
  std::string icu;                           // decides the sort keys of collations
};

// kInvalidArgument, with both versions and the remedy, if the servers cannot share data.
Status check_compatible(const Versions& own, const Versions& other, bool has_collated_index);

}  // namespace ashlar::replication
