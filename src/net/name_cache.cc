#include "net/name_cache.h"

#include <netdb.h>

#include <condition_variable>
#include <system_error>

#include "base/background_thread.h"

namespace ashlar::net {
namespace {

constexpr std::chrono::milliseconds kKnownNameWait{100};

Result<std::vector<std::string>> look_up_host(const std::string& host, int flags = 0) {
  addrinfo wanted{};
  wanted.ai_flags = flags;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &wanted, &found); error != 0)
    return Status::io_error(::gai_strerror(error));
  std::vector<std::string> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    char text[NI_MAXHOST];
    if (::getnameinfo(each->ai_addr, each->ai_addrlen, text, sizeof(text), nullptr, 0,
                      NI_NUMERICHOST) == 0)
      addresses.emplace_back(text);
  }
  ::freeaddrinfo(found);
  return addresses;
}

}  // namespace

// Shared with the thread of its lookup, which cannot be interrupted.
struct NameCache::Name {
  std::mutex mutex;
  std::condition_variable changed;
  Result<std::vector<std::string>> addresses = Status::io_error("no answer from the name server");
  bool is_looked_up = false;  // right now
  std::chrono::steady_clock::time_point begun;
};

Result<std::vector<std::string>> NameCache::resolve(const std::string& host,
                                                    const std::function<bool()>& is_cancelled) {
  if (look_up_host(host, AI_NUMERICHOST).ok()) return std::vector{host};
  UniqueLock outer(mutex_);
  const std::shared_ptr<Name> name =
      names_.try_emplace(host, std::make_shared<Name>()).first->second;
  outer.unlock();
  const auto look_up = [name, host] {
    Result<std::vector<std::string>> found = look_up_host(host);
    const std::lock_guard lock(name->mutex);
    if (found.ok() || !name->addresses.ok()) name->addresses = std::move(found);
    name->is_looked_up = false;
    name->changed.notify_all();
  };
  std::unique_lock lock(name->mutex);
  if (!name->is_looked_up) {
    try {
      start_background_thread(look_up).detach();
    } catch (const std::system_error&) {
      return name->addresses;
    }
    name->is_looked_up = true;
    name->begun = std::chrono::steady_clock::now();
  }
  const auto begun = name->begun;
  const auto has_ended = [&] { return !name->is_looked_up || name->begun != begun; };
  name->changed.wait_until(lock, begun + kKnownNameWait, has_ended);
  while (!has_ended() && !name->addresses.ok()) {
    lock.unlock();  // the callback may run a signal handler, which may resolve the name too
    const bool gives_up = is_cancelled();
    lock.lock();
    if (gives_up) break;
    name->changed.wait_for(lock, kKnownNameWait, has_ended);
  }
  return name->addresses;
}

}  // namespace ashlar::net
