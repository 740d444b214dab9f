// SHA-256 (FIPS 180-4), for the stored keys of long member names. It is here so that the installed
// library does not need OpenSSL. Code that handles secrets uses OpenSSL.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::redis {

// Returns the 32 bytes of the digest.
std::string sha256_digest(std::string_view message);

}  // namespace ashlar::redis
