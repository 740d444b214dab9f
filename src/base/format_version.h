// The format versions from 5 on, to which a database is raised by a commit of its format record.
// docs/internals/FORMAT.md, "Adding a format version", has the steps for the next one.
//
// [FMT-1] Records of a version are committed only with or after a format record of that version.
// [FMT-2] A manifest names a version durably before the format record is committed, also in a
//         replica or a restored database. Releases that lack the version refuse such a manifest.
// [FMT-3] No read raises a database beyond kNewestFormatOfReads.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar {

// The version of a database without a format record. Every release with a server reads it.
inline constexpr uint64_t kBaselineFormat = 4;
// Every release that this one works with supports this version, so no raise to it needs an
// operator.
inline constexpr uint64_t kCommonFormat = 5;
inline constexpr uint64_t kNewestFormat = 5;
inline constexpr uint64_t kNewestFormatOfReads = 5;

// The system key of the format record, whose value is the version in one byte.
inline constexpr std::string_view kFormatKey = "\xff\xff\x08";

inline std::string encode_format_record(uint64_t version) {
  return {static_cast<char>(version)};
}

inline uint64_t decode_format_record(std::string_view value) {
  return value.empty() ? kBaselineFormat : static_cast<unsigned char>(value.front());
}

inline Status unknown_format(uint64_t version) {
  return Status::unsupported("format version " + std::to_string(version) +
                             " is unknown: the database was written by a newer version");
}

}  // namespace ashlar
