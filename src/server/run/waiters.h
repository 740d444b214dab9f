// The clients that wait in a blocking command.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/run/client.h"

namespace ashlar::redis {

// Keys are stored keys. The clients of a key are served in the order in which they began to wait.
//
// Threads: the writer.
class Waiters {
 public:
  bool empty() const { return by_id_.empty(); }
  // Without the forwarded ones, which their gateways count.
  std::size_t own_count() const { return by_id_.size() - forwarded_count_; }

  // For the keys in client.wait. A client that has a ticket keeps its place and its deadline.
  void add(const ClientPointer& client);
  // Call it before client.wait changes.
  void remove(Client& client);

  std::size_t key_count() const { return by_key_.size(); }
  bool has_key(std::string_view key) const { return by_key_.contains(key); }
  // The keys for which a client waits with Wait::ends_with_key, and the number of such clients.
  const auto& required_keys() const { return required_keys_; }
  // Each returns null if there is none.
  ClientPointer next_for(std::string_view key, uint64_t after_ticket) const;
  ClientPointer find(uint64_t client_id) const;
  ClientPointer first_due() const;
  std::vector<ClientPointer> all() const;
  std::vector<std::string> keys() const;

 private:
  std::map<uint64_t, ClientPointer> by_id_;
  std::map<std::string, std::map<uint64_t, Client*>, std::less<>> by_key_;  // then by ticket
  std::set<std::pair<uint64_t, uint64_t>> deadlines_;                       // and client ids
  std::map<std::string, std::size_t, std::less<>> required_keys_;
  uint64_t last_ticket_ = 0;
  std::size_t forwarded_count_ = 0;
};

}  // namespace ashlar::redis
