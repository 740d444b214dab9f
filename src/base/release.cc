#include "base/release.h"

#include <cstring>
#include <string>

#include "base/printable.h"

namespace ashlar {

std::string_view release_name() {
  return ASHLAR_VERSION;
}

std::optional<std::string_view> release_in_info(std::string_view info) {
  constexpr std::string_view kField = "ashlar_version:";
  const std::size_t field = info.find(kField);
  if (field == std::string_view::npos) return std::nullopt;
  info.remove_prefix(field + kField.size());
  return info.substr(0, info.find('\r'));
}

Status check_peer_release(std::string_view peer, std::string_view release) {
  const std::string previous(kPreviousRelease);
  if (::strverscmp(std::string(release).c_str(), previous.c_str()) >= 0) return {};
  const std::string runs =
      release.empty() ? "a release before " + previous : "release " + printable(release);
  return Status::unsupported(std::string(peer) + " runs " + runs + ", and release " +
                             std::string(release_name()) + " works only with " + previous +
                             " or later; upgrade it to " + previous + " first");
}

}  // namespace ashlar
