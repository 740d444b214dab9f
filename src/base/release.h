// This release of Ashlar, and which others it works with.
//
// Nodes, replicas and clients work with those of the previous release, so that upgrades can be
// rolling. Of two releases, the newer one decides. Stored data has no such limit. The processes of
// a shared folder read each other's memory, and so need one release.
#pragma once

#include <optional>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar {

inline constexpr std::string_view kPreviousRelease = "0.6.0";

// Such as "0.7.0". The text is static, and a zero byte follows it.
std::string_view release_name();

// The release that a server's INFO names; nullopt if it is not Ashlar's.
std::optional<std::string_view> release_in_info(std::string_view info);

// kUnsupported, naming both releases and the way on, if `release` is before kPreviousRelease.
// `peer` is the message's subject, such as "the server". An empty `release` stands for a peer that
// is known to be older, but does not say which release it runs.
Status check_peer_release(std::string_view peer, std::string_view release);

}  // namespace ashlar
