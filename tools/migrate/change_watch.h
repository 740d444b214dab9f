// Learns the names of the keys that change in a source.
#pragma once

#include <memory>
#include <string>

#include "tools/migrate/change_notice.h"
#include "tools/migrate/server_dataset.h"

namespace ashlar::tools::migrate {

// Redis broadcasts the names (CLIENT TRACKING), and forgets them if the link breaks. Ashlar has a
// change feed, which resumes. Neither shows what consumer groups do.
//
// Threads: one.
class ChangeWatch {
 public:
  // kInvalidArgument if the source refuses.
  static Result<std::unique_ptr<ChangeWatch>> open(const ServerDataset& source,
                                                   const Overview& overview);
  // Fails as open() and add_database() would, but leaves the source's WAL retention as it is.
  static Status probe(const ServerDataset& source, const Overview& overview);
  virtual ~ChangeWatch() = default;

  // From now on poll() covers this database.
  virtual Status add_database(int database) = 0;
  // Returns true if all changes before the call have been reported. A gateway's last transactions
  // are certain only with `is_exact`, which pauses its writes for a moment.
  virtual Result<bool> poll(bool is_exact, const OnChange& on_change) = 0;
  // Why changes may have been missed, after which the watch is of no use. Otherwise empty.
  const std::string& loss() const { return loss_; }

 protected:
  std::string loss_;
};

}  // namespace ashlar::tools::migrate
