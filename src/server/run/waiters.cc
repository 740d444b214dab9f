#include "server/run/waiters.h"

namespace ashlar::redis {

void Waiters::add(const ClientPointer& client) {
  if (client->wait_ticket == 0) {
    client->wait_ticket = ++last_ticket_;
    const uint64_t timeout_ms = client->wait.timeout_ms;
    client->wait_deadline_ns = timeout_ms == 0 ? 0 : steady_ns() + timeout_ms * 1'000'000;
  }
  client->is_waiting = true;
  if (by_id_.emplace(client->id, client).second && client->route.is_forwarded()) ++forwarded_count_;
  if (client->wait_deadline_ns != 0) deadlines_.emplace(client->wait_deadline_ns, client->id);
  std::string buffer;
  for (const std::string_view name : client->wait.keys) {
    const std::string key(stored_key({client->database, name}, &buffer));
    const bool is_new = by_key_[key].emplace(client->wait_ticket, client.get()).second;
    if (is_new && client->wait.ends_with_key) ++required_keys_[key];
  }
}

void Waiters::remove(Client& client) {
  std::string buffer;
  for (const std::string_view name : client.wait.keys) {
    const auto line = by_key_.find(stored_key({client.database, name}, &buffer));
    if (line == by_key_.end()) continue;  // the command named the key twice
    if (line->second.erase(client.wait_ticket) > 0 && client.wait.ends_with_key) {
      if (--required_keys_[line->first] == 0) required_keys_.erase(line->first);
    }
    if (line->second.empty()) by_key_.erase(line);
  }
  deadlines_.erase({client.wait_deadline_ns, client.id});
  client.is_waiting = false;
  const bool is_forwarded = client.route.is_forwarded();
  if (by_id_.erase(client.id) > 0 && is_forwarded) --forwarded_count_;
}

ClientPointer Waiters::next_for(std::string_view key, uint64_t after_ticket) const {
  const auto line = by_key_.find(key);
  if (line == by_key_.end()) return nullptr;
  const auto next = line->second.upper_bound(after_ticket);
  return next == line->second.end() ? nullptr : next->second->shared_from_this();
}

ClientPointer Waiters::find(uint64_t client_id) const {
  const auto found = by_id_.find(client_id);
  return found == by_id_.end() ? nullptr : found->second;
}

std::vector<ClientPointer> Waiters::all() const {
  std::vector<ClientPointer> clients;
  clients.reserve(by_id_.size());
  for (const auto& [id, client] : by_id_) clients.push_back(client);
  return clients;
}

std::vector<std::string> Waiters::keys() const {
  std::vector<std::string> keys;
  keys.reserve(by_key_.size());
  for (const auto& [key, line] : by_key_) keys.push_back(key);
  return keys;
}

ClientPointer Waiters::first_due() const {
  return deadlines_.empty() ? nullptr : find(deadlines_.begin()->second);
}

}  // namespace ashlar::redis
