// The keys of one shard that the gateways' clients WATCH, or wait for in a blocking command.
#pragma once

#include <cstdint>
#include <deque>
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

// A client that is slower than its rivals would lose every race for a hot key. So a watch whose
// client has lost several in a row has *precedence*, and for a moment the EXECs of those that have
// lost fewer give way to it. No other command does.
//
// Threads: the shard's writer.
class Watchers {
 public:
  // A sleeper is woken after this time in any case, within the timeout of its request.
  static constexpr uint64_t kLongestSleepNs = Messenger::kTimeoutNs * 3 / 4;

  Status watch(Token token, const Request& request, TransactionState& transaction,
               redis::WatchTable& table, uint64_t now_ns);
  // False also if one is unknown.
  bool are_unchanged(std::span<const Token> tokens, uint64_t now_ms) const;
  // Whether their EXEC has to be sent again a little later.
  bool must_give_way(std::span<const Token> tokens, uint64_t now_ns) const;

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
    uint64_t begun_ns = 0;
    uint64_t lost_races = 0;
  };
  struct Sleeper {
    Token token = 0;
    std::vector<std::pair<std::string, redis::Watch>> keys{};
    bool ends_with_key = false;
    Respond respond;
    uint64_t expires_ns = 0;
  };

  static bool precedes(const WatchedKeys& first, const WatchedKeys& second, uint64_t now_ns);

  std::map<Token, WatchedKeys> watched_;
  std::deque<Token> with_precedence_;  // oldest first; some have ended
  std::list<Sleeper> sleepers_;        // in the order of their arrival
};

}  // namespace ashlar::cluster
