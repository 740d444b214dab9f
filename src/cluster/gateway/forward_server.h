// Runs the requests and command calls that other nodes send here, each as a client of its own.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/front/cluster_view.h"
#include "cluster/gateway/forwarding.h"
#include "cluster/link/reply_pacer.h"
#include "server/run/mailbox.h"

namespace ashlar::cluster {

// The router sends it back with the destination kGateway if it cannot run here.
struct ForwardedClient : redis::Client, redis::NestedObserver {
  void note_nested(const redis::Call& call) const override;

  std::string payload;
  ForwardedRequest forwarded;  // with Port::kForwarded
  CommandCall command_call;    // with Port::kPeer
  ReplyDetails details;
  // The event loop's.
  CallHub::Caller caller;
  ReplyPacer::Weight weight = ReplyPacer::kOnLoop;  // that it has taken
  bool is_in_line = false;                          // the writer keeps it in a blocking command
  std::optional<bool> ends_with_error;              // set once its wait is to be ended
};

inline ForwardedClient& as_forwarded(redis::Client& client) {
  return static_cast<ForwardedClient&>(client);
}

// Threads: one event loop.
class ForwardServer {
 public:
  ForwardServer(const ClusterView* view, const redis::LoopAccess* loop);

  void begin(const CallHub::Caller& from, std::string_view payload);
  void begin_command(const CallHub::Caller& from, std::string_view payload);
  // Ends a command call, or the wait of a blocking command, as its timeout does or with an error.
  void cancel(const CallHub::Caller& from, bool with_error);
  // The requests of that connection no longer wait.
  void hang_up(const CallHub::Link* link);
  void resume() { pacer_.resume(); }

 private:
  using Pointer = std::shared_ptr<ForwardedClient>;

  Pointer new_client(const CallHub::Caller& from, redis::Port port);
  bool set_up(ForwardedClient& client);
  bool set_user(ForwardedClient& client);
  bool has_scripts(const ForwardedRequest& request) const;
  void advance(const Pointer& client);
  void run_on_loop(const Pointer& client);
  void pass_on(const Pointer& client);
  void pass_on_command(const Pointer& client);
  void answer(ForwardedClient& client, ForwardedReply reply);
  void read_mail();
  void end_wait(ForwardedClient& client, bool with_error) const;

  const ClusterView& view_;
  redis::ServerState& server_;
  const redis::LoopAccess& loop_;
  const std::shared_ptr<redis::ClientRecord> record_;
  ReplyPacer pacer_;
  redis::Mailbox mailbox_;
  std::vector<redis::Notice> notices_;
  std::unordered_map<uint64_t, Pointer> clients_;
  std::map<std::string, redis::UserPointer, std::less<>> users_;  // by their rules
};

}  // namespace ashlar::cluster
