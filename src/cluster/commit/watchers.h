// The keys of one shard that the gateways' clients WATCH, or wait for in a blocking command.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "cluster/commit/messages.h"
#include "commands/core/watch_table.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::cluster {

// Threads: the shard's writer.
class Watchers {
 public:
  // A sleeper is woken after this time in any case, within the timeout of its request.
  static constexpr uint64_t kLongestSleepNs = Messenger::kTimeoutNs * 3 / 4;

  Status watch(Token token, std::span<const std::string> keys, TransactionState& transaction,
               redis::WatchTable& table, uint64_t now_ns);
  // False also if one is unknown.
  bool are_unchanged(std::span<const Token> tokens, uint64_t now_ms) const;

  void sleep(const Request& request, Respond respond, redis::WatchTable& table, uint64_t now_ns);
  // Of the sleepers for a key that was written and still exists, it wakes the first. The others
  // follow in later batches, if the key is still there then.
  void wake_sleepers(TransactionState& transaction, const LockTable& locks);
  bool has_sleeper_to_wake() const;

  void renew(Token token, uint64_t now_ns);
  void release(Token token);
  // UINT64_MAX releases all. Returns when to call it again.
  uint64_t release_expired(uint64_t now_ns);

 private:
  struct WatchedKeys {
    std::vector<redis::Watch> watches;
    uint64_t expires_ns = 0;
  };
  struct Sleeper {
    Token token = 0;
    std::vector<std::pair<std::string, redis::Watch>> keys{};
    bool ends_with_key = false;
    Respond respond;
    uint64_t expires_ns = 0;
  };

  std::map<Token, WatchedKeys> watched_;
  std::list<Sleeper> sleepers_;  // in the order of their arrival
};

}  // namespace ashlar::cluster
