// How a cluster takes part in the running of requests.
#pragma once

#include <functional>
#include <optional>

#include "net/stream.h"
#include "server/run/executor.h"

namespace ashlar::redis {

// The ClientRecord::local_address of the admin port's connections.
inline constexpr char kAdminPortAddress[] = "admin-port:0";

// The slots that a shard has now. Both ends are included.
struct ShardSlots {
  uint64_t cluster = 0;
  int first = 0;
  int last = 0;
};

// Threads: any, each with a client that it holds.
class Router : public NestedGuard {
 public:
  // Gives the shard of a command's keys; none if it has no keys, or keys of several slots.
  using ShardLocator = std::function<std::optional<uint32_t>(const Command&, Arguments)>;

  virtual std::unique_ptr<RouterSession> new_session() const = 0;
  // The locator keeps the present slot map, so it always gives the same shard for a key.
  virtual ShardLocator shard_locator() const = 0;
  // Is called before each request. True if it may run at the venue; false if the client has to go
  // to its `destination` first. An error is the reply.
  virtual Result<bool> route(Client& client, Venue& venue) = 0;
  // Takes a client whose destination is kConfirming. It comes back through its mailbox.
  virtual void confirm(ClientPointer client) = 0;
  // The same for kGateway and kCoordinator, on the client's event loop, which has that number.
  virtual void serve(ClientPointer client, std::size_t loop) = 0;
  // Takes the place of run_atomically() if Route::is_wrapped.
  virtual Status run(Call& call, const std::function<bool()>& was_cut_short) = 0;
  // Probes what run() will read besides the command (env/read_ahead.h).
  virtual void probe(const Client& client, Store& store) const = 0;
  // As ServerControls::end_wait, for a client of the gateway.
  virtual void end_wait(uint64_t client_id, bool with_error) = 0;
  // Ends the waits of those of them that the users' new rules refuse.
  virtual void note_new_rules() = 0;
  // For the ASH.BEGIN of such a client. Waits for the shards.
  virtual Result<std::unique_ptr<SpanTransaction>> begin(const Client& client,
                                                         const OpenTransaction& options) = 0;
  // Whether this node applies the key's changes.
  virtual bool has_copy_of(std::string_view name) const = 0;
  // Where other nodes reach the client port of the node that MOVED names by this address. Nullopt
  // if no node announces it.
  virtual std::optional<net::Address> internal_address(const net::Address& announced) const = 0;
  // TRYAGAIN if the node no longer has the shard.
  virtual Result<ShardSlots> slots_of(const Shard& shard) const = 0;
};

}  // namespace ashlar::redis
