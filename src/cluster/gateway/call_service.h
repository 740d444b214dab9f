// Carries the calls of transactions between nodes, and hands those that arrive to the participants.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cluster/commit/messages.h"
#include "cluster/front/cluster_view.h"
#include "cluster/gateway/cut_backup.h"
#include "cluster/gateway/forward_server.h"
#include "cluster/link/call_hub.h"

namespace ashlar::cluster {

// Threads: any.
class CallService final : public Messenger {
 public:
  // Before any other call.
  void open(const ClusterView* view, Dialer* dialer);
  // After the event loops have stopped.
  void stop();

  void call(NodeId node, const Request& request, Respond respond) override;
  uint64_t now_ns() override { return redis::steady_ns(); }
  std::shared_ptr<Signal> new_signal() override { return std::make_shared<ThreadSignal>(); }
  // Takes over a connection for Purpose::kCalls.
  void adopt(net::Accepted connection);
  CallHub& hub(std::size_t loop) const { return *loops_[loop].hub; }
  CallHub& hub_for(NodeId node) const { return hub(node % loops_.size()); }

 private:
  struct Loop {
    std::unique_ptr<CallHub> hub;
    std::unique_ptr<ForwardServer> forwarded;
    // Apart from that of the forwarded requests, which may be waiting for a transaction's locks.
    ReplyPacer reads;
  };

  // A call that reads, by itself or later in the writer.
  struct ReadingCall {
    void send_to_writer() {
      replica->participant.receive(std::move(request), std::move(respond), std::move(reads),
                                   validated);
    }

    CallHub::Caller from;
    std::shared_ptr<Replica> replica;
    Request request;
    Respond respond;
    std::shared_ptr<ReadBuffer> reads = std::make_shared<ReadBuffer>();
    SequenceNumber validated = 0;
    unsigned fetches = 0;
  };

  void serve(Loop& loop, const CallHub::Caller& from, std::string_view payload);
  void read_on_loop(Loop& loop, const std::shared_ptr<ReadingCall>& call);
  void read_on_worker(Loop& loop, const std::shared_ptr<ReadingCall>& call);
  // Nullopt for a call that goes on to the writer.
  std::optional<Response> read(ReadingCall& call) const;

  const ClusterView* view_ = nullptr;
  std::vector<Loop> loops_;
  std::atomic<std::size_t> adopted_{0};
  std::unique_ptr<ShardBackups> backups_;
  std::unique_ptr<WorkerPool> pool_;  // reads what needs the disk
  std::unique_ptr<WorkerPool> dialing_;
};

}  // namespace ashlar::cluster
