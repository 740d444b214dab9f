// Runs a client's unit on the gateway itself, with the command's handler and a view of all shards.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/front/cluster_view.h"
#include "cluster/gateway/unit.h"
#include "cluster/span/sleep.h"

namespace ashlar::cluster {

// Threads: any that may wait, each with a client that it holds.
class UnitRunner {
 public:
  struct Ending {
    Status status;  // an error is the reply
    SpanWork work{};
    std::shared_ptr<Sleep> sleep{};  // with SpanWork::awaited; null if it has to look again at once
  };
  struct Member {
    redis::Client& client;
    const Unit& unit;
  };

  UnitRunner(const ClusterView* view, Lanes* lanes, std::function<bool()> is_stopping);

  // Leaves the request unanswered. With SpanWork::awaited, client.wait says what it waits for.
  // `deferral` may be null.
  Ending run(redis::Client& client, const Unit& unit, WriteId* id, Deferral* deferral);

  // Runs the units of several clients in one transaction, in their order. One without an ending
  // has had no effect, and has to run again. It is in unit_groups.cc.
  // `take_members` is called with null, and once the locks are held for those that have come since.
  using TakeMembers = std::function<std::vector<Member>(const LockSet* held)>;
  std::vector<std::optional<Ending>> run_group(TakeMembers take_members, Deferral* deferral);
  Result<std::unique_ptr<redis::SpanTransaction>> begin(const redis::Client& client,
                                                        const redis::OpenTransaction& options);

 private:
  class Group;
  // Many units run at once, so each starts with this fraction of the memory of one command.
  static constexpr std::size_t kUnitMemoryDivisor = 32;

  // How a handler is called.
  struct Frame {
    redis::Client& client;
    redis::Effects& effects;
    SpanBackend* backend = nullptr;           // null: it uses no data
    const redis::Command* command = nullptr;  // null: that of the client's request
    const redis::Handler* handler = nullptr;  // null: the command's
    std::size_t memory_divisor = 1;
    std::function<Status()> check{};  // after the handler; an error undoes it
    Deferral* deferral = nullptr;
  };

  Patience patience_for(const redis::Client& client) const;
  Status call(const Frame& frame, SpanWork* work) const;
  Status watch(redis::Client& client, SpanWork* work) const;
  Status read_all_shards(const Frame& frame, SpanWork* work) const;
  const redis::Command* queue_for_exec(redis::Client& client, const Unit& unit) const;
  Status run_in_transaction(redis::Client& client, const Unit& unit, SpanWork* work) const;
  Status run_transaction(Frame frame, const Unit& unit, WriteId* id, SpanWork* work) const;
  Result<SpanWork> run_locked(const Frame& frame, const Unit& unit, WriteId* id,
                              bool* lacks_memory) const;
  Status run_until_exact(std::span<const Member> members, std::size_t memory_divisor,
                         LockedAccess& access, SpanWork* work,
                         const std::function<Status()>& run_once) const;
  Result<std::unique_ptr<CutAccess>> open_access(const redis::Client& client,
                                                 const redis::OpenTransaction& options) const;
  static SpanJob job_for(const redis::Client& client, const Unit& unit);
  Status run_body(Frame frame, const Unit& unit, LockedAccess& access, SpanWork* work) const;
  bool has_intact_watches(const redis::Client& client, const LockedAccess& access) const;

  const ClusterView& view_;
  redis::ServerState& server_;
  Coordinator& coordinator_;
  Lanes& lanes_;
  const std::function<bool()> is_stopping_;
  const std::size_t command_bytes_;
  mutable std::timed_mutex large_unit_mutex_;  // held by the one unit that may use all of them
};

}  // namespace ashlar::cluster
