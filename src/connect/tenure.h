// The time for which one handle holds a shared folder.
#pragma once

#include <memory>
#include <optional>

#include "connect/folder_watch.h"
#include "connect/holder.h"

namespace ashlar::sharing {

// It ends early when ashlar-server starts on the folder, when the lock is lost, and for a handle
// that yields, when another one wants the folder. The handle is then its own guest, until what it
// has opened directly has ended. In a server's folder it is so from the start.
//
// [SHARE-6] A holder sets kStandIn and then looks for kServer. A server sets kServer and then
//           waits for the end of kStandIn. So a server never finds the lock taken by a holder.
//           In a folder that no server has used, kHost stands for kStandIn.
//
// Ownership: the gate must outlive it.
// Threads:   one at a time.
class Tenure {
 public:
  // Errors are those of Database::open().
  static Result<std::unique_ptr<Tenure>> start(const std::string& folder, const Options& options,
                                               bool yields, rpc::DirectGate& gate);
  Tenure(std::shared_ptr<Rendezvous> place, std::shared_ptr<Holder> holder, bool yields,
         rpc::DirectGate& gate);

  // False if the folder cannot have a socket. The gate then stays open.
  bool is_serving() const { return watch_.has_value(); }
  Status close();

 private:
  bool must_end() const;
  bool try_to_end();
  void release_folder();

  const bool yields_;
  rpc::DirectGate& gate_;
  Rendezvous::Mark server_mark_ = Rendezvous::Mark::kTakeover;
  // Both are null once the folder is released.
  std::shared_ptr<Rendezvous> place_;
  std::shared_ptr<Holder> holder_;
  int attempts_to_end_ = 0;
  Status closed_;
  std::optional<FolderWatch> watch_;
};

}  // namespace ashlar::sharing
