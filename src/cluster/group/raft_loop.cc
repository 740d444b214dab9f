#include "cluster/group/raft_loop.h"

#include <pthread.h>

#include <chrono>
#include <future>
#include <utility>

namespace ashlar::cluster {
namespace {

constexpr std::chrono::milliseconds kRaftTick{100};
constexpr uint64_t kTicksPerReport = 4;
constexpr std::chrono::milliseconds kLogRetryPause{300};
constexpr std::size_t kMostWaitingMessageBytes = std::size_t{16} << 20;

}  // namespace

RaftLoop::RaftLoop(const NodeContext& context, const raft::BridgeLibrary& bridge,
                   Transport* transport, Hooks hooks)
    : context_(context),
      bridge_(bridge),
      transport_(*transport),
      hooks_(std::move(hooks)),
      boot_(context.env.random() | 1),
      thread_([this] { bridge_.run_on_go_thread([this] { work(); }); }) {}

void RaftLoop::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void RaftLoop::post(GroupId group, ReplicaId replica, RaftGroup::Task task, bool may_be_refused) {
  UniqueLock lock(mutex_);
  if (is_stopping_) {
    lock.unlock();
    return task(nullptr);
  }
  tasks_.push_back({group, replica, std::move(task), may_be_refused});
  lock.unlock();
  has_work_.notify_one();
}

void RaftLoop::add(std::shared_ptr<Replica> replica, Applier* applier,
                   std::unique_ptr<raft::GroupLog> log, bool is_eager) {
  const auto owner = std::make_shared<std::unique_ptr<raft::GroupLog>>(std::move(log));
  const Locked lock(mutex_);
  if (is_stopping_) return;
  tasks_.push_back(
      {0, 0, [this, replica = std::move(replica), applier, owner, is_eager](RaftGroup* /*none*/) {
         const GroupId group = replica->group;
         RaftGroup::Parts parts{context_,
                                bridge_,
                                transport_,
                                batch_,
                                [this, group, id = replica->id](RaftGroup::Task task) {
                                  post(group, id, std::move(task));
                                },
                                hooks_.send_snapshot};
         groups_[group] = std::make_unique<RaftGroup>(std::move(parts), replica, applier,
                                                      std::move(*owner), is_eager);
         touched_.insert(group);
       }});
  is_report_due_ = true;
  has_work_.notify_one();
}

void RaftLoop::remove(GroupId group) {
  const auto removed = std::make_shared<std::promise<void>>();
  {
    const Locked lock(mutex_);
    if (is_stopping_) return;
    // Its last writes must not come after those of whoever removes its log.
    tasks_.push_back({0, 0, [this, group, removed](RaftGroup* /*none*/) {
                        groups_.erase(group);
                        write_batch();
                        removed->set_value();
                      }});
    is_report_due_ = true;
  }
  has_work_.notify_one();
  removed->get_future().wait();
}

void RaftLoop::resign() {
  const Locked lock(mutex_);
  tasks_.push_back({0, 0, [this](RaftGroup* /*none*/) {
                      is_resigning_ = true;
                      for (const auto& [id, group] : groups_) {
                        group->set_unfit(true);
                        if (group->hand_over()) touched_.insert(id);
                      }
                    }});
  is_report_due_ = true;
  has_work_.notify_one();
}

void RaftLoop::deliver(NodeId from, std::string_view payload) {
  Delivered delivered{from, std::string(payload)};
  const Locked lock(mutex_);
  if (message_bytes_ > kMostWaitingMessageBytes) return;
  message_bytes_ += sizeof(Delivered) + payload.size();
  messages_.push_back(std::move(delivered));
}

void RaftLoop::report_soon() {
  {
    const Locked lock(mutex_);
    is_report_due_ = true;
  }
  has_work_.notify_one();
}

RaftGroup* RaftLoop::find(GroupId group, ReplicaId replica) {
  const auto found = groups_.find(group);
  if (found == groups_.end() || found->second->replica().id != replica) return nullptr;
  touched_.insert(group);
  return found->second.get();
}

void RaftLoop::run_tasks(std::vector<Posted>* tasks) {
  for (const Posted& posted : *tasks) posted.task(find(posted.group, posted.replica));
  tasks->clear();
}

void RaftLoop::step(const Delivered& delivered) {
  ByteReader in(delivered.payload);
  const Envelope envelope = Envelope::read(&in);
  if (!in.ok() || node_of(envelope.from) != delivered.from ||
      node_of(envelope.to) != context_.identity.node)
    return;
  if (RaftGroup* const group = find(envelope.group, envelope.to)) {
    group->step(envelope, in.bytes(in.left()));
  } else {
    hooks_.replica_is_missing(envelope);
  }
}

void RaftLoop::work() {
  pthread_setname_np(pthread_self(), "ashlar-raft");
  auto next_tick = std::chrono::steady_clock::now() + kRaftTick;
  std::vector<Posted> tasks;
  std::vector<Delivered> messages;
  for (bool is_last = false; !is_last;) {
    bool reports = false;
    {
      UniqueLock lock(mutex_);
      has_work_.wait_until(lock.native(), next_tick, [this]() ASHLAR_REQUIRES(mutex_) {
        return !touched_.empty() || !tasks_.empty() || !messages_.empty() || is_report_due_ ||
               is_stopping_;
      });
      tasks.swap(tasks_);
      messages.swap(messages_);
      message_bytes_ = 0;
      reports = std::exchange(is_report_due_, false);
      is_last = is_stopping_;
    }
    // Proposals come before any message or tick, which could change a group's term unnoticed.
    run_tasks(&tasks);
    for (const Delivered& delivered : messages) step(delivered);
    messages.clear();
    // Ticks that were missed are not made up for, so a pause starts no election by itself.
    if (const auto now = std::chrono::steady_clock::now(); now >= next_tick) {
      next_tick = now + kRaftTick;
      tick();
      reports = reports || ++ticks_ % kTicksPerReport == 0;
    }
    run_round();
    if (reports) send_report();
  }
  groups_.clear();
}

void RaftLoop::tick() {
  context_.directory.check_silence();
  for (const auto& [id, group] : groups_) {
    group->set_unfit(is_resigning_);
    group->tick();
    touched_.insert(id);
  }
}

void RaftLoop::run_round() {
  // The node is stopping with a batch unwritten, so no group may act as if it were on disk.
  if (!log_failure_.ok()) return;
  std::vector<RaftGroup*> waiting;  // for the disk
  for (const GroupId id : std::exchange(touched_, {})) {
    const auto group = groups_.find(id);
    bool has_written = false;
    if (group == groups_.end() || !group->second->prepare(&has_written)) continue;
    has_written ? waiting.push_back(group->second.get()) : group->second->finish();
    touched_.insert(id);
  }
  transport_.flush();
  if (!batch_.empty() && !write_batch()) return;
  for (RaftGroup* const group : waiting) group->finish();
  transport_.flush();
}

// No group may go on before this has succeeded. False if the node stops first.
bool RaftLoop::write_batch() {
  while (true) {
    const Status written = context_.log_store.write(&batch_);
    if (written.code() != log_failure_.code()) {
      context_.server.log(written.ok() ? LogLevel::kInfo : LogLevel::kError,
                          written.ok() ? "the Raft log works again"
                                       : "the Raft log cannot be written; this node leads nothing",
                          {{"status", written.to_string()}});
    }
    log_failure_ = written;
    if (written.ok()) return true;
    for (const auto& [id, group] : groups_) group->stop_serving();
    context_.directory.check_silence();
    send_report();
    UniqueLock lock(mutex_);
    if (has_work_.wait_for(lock.native(), kLogRetryPause,
                           [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_; }))
      return false;
    // Reads that were asked for before the replicas stopped serving must not wait.
    std::vector<Posted> refused;
    for (Posted& posted : std::exchange(tasks_, {})) {
      (posted.may_be_refused ? refused : tasks_).push_back(std::move(posted));
    }
    lock.unlock();
    for (const Posted& posted : refused) posted.task(nullptr);
  }
}

void RaftLoop::send_report() {
  NodeReport report;
  report.boot = boot_;
  report.client_port = context_.server.settings.port.value_or(0);
  report.now_ms = context_.env.wall_clock_us() / 1000;
  if (is_resigning_) report.problem = "it is stopping";
  if (!log_failure_.ok())
    report.problem = "the Raft log cannot be written: " + log_failure_.to_string();
  for (const auto& [id, group] : groups_) {
    report.replicas.push_back(group->report());
    const Status problem = group->replica().problem();
    if (report.problem.empty() && !problem.ok())
      report.problem = folder_name_of(id) + ": " + problem.to_string();
  }
  transport_.broadcast(replication::Type::kReport, report.encode());
  context_.directory.take_report(context_.identity.node, std::move(report));
}

}  // namespace ashlar::cluster
