// The time for which one handle holds a shared folder.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "connect/direct_gate.h"
#include "connect/folder_watch.h"
#include "connect/holder.h"

namespace ashlar::sharing {

// It ends early when ashlar-server starts on the folder, when the lock is lost, and for a handle
// that yields, when another one wants the folder. The handle is then its own guest, until what it
// has opened directly has ended. In a server's folder it is so from the start.
//
// Without its lock it gives way at once. Its engine stays open for those objects, but takes no more
// writes and changes no file.
//
// [SHARE-6] A holder sets kStandIn and then looks for kServer. A server sets kServer and then
//           waits for the end of kStandIn. So a server never finds the lock taken by a holder.
//           In a folder that no server has used, kHost stands for kStandIn.
//
// Ownership: the gate must outlive it.
// Threads:   one at a time.
class Tenure {
 public:
  // Errors are those of Database::open(). `gate` is null if an earlier tenure still uses it.
  static Result<std::unique_ptr<Tenure>> start(const Rendezvous& handle_place,
                                               const Options& options, bool yields,
                                               DirectGate* gate);
  Tenure(std::shared_ptr<Rendezvous> place, std::shared_ptr<Holder> holder, bool yields,
         DirectGate* gate);

  // False if the folder cannot have a socket. The gate then stays open.
  bool is_serving() const { return watch_.has_value(); }
  // Whether another tenure may begin, and whether close() has nothing left to wait for.
  bool has_given_way() const { return has_given_way_; }
  bool has_ended() const { return has_ended_; }
  Status close();

 private:
  bool has_lost_lock() const;
  bool must_end() const;
  FolderWatch::Next try_to_end();
  void release_folder();

  const bool yields_;
  DirectGate* const gate_;  // null if the handle is its own guest from the start
  Rendezvous::Mark server_mark_ = Rendezvous::Mark::kTakeover;
  // Both are null once the folder is released.
  std::shared_ptr<Rendezvous> place_;
  std::shared_ptr<Holder> holder_;
  int attempts_to_end_ = 0;
  std::atomic<bool> has_given_way_{false};
  std::atomic<bool> has_ended_{false};
  Status closed_;
  std::optional<FolderWatch> watch_;
};

}  // namespace ashlar::sharing
