// Limits how fast one source address can guess passwords.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/mutex.h"

namespace ashlar::redis {

// After a few failures, each further one closes the source for a pause, in which none of its logins
// is answered. Correct ones wait too: otherwise a missing answer would tell that a guess is wrong.
// A correct login neither closes the source nor forgives its failures.
//
// A user and password that the source was already told are wrong are no new guess. They are
// answered at once and not counted, so a client with an old password delays nobody.
//
// Threads: any.
class LoginThrottle {
 public:
  struct Attempt {
    std::string_view address;  // as in ClientRecord
    std::string_view user;
    std::string_view password;
    bool is_correct = false;
    // Such a connection lets the source's other logins go first.
    bool has_failed_before = false;
  };
  struct Verdict {
    uint64_t retry_ns = 0;  // 0: the attempt may be answered
    bool begins_pauses = false;
  };

  Verdict judge(const Attempt& attempt, uint64_t now_ns);

 private:
  struct Source {
    uint64_t failures = 0;
    uint64_t failed_ns = 0;
    uint64_t opens_ns = 0;
  };

  // A bounded map that forgets the entries that were put least recently.
  template <typename Key, typename Value>
  class RecentMap {
   public:
    std::optional<Value> find(const Key& key) const {
      for (const auto* table : {&recent_, &older_}) {
        if (const auto found = table->find(key); found != table->end()) return found->second;
      }
      return std::nullopt;
    }
    void put(const Key& key, const Value& value) {
      if (recent_.size() == kEntriesPerTable) older_ = std::exchange(recent_, {});
      recent_[key] = value;
    }

   private:
    static constexpr std::size_t kEntriesPerTable = 32'768;

    std::unordered_map<Key, Value> recent_;
    std::unordered_map<Key, Value> older_;
  };

  Mutex mutex_;
  RecentMap<std::string, Source> sources_ ASHLAR_GUARDED_BY(mutex_);
  // The fingerprints of the wrong guesses that were answered.
  RecentMap<uint64_t, bool> refuted_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
