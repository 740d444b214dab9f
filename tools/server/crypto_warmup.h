// Avoids a report of ThreadSanitizer inside OpenSSL, without a suppression that would also hide
// the server's own races on a TLS connection.
#pragma once

#include <openssl/hmac.h>
#include <openssl/rand.h>

namespace ashlar::redis {

// OpenSSL 3.4 and later add algorithms to a table at their first use, and read that table without
// a lock. The sanitizer does not see the library's atomics, so this fills the table with ciphers,
// digests, MACs and random generators before other threads use it. Later calls report any failure.
inline void warm_up_crypto() {
  unsigned char byte = 0;
  unsigned char digest[EVP_MAX_MD_SIZE];
  (void)RAND_bytes(&byte, 1);
  (void)HMAC(EVP_sha256(), &byte, 1, &byte, 1, digest, nullptr);
}

}  // namespace ashlar::redis
