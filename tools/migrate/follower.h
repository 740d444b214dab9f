// Copies a source that is in use, follows its changes, and drains them on request.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "tools/input/interrupt.h"
#include "tools/migrate/change_collector.h"
#include "tools/migrate/key_copier.h"
#include "tools/migrate/target_claim.h"

namespace ashlar::tools::migrate {

struct FollowState {
  enum class Phase : unsigned char { kCopying, kFollowing, kDraining };

  Phase phase = Phase::kCopying;
  uint64_t scanned_keys = 0;  // by the present scan of the source
  uint64_t source_keys = 0;
  uint64_t waiting_keys = 0;
  // The target has all changes that are older, except those of large keys and consumer groups.
  std::chrono::milliseconds behind{0};
  std::chrono::milliseconds expected_drain{0};
};

// [MOVE-1] A database is watched before it is scanned, and a key is read after its name has
// arrived.
//          So each key's last copy follows its last change.
// [MOVE-2] A key leaves the backlog only when its copy is committed.
// [MOVE-3] If a change may have been missed, or the target may have lost a write, both sides are
//          scanned again.
// [MOVE-4] It has drained if the source was quiet, and no key was written during the last round.
//          Deletions do not count, since keys expire without a writer. Nor do hash fields that have
//          expired.
//
// Ownership: what it is made with must outlive it.
// Threads:   one.
class Follower {
 public:
  struct Options {
    bool replaces = false;  // see TargetClaim
    OnNote on_note;
    // At each new phase, and up to four times a second.
    std::function<void(const FollowState& state)> on_state;
    // Copies what is not a key. It is called after each scan of both sides, and in the last round.
    std::function<Status()> on_complete;
  };

  Follower(ServerDataset* source, Dataset* target, KeyWriter* writer, Options options);
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  // After the first copy, SIGINT makes it drain and return the time that took. Once it has the
  // target, it waits out broken links and failovers for five minutes. kOutOfMemory if the target
  // evicts a key.
  Result<std::chrono::milliseconds> run();

 private:
  using Clock = Backlog::Clock;

  struct Pass {
    int database = 0;
    bool is_of_target = false;  // it looks for keys that the source lacks
    Dataset::Scan scan{};
  };

  // Calls `step` until it returns true, also after failures that may pass.
  Status repeat(const std::function<Result<bool>()>& step);
  Result<bool> step();
  Status start();
  void start_over(const std::string& reason);
  Status inspect();
  Status poll(bool is_exact);
  Status check_listing();
  void start_round();
  Status scan_next();
  Status copy_batch();
  Status copy_round();
  Result<bool> try_to_finish();
  void publish_state();
  bool is_draining() const { return drain_begin_ && is_complete_; }

  ServerDataset& source_;
  Dataset& target_;
  const Options options_;
  TargetClaim claim_;
  Backlog backlog_;
  KeyCopier copier_;
  std::optional<FinishRequest> finish_request_;

  // Since the last start().
  std::unique_ptr<ChangeCollector> watch_;  // null if another start() is due
  Overview source_overview_;
  Overview target_overview_;
  std::set<int> databases_;  // that are watched
  std::deque<Pass> passes_;
  uint64_t scanned_keys_ = 0;
  uint64_t named_changes_ = 0;
  Clock::time_point passes_end_{};
  bool is_complete_ = false;  // all passes have ended, and the changes until then are copied

  Clock::time_point next_poll_{};
  Clock::time_point next_inspection_{};
  Clock::duration inspection_time_{};
  Clock::time_point next_state_{};
  FollowState::Phase published_phase_ = FollowState::Phase::kCopying;
  Clock::time_point named_until_ = Clock::now();  // all earlier changes are in the backlog
  Clock::time_point copied_until_ = named_until_;
  // While a round of changes is being copied: named_until_ at its start.
  std::optional<Clock::time_point> round_until_;
  Clock::time_point last_write_{};  // when the last write of the source was noticed
  std::string last_written_key_;
  std::optional<Clock::time_point> drain_begin_;
  bool has_warned_of_writers_ = false;
};

}  // namespace ashlar::tools::migrate
