#include "server/access/login_throttle.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cstring>

#include "server/access/user.h"

namespace ashlar::redis {
namespace {

constexpr uint64_t kFreeFailures = 3;
// The pause doubles with each further failure, up to kMostFailures: 50, 100, 200 and 400 ms.
constexpr uint64_t kFirstPauseNs = 50'000'000;
constexpr uint64_t kMostFailures = kFreeFailures + 4;
constexpr uint64_t kYieldNs = 20'000'000;
// One failure is forgiven for each such time without another.
constexpr uint64_t kForgivingNs = 10'000'000'000;

// The host of "host:port". One IPv6 host usually has a whole /64.
std::string source_of(std::string_view address) {
  std::string host(address.substr(0, address.rfind(':')));
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  in6_addr v6{};
  const bool is_v4 = inet_pton(AF_INET6, ("::ffff:" + host).c_str(), &v6) == 1 &&
                     host.find(':') == std::string::npos;
  if (!is_v4 && inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &v6) != 1) return host;
  return {std::begin(v6.s6_addr), std::begin(v6.s6_addr) + (IN6_IS_ADDR_V4MAPPED(&v6) ? 16 : 8)};
}

// The hash is cryptographic, because guesses with equal fingerprints count as one.
uint64_t fingerprint_of(std::string_view source, const LoginThrottle::Attempt& attempt) {
  std::string hashes;
  for (const std::string_view part : {source, attempt.user, attempt.password}) {
    const PasswordHash hash = hash_password(part);
    hashes.append(hash.begin(), hash.end());
  }
  uint64_t fingerprint = 0;
  std::memcpy(&fingerprint, hash_password(hashes).data(), sizeof(fingerprint));
  return fingerprint;
}

}  // namespace

LoginThrottle::Verdict LoginThrottle::judge(const Attempt& attempt, uint64_t now_ns) {
  const std::string name = source_of(attempt.address);
  const uint64_t guess = fingerprint_of(name, attempt);
  const Locked lock(mutex_);
  if (refuted_.find(guess).has_value() && !attempt.is_correct) {
    refuted_.put(guess, true);
    return {};
  }
  Source source = sources_.find(name).value_or(Source());
  if (source.opens_ns != 0) {
    const uint64_t turn_ns = source.opens_ns + (attempt.has_failed_before ? kYieldNs : 0);
    if (now_ns < turn_ns) return {.retry_ns = turn_ns};
  }
  if (attempt.is_correct) return {};
  const uint64_t forgiven = (now_ns - std::min(now_ns, source.failed_ns)) / kForgivingNs;
  const uint64_t earlier = source.failures - std::min(source.failures, forgiven);
  source = {std::min(earlier + 1, kMostFailures), now_ns};
  if (source.failures > kFreeFailures) {
    source.opens_ns = now_ns + (kFirstPauseNs << (source.failures - kFreeFailures - 1));
  }
  sources_.put(name, source);
  refuted_.put(guess, true);
  return {.begins_pauses = earlier == kFreeFailures};
}

}  // namespace ashlar::redis
