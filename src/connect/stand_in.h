// Holds the folder of an ashlar-server until that server starts again.
#pragma once

#include <memory>
#include <optional>

#include "connect/holder.h"
#include "connect/mark_watch.h"

namespace ashlar::sharing {

// The stand-in's own process is its guest, so no handle refers to the engine when that closes.
//
// [SHARE-6] A stand-in sets kStandIn and then looks for kServer. A server sets kServer and then
//           waits for the end of kStandIn. So a server never finds the lock taken by a stand-in.
//
// Threads: one at a time.
class StandIn {
 public:
  // Errors are those of Database::open().
  static Result<std::unique_ptr<StandIn>> start(const std::string& folder, const Options& options);
  StandIn(const std::shared_ptr<Rendezvous>& place, std::shared_ptr<Holder> holder);

  Status close();

 private:
  void release_folder();

  std::shared_ptr<Holder> holder_;  // null once the folder is released
  Status closed_;
  std::optional<MarkWatch> watch_;
};

}  // namespace ashlar::sharing
