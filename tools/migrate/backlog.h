// Which keys a live import still has to copy, and when. No I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tools/migrate/dataset.h"

namespace ashlar::tools::migrate {

// For the names of changed keys that wait in one place.
inline constexpr uint64_t kMaximumChangedBytes = uint64_t{64} << 20;
inline constexpr uint64_t kBytesPerChangedName = 96;
inline constexpr const char* kTooManyChanges = "too many changed keys are waiting";

// Changed keys gather while a round is copied, so a round copies a busy key once. A large key waits
// until it rests, since it would otherwise hold up every round. Some keys are copied again at the
// end in any case.
//
// A key's weight is about its bytes, with a surcharge for each element. Threads: one.
class Backlog {
 public:
  using Clock = std::chrono::steady_clock;

  struct Batch {
    int database = 0;
    Names names{};
    std::set<std::string> due_at_end{};  // those that repeat_at_end() was told of
  };

  // False if the names take too much memory. Clear them then, and copy everything.
  bool add_change(redis::Key key);
  void clear_changes();
  // Whether the names take an eighth of the memory that they may.
  bool has_many_changes() const;
  // Moves the changes into the round. Returns whether one of them is held back as a large key.
  // A drain holds back no hash, since only its copy shows whether fields have merely expired.
  bool start_round(Clock::time_point now, bool is_draining);
  // Puts all that is held back, or due at the end, into the round.
  void start_last_round();
  void add_to_round(const Batch& batch);
  bool has_round() const { return !round_.empty(); }
  // Takes keys out of the round, and forgets what their last copies have shown.
  Batch take_batch();

  // What a copy has shown.
  void note_weight(redis::Key key, redis::KeyType type, uint64_t weight);
  // `delay` is the time that the key takes besides that of its weight.
  void repeat_at_end(redis::Key key, uint64_t weight, Clock::duration delay = {});
  // The write of these keys has failed, and may still take effect after a later one.
  void note_uncertain(const Batch& batch);
  void note_speed(uint64_t weight, Clock::duration time);

  uint64_t waiting_keys() const { return changed_.size() + round_.size() + held_.size(); }
  // An estimate for start_last_round().
  Clock::duration time_of_last_round() const;

 private:
  using Name = std::pair<int, std::string>;
  struct Large {
    uint64_t weight = 0;
    bool is_hash = false;
  };
  struct Held {
    uint64_t weight = 0;
    Clock::time_point until{};
  };

  Clock::duration time_of(uint64_t weight) const;

  std::set<Name> changed_;
  uint64_t changed_bytes_ = 0;
  std::set<Name> round_;
  std::map<Name, Large> large_;
  std::map<Name, Held> held_;                                    // large keys that have changed
  std::map<Name, std::pair<uint64_t, Clock::duration>> at_end_;  // with weights and delays
  std::set<Name> uncertain_;
  // They begin with a guess, which keeps a few tiny keys from deciding the estimates.
  uint64_t copied_weight_ = uint64_t{1} << 20;
  Clock::duration copying_time_ = std::chrono::milliseconds(20);
};

}  // namespace ashlar::tools::migrate
