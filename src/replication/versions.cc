#include "replication/versions.h"

#include <unicode/uversion.h>

#include <algorithm>
#include <charconv>

#include "base/printable.h"

namespace ashlar::replication {
namespace {

constexpr std::size_t kMaximumVersionsBytes = 128;

// The version of the loaded library, which may be newer than the headers were.
std::string loaded_icu_version() {
  UVersionInfo version;
  char text[U_MAX_VERSION_STRING_LENGTH];
  u_getVersion(version);
  u_versionToString(version, text);
  return text;
}

// Returns the value of the first "name=value," and removes that field from the text.
std::string_view take_version_field(std::string_view* text) {
  const std::string_view field = text->substr(0, text->find(','));
  text->remove_prefix(std::min(field.size() + 1, text->size()));
  return field.substr(field.find('=') + 1);
}

// Empty if the servers are compatible.
std::string incompatibility(const Versions& own, const Versions& other, bool has_collated_index) {
  if (own.protocol != other.protocol) return "their protocols differ";
  const uint64_t needed = std::max(own.format, other.format);
  const uint64_t supported = std::min(own.newest_format, other.newest_format);
  if (needed > supported) {
    return "the format version is " + std::to_string(needed) +
           "; upgrade the server that supports only " + std::to_string(supported);
  }
  if (own.icu == other.icu || !has_collated_index) return {};
  return "a collated index needs one ICU version; drop the index until all servers have the same";
}

}  // namespace

Versions Versions::own(uint64_t format) {
  static const std::string kIcu = loaded_icu_version();
  return {.format = format, .newest_format = kNewestFormat, .icu = kIcu};
}

Result<Versions> Versions::parse(std::string_view text, uint64_t newest_format) {
  const std::string shown = printable(text.substr(0, kMaximumVersionsBytes));
  std::string_view rest = shown;
  Versions versions;
  versions.newest_format = newest_format;
  for (uint64_t* const number : {&versions.protocol, &versions.format}) {
    const std::string_view digits = take_version_field(&rest);
    std::from_chars(digits.begin(), digits.end(), *number);
  }
  versions.icu = take_version_field(&rest);
  if (versions.to_text() == text) return versions;
  return Status::invalid_argument("the servers are not compatible: " + own().to_text() + " and " +
                                  shown);
}

std::string Versions::to_text() const {
  return "protocol=" + std::to_string(protocol) + ",format=" + std::to_string(format) +
         ",icu=" + icu;
}

Status check_compatible(const Versions& own, const Versions& other, bool has_collated_index) {
  const std::string reason = incompatibility(own, other, has_collated_index);
  if (reason.empty()) return {};
  return Status::invalid_argument("the servers are not compatible (" + own.to_text() + " and " +
                                  other.to_text() + "): " + reason);
}

}  // namespace ashlar::replication
