// The right of a live import to delete keys in its target.
#pragma once

#include <cstdint>
#include <string>

#include "tools/migrate/ledger.h"
#include "tools/migrate/server_dataset.h"

namespace ashlar::tools::migrate {

// An import marks an empty target before it writes anything else, and removes the marker when it
// has drained. So a killed import can be run again, while a finished one cannot erase what the
// application has written since. The marker begins with three lines: the source's address, a hash
// of its incarnation, and a random number of the process that has the claim, with a word if it
// replaces. The Ledger follows, which tells the import's keys from those that others have written.
//
// A refusal is kInvalidArgument.
//
// Ownership: what it is made with must outlive it.
// Threads:   one.
class TargetClaim {
 public:
  // With `replaces`, the first take() accepts any target, and no take() minds others' keys, unless
  // the marker is that of the same command. review() needs no `writer`.
  TargetClaim(ServerDataset* source, Dataset* target, KeyWriter* writer, bool replaces,
              const OnNote& on_note);

  // Before each scan of both sides. It also refuses a source that has restarted with far fewer keys
  // than the target has, which may then hold the only copy, and a target with a value that neither
  // the ledger nor the source has, or from which others have deleted a key since an earlier run.
  // For that it reads all keys of the target.
  Status take(const Overview& source);
  // Refuses what take() would, and writes nothing. Returns the entries of the target's keys.
  Result<LedgerEntries> review(const Overview& source);
  // Fails if this process has lost the claim, or if another import is filling the source.
  Status check();
  Status release() { return ledger_.erase(); }
  Ledger& ledger() { return ledger_; }

 private:
  std::string origin_of(const Overview& source) const;
  Status check_origin(const Overview& source, const std::string& header);
  // For keys of the target that the ledger lacks.
  Status check_unrecorded(const InspectedDataset& source, int database, const Names& names,
                          const KeyDigests& found, bool has_ledger);
  // For keys that the import has written, and that the target now lacks although the source has
  // them. `written` has the ledger's latest entries, and `found` those of the target's keys.
  Status check_deleted(const InspectedDataset& source, LedgerEntries written, LedgerEntries found);
  Status check_source();
  Result<bool> has_more_keys_than(uint64_t count);

  ServerDataset& source_;
  Dataset& target_;
  const redis::Key key_;
  const std::string source_line_;
  const std::string own_line_;
  const bool replaces_;
  const OnNote on_note_;
  Ledger ledger_;
  bool has_warned_of_overwriting_ = false;
  bool is_taken_ = false;
};

}  // namespace ashlar::tools::migrate
