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
  };

  // False if the names take too much memory. Clear them then, and copy everything.
  bool add_change(redis::Key key);
  void clear_changes();
  // Whether the names take an eighth of the memory that they may.
  bool has_many_changes() const;
  // Moves the changes into the round. Returns whether one of them is held back as a large key.
  bool start_round(Clock::time_point now);
  // Puts all that is held back, or due at the end, into the round.
  void start_last_round();
  void add_to_round(const Batch& batch);
  bool has_round() const { return !round_.empty(); }
  // Takes keys out of the round, and forgets what their last copies have shown.
  Batch take_batch();

  // What a copy has shown.
  void note_weight(redis::Key key, uint64_t weight);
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
  struct Held {
    uint64_t weight = 0;
    Clock::time_point until{};
  };

  Clock::duration time_of(uint64_t weight) const;

  std::set<Name> changed_;
  uint64_t changed_bytes_ = 0;
  std::set<Name> round_;
  std::map<Name, uint64_t> large_;                               // with their weights
  std::map<Name, Held> held_;                                    // large keys that have changed
  std::map<Name, std::pair<uint64_t, Clock::duration>> at_end_;  // with weights and delays
  std::set<Name> uncertain_;
  uint64_t copied_weight_ = 1;
  Clock::duration copying_time_{};
};

}  // namespace ashlar::tools::migrate
