// The engine's calls for change feeds and replication.
#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "db/engine.h"

namespace ashlar {

Status Engine::write_history(History history) {
  ASHLAR_TRY(health_.writable());
  VersionEdit edit;
  edit.history = std::move(history);
  Status written = versions_.apply(edit, {}, memory_.publisher());
  if (written.is(StatusCode::kNoSpace) && log_.drop_backlog()) {
    written = versions_.apply(std::move(edit), {}, memory_.publisher());
  }
  if (written.is(StatusCode::kNoSpace)) health_.note_write_failure(written);
  return written;
}

Status Engine::require_history() {
  if (versions_.has_history()) return {};
  const Locked lock(history_mutex_);
  if (versions_.has_history()) return {};
  History history = versions_.history();
  history.begin_epoch(views_.visible(), context_.env.random());
  ASHLAR_TRY(write_history(std::move(history)));
  // Earlier flushes did not sync the WAL. A crash would leave a gap that readers cannot pass.
  return commits_.sync();
}

Status Engine::adopt_history(const History& history) {
  const Locked lock(history_mutex_);
  return history == versions_.history() ? Status() : write_history(history);
}

// [HIST-1]
Status Engine::begin_epoch() {
  const Locked lock(history_mutex_);
  if (!versions_.has_history() || ASHLAR_MUTANT("no-epoch-at-promotion")) return {};
  History history = versions_.history();
  history.begin_epoch(commits_.last_sequence(), context_.env.random());
  return write_history(std::move(history));
}

// [HIST-1] A full disk must not keep the database from being read. But a commit would pass for one
// of the epoch before.
Status Engine::begin_epoch_at_opening() {
  if (!versions_.has_history() || ASHLAR_MUTANT("no-epoch-at-opening")) return {};
  History history = versions_.history();
  history.begin_epoch(commits_.last_sequence(), context_.env.random());
  Status written = write_history(history);
  if (written.is(StatusCode::kNoSpace) && log_.writer()->lend_ballast()) {
    written = write_history(std::move(history));
    log_.writer()->take_back_ballast();
  }
  if (!written.is(StatusCode::kNoSpace)) return written;
  health_.note_write_failure(Status::io_error("the disk is too full to record a new epoch"));
  return {};
}

}  // namespace ashlar
