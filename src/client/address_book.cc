#include "client/address_book.h"

namespace ashlar::client {

void AddressBook::note_failure(const net::Address& address) {
  const Locked lock(mutex_);
  failures_[address] = std::chrono::steady_clock::now();
}

AddressBook::Time AddressBook::failed_at(const net::Address& address) const {
  const Locked lock(mutex_);
  const auto found = failures_.find(address);
  return found != failures_.end() ? found->second : Time();
}

void AddressBook::put_in_order(std::vector<net::Address>* addresses) const {
  std::multimap<Time, net::Address> ordered;
  for (const net::Address& address : *addresses) ordered.emplace(failed_at(address), address);
  addresses->clear();
  for (const auto& [time, address] : ordered) addresses->push_back(address);
}

}  // namespace ashlar::client
