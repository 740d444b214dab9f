// Calls between nodes that block no thread: many share one connection, on one event loop.
//
// A frame is its payload's length (4), a kind (1), the call's number (8) and the payload.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/link/dialer.h"
#include "env/worker_pool.h"
#include "net/listener.h"

namespace ashlar::cluster {

// A connection is broken once it has been silent for 2.5 s. Calls to the own node need none.
//
// Threads: its event loop's, except where a function says otherwise.
class CallHub {
 public:
  enum class Frame : unsigned char {
    kHeartbeat,
    kTransaction,  // a call
    kForward,      // a call
    kCancel,       // from the caller, about a call
    kProgress,     // from the callee
    kReply,        // ends the call
    kCommand,      // a call
  };
  // kProgress may come any number of times before one of the others.
  enum class Event : unsigned char { kProgress, kReply, kNotSent, kNoAnswer };
  using Listener = std::function<void(Event event, std::string_view payload)>;

  // At its timeout a call ends with kNoAnswer, and is cancelled. One that may take any time, such
  // as a query or a blocking command, goes on while `may_go_on` finds that an answer can still
  // come.
  struct Deadline {
    uint64_t timeout_ns = 0;
    std::function<bool()> may_go_on{};
  };

  class Link;
  // A call that has arrived. Its number is unique for its link.
  struct Caller {
    void send(Frame frame, std::string_view payload) const;
    // Whether its link has much to send. Hooks::drained or Hooks::closed follows.
    bool is_backlogged() const;
    // Becomes true when its link is closed. Any thread may read it.
    std::shared_ptr<const std::atomic<bool>> is_gone() const;
    bool operator<(const Caller& other) const {
      return std::tie(link, number) < std::tie(other.link, other.number);
    }

    std::shared_ptr<Link> link;
    uint64_t number = 0;
  };
  struct Hooks {
    std::function<NodeId()> self;
    // For a call, and for kCancel.
    std::function<void(Frame, const Caller&, std::string_view payload)> receive;
    std::function<void(const Link*)> closed;
    std::function<void()> drained;
  };

  // `dialing` is a pool whose threads may wait.
  CallHub(net::EventLoop* loop, Dialer* dialer, WorkerPool* dialing, Hooks hooks);
  ~CallHub();

  // The listener is not called before this returns, unless the hub has stopped.
  uint64_t call(NodeId node, Frame frame, std::string_view payload, Deadline deadline,
                Listener listener);
  // Sends kCancel, unless the call has ended.
  void cancel(uint64_t number, std::string_view payload);

  // --- Any thread ---
  // Runs the task on the loop, or at once after stop().
  void post(std::function<void()> task);
  // Takes over a connection for Purpose::kCalls.
  void adopt(net::Accepted connection);
  // After the loop has stopped: ends all calls and connections.
  void stop();
  bool is_stopped() const { return is_stopped_; }

 private:
  struct Pending {
    std::shared_ptr<Link> link;
    Listener listener;
    uint64_t deadline_ns = 0;
    std::function<bool()> may_go_on;
  };

  const std::shared_ptr<Link>& link_to(NodeId node);
  void dial(NodeId node, const std::shared_ptr<Link>& link);
  void take_frame(Frame frame, const Caller& from, std::string_view payload);
  void close(const std::shared_ptr<Link>& link);
  void run_tasks();
  void tick();

  net::EventLoop& loop_;
  Dialer& dialer_;
  WorkerPool& dialing_;
  const Hooks hooks_;
  std::map<NodeId, std::shared_ptr<Link>> outgoing_;
  std::vector<std::shared_ptr<Link>> links_;
  std::map<uint64_t, Pending> pending_;
  uint64_t last_number_ = 0;
  bool is_ticking_ = false;

  std::atomic<bool> is_stopped_{false};
  Mutex mutex_;
  std::vector<std::function<void()>> tasks_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
