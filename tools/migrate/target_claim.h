// The right of a live import to delete keys in its target.
#pragma once

#include <cstdint>
#include <string>

#include "tools/migrate/server_dataset.h"

namespace ashlar::tools::migrate {

// An import marks an empty target before it writes anything else, and removes the marker when it
// has drained. So a killed import can be run again, while a finished one cannot erase what the
// application has written since. The marker is a string of three lines: the source's address, a
// hash of its incarnation, and a random number of the process that has the claim.
//
// A refusal is kInvalidArgument.
//
// Ownership: what it is made with must outlive it.
// Threads:   one.
class TargetClaim {
 public:
  // With `replaces`, the first take() accepts any target.
  TargetClaim(ServerDataset* source, Dataset* target, KeyWriter* writer, bool replaces);

  // Before each scan of both sides. It also refuses a source that has restarted with far fewer keys
  // than the target has, which may then hold the only copy.
  Status take(const Overview& source);
  // Fails if this process has lost the claim, or if another import is filling the source.
  Status check();
  Status release();

 private:
  // Empty if there is none.
  Result<std::string> read_marker();
  Status check_source();
  Result<bool> has_more_keys_than(uint64_t count);

  ServerDataset& source_;
  Dataset& target_;
  KeyWriter& writer_;
  const redis::Key key_;
  const std::string source_line_;
  const std::string own_line_;
  const bool replaces_;
  bool is_taken_ = false;
};

}  // namespace ashlar::tools::migrate
