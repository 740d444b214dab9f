#include "web/sessions.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/hex.h"

namespace ashlar::web {
namespace {

constexpr std::size_t kSessionTokenBytes = 32;
constexpr std::size_t kMostSessions = 1024;
constexpr std::ptrdiff_t kMostSessionsPerUser = 64;
constexpr std::chrono::hours kSessionIdleTime{1};
constexpr std::chrono::hours kSessionLifetime{12};

std::string digest_of_token(std::string_view token) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace

Result<std::string> Sessions::open(Credentials credentials) {
  std::array<unsigned char, kSessionTokenBytes> random{};
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return Status::io_error("OpenSSL has no randomness for a session token");
  std::string token = to_hex(random);
  const Time now = std::chrono::steady_clock::now();
  const Locked lock(mutex_);
  remove_expired(now);
  make_room_for(credentials.user);
  entries_[digest_of_token(token)] = {std::move(credentials), now, now};
  return token;
}

std::optional<Credentials> Sessions::find(std::string_view token) {
  const Time now = std::chrono::steady_clock::now();
  const Locked lock(mutex_);
  remove_expired(now);
  const auto found = entries_.find(digest_of_token(token));
  if (found == entries_.end()) return std::nullopt;
  found->second.used = now;
  return found->second.credentials;
}

void Sessions::close(std::string_view token) {
  const Locked lock(mutex_);
  entries_.erase(digest_of_token(token));
}

void Sessions::remove_expired(Time now) {
  std::erase_if(entries_, [&](const auto& each) {
    return now - each.second.used > kSessionIdleTime || now - each.second.opened > kSessionLifetime;
  });
}

void Sessions::make_room_for(const std::string& user) {
  const auto is_own = [&](const auto& each) { return each.second.credentials.user == user; };
  const bool has_too_many = std::ranges::count_if(entries_, is_own) >= kMostSessionsPerUser;
  if (!has_too_many && entries_.size() < kMostSessions) return;
  entries_.erase(std::ranges::min_element(entries_, {}, [&](const auto& each) {
    return std::pair(has_too_many && !is_own(each), each.second.used);
  }));
}

}  // namespace ashlar::web
