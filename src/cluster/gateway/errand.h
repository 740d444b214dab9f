// A request on its way through the gateway.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/gateway/gateway.h"
#include "commands/script/script_cache.h"

namespace ashlar::cluster {

// One unit of one client, from its first attempt to its reply.
//
// Threads: the client's event loop, except while it is in the queue or in the pool.
class Gateway::Errand : public std::enable_shared_from_this<Errand> {
 public:
  Errand(Gateway* gateway, redis::ClientPointer client, std::size_t loop)
      : gateway_(*gateway),
        server_(gateway->view_.context.server),
        executor_(gateway->view_.context.parts.executor),
        client_(std::move(client)),
        loop_(loop),
        hub_(gateway->calls_.hub(loop)),
        unit_(Unit::plan(*client_, gateway->view_.context.parts, *topology())),
        route_(route_of(*client_)) {
    if (unit_.writes()) id_ = gateway_.lanes_.take();
    renew_deadline();
  }

  void attempt();
  void end_wait(bool with_error);
  // [SRV-5] While it runs here, or pauses, the check follows.
  void check_wait() {
    if ((call_ != 0 || sleeping_ != nullptr) && !is_still_permitted()) end_wait(true);
  }
  uint64_t time_left_ns() const {
    return route_.found.deadline_ns - std::min(route_.found.deadline_ns, redis::steady_ns());
  }

  // errand_queue.cc
  bool is_abandoned(uint64_t waiting_requests) const;
  // Answers without running, from any thread.
  void refuse(bool is_dropped);
  // In the pool. It calls `release_slots` before any errand returns to its event loop.
  static void run_batch(Errands errands, const std::function<void()>& release_slots);

 private:
  void enqueue();
  void begin_queueing();
  // False if it has dropped or refused the request.
  bool end_queueing();
  void defer(const Deferral& deferral);
  void await_end(const Span::Blocker& blocker);

  // gateway.cc
  std::shared_ptr<const Topology> topology() const {
    return gateway_.view_.context.directory.topology();
  }
  void after(std::chrono::milliseconds delay, std::function<void()> task) const {
    gateway_.view_.context.parts.loops[loop_].events.post_after(delay, std::move(task));
  }
  void renew_deadline() { route_.found.deadline_ns = redis::steady_ns() + kRequestTimeoutNs; }
  TransactionCounters& counters() const { return gateway_.view_.context.coordinator.counters; }
  void await_messages();
  void forward(const ShardView& shard);
  void add_scripts(ForwardedRequest* request,
                   std::vector<std::shared_ptr<const redis::script_commands::Script>>* kept) const;
  void take_details(NodeId leader, const ReplyDetails& details);
  void take_answer(NodeId leader, CallHub::Event event, std::string_view payload);
  void learn(const ForwardedReply& refusal);
  void retry();
  void join_line();
  // These five run in the pool.
  static void serve_line(Gateway& gateway, const std::vector<LockId>& slots);
  static std::vector<std::shared_ptr<Errand>> run_together(Gateway& gateway,
                                                           const std::vector<LockId>& slots);
  UnitRunner::Ending run_here(Deferral* deferral);
  // An errand without an ending tries again, in a batch of at most `batch_units`.
  static void conclude_all(const Errands& errands,
                           std::vector<std::optional<UnitRunner::Ending>> endings,
                           uint64_t begun_ns, std::size_t batch_units);
  void conclude(UnitRunner::Ending result, uint64_t begun_ns);
  void park() const;
  void sleep(std::shared_ptr<Sleep> shared);
  void note_wait(uint64_t timeout_ms, bool needs_timer);
  bool is_still_permitted();
  void finish_wait();
  void fail(Status error);
  void finish(std::string reply);

  Gateway& gateway_;
  redis::ServerState& server_;
  redis::Executor& executor_;
  const redis::ClientPointer client_;
  const std::size_t loop_;
  CallHub& hub_;
  Unit unit_;
  ClientRoute& route_;
  WriteId id_;
  uint64_t call_ = 0;  // that is forwarded
  int uncertain_replies_ = 0;
  bool sends_scripts_ = false;
  bool is_uncertain_ = false;
  bool is_busy_ = false;  // the last attempt has found a leader, but locked keys

  const uint64_t arrival_ns_ = redis::steady_ns();
  AdmissionQueue::Ticket ticket_ = 0;
  std::size_t batch_units_ = AdmissionQueue::kMaximumBatchUnits;
  uint64_t old_branch_ms_ = kOldBranchMs;
  uint64_t queued_ns_ = 0;  // when its present wait in a queue began
  uint64_t waited_ns_ = 0;  // in its earlier ones

  // Of a blocking command.
  bool is_waiting_ = false;
  bool has_waited_ = false;  // in the present attempt
  bool has_timer_ = false;
  uint64_t sleeps_ = 0;
  uint64_t wait_ends_ns_ = 0;  // 0: never
  std::optional<bool> ends_with_error_;
  Status refusal_;  // by rules that have changed since it began
  std::shared_ptr<Sleep> sleeping_;
};

}  // namespace ashlar::cluster
