// A commit from its first operation to the engine's answer.
#pragma once

#include "db/engine.h"
#include "db/write/commit.h"

namespace ashlar {

// What Engine::add_set() has written for it is given up if the commit is not written in the end,
// whether by an error or because memory ran out.
//
// Ownership: the engine must outlive it.
// Threads:   must be destroyed on the thread that made it.
class BegunCommit {
 public:
  // `rules`: those under which it is made; see Engine::write_rules().
  BegunCommit(Engine& engine, uint64_t rules) : engine_(engine) { (*reused_).set_rules(rules); }
  ~BegunCommit() {
    if ((*reused_).has_value_files()) engine_.abandon(&*reused_);
  }
  BegunCommit(const BegunCommit&) = delete;
  BegunCommit& operator=(const BegunCommit&) = delete;

  Commit& operator*() { return *reused_; }

 private:
  Engine& engine_;
  ThreadCommit reused_;
};

}  // namespace ashlar
