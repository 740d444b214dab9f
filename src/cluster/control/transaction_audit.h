// Compares what recovered shards know of transactions across shards, since their copies may end at
// different times.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "ashlar/database.h"
#include "cluster/commit/messages.h"

namespace ashlar::cluster {

// A shard is named by its first slot. Its database has the records of unfinished transactions, and
// its Raft log those of recent ones.
//
// A prepared branch commits if its home has ever stored the decision. A part that has reached no
// survivor cannot be made up, and the other parts cannot be undone, so that is reported.
//
// Threads: one.
class TransactionAudit {
 public:
  // For each commit of the shard's log, in order.
  Status add_commit(int shard, std::string_view operations);
  // After those. `is_complete`: it has every acknowledged write. `has_whole_log`: no commit has
  // left its log.
  Status add_shard(int shard, Database& database, bool is_complete, bool has_whole_log);

  // --- After all shards ---
  // Stores again the decisions that another shard's copy still waits for.
  Status restore_decisions(int shard, Database& database) const;
  // Empty if the shards agree.
  std::string report() const;

 private:
  struct Shard {
    uint64_t first_us = UINT64_MAX;  // from which on its log has all commits
    uint64_t last_us = 0;
    bool is_complete = false;
  };
  struct Branch {
    enum class State : unsigned char { kPrepared, kApplied, kAborted, kEnded };

    State state = State::kEnded;  // kEnded: its prepare record has left the log
    BranchName home{};
    uint64_t time_us = 0;  // of its prepare; 0 if that has left the log
    std::set<std::string> keys{};
  };
  struct Decision {
    int home = 0;
    std::vector<BranchName> branches{};
    uint64_t time_us = UINT64_MAX;  // unless it has left the log
    std::set<std::string> keys{};   // of its whole commit
  };

  Status add_record(int shard, std::string_view key, std::string_view value, uint64_t time_us,
                    const std::set<std::string>& keys);
  // Whether the copy may end before something of that time.
  bool may_lack(int shard, uint64_t time_us) const;
  bool is_awaited(const Decision& decision) const;
  bool lacks_decision(const Branch& branch) const;

  std::map<int, Shard> shards_;
  std::map<Token, Branch> branches_;
  std::map<Token, Decision> decisions_;
};

}  // namespace ashlar::cluster
