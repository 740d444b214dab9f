#include "cluster/driver/snapshots.h"

#include <exception>
#include <future>
#include <utility>

#include "cluster/group/flow_window.h"
#include "db/folder_swap.h"

namespace ashlar::cluster {
namespace {

using replication::Type;

constexpr int kConcurrentSnapshots = 2;
constexpr std::chrono::seconds kSnapshotTimeout{20};
constexpr std::chrono::milliseconds kSnapshotKeepAlive{500};
// After a failure, since Raft asks again at once and a checkpoint is costly.
constexpr uint64_t kSnapshotRetryTicks = 10;
// The receiver's answer. It follows each chunk with a kEcho of the bytes so far, as a varint.
constexpr std::string_view kPacedAnswer = "paced";
constexpr uint64_t kRoundTripsOfDial = 3;

// [FLOW-1] A snapshot has its own connection, but shares the network's buffers with heartbeats.
Status send_paced(const replication::Checkpoint& checkpoint, Peer& peer, uint64_t round_trip_ns) {
  FlowWindow window(round_trip_ns);
  replication::TransferProgress progress;
  const auto take_echoes = [&](bool takes_all) -> Status {
    window.note_sent(progress.done_bytes - window.sent_bytes());
    while (takes_all ? window.bytes_under_way() > 0 : !window.has_room(redis::steady_ns())) {
      ASHLAR_TRY(peer.out.flush());
      ASHLAR_TRY_ASSIGN(const std::string_view echo, peer.in.expect(Type::kEcho));
      if (!window.note_delivered(ByteReader(echo).varint(), redis::steady_ns()))
        return replication::malformed("acknowledgement");
    }
    return {};
  };
  const auto pace = [&]() -> Result<std::size_t> {
    ASHLAR_TRY(take_echoes(false));
    return window.part_bytes(redis::steady_ns());
  };
  ASHLAR_TRY(checkpoint.send(&peer.out, &progress, pace));
  return take_echoes(true);
}

Status receive_files(const NodeContext& context, Replica& replica, Peer& peer,
                     const std::string& incoming) {
  const auto on_chunk = [&] {
    if (replica.shard->is_retired) return Status::busy("the replica was removed");
    std::string echo;
    append_varint(&echo, replica.transfer.done_bytes);
    return peer.out.send(Type::kEcho, {echo});
  };
  const auto admit = [&](uint64_t bytes) {
    return context.space.admit_snapshot(bytes, replica.stored_bytes());
  };
  ASHLAR_TRY(peer.out.send(Type::kAnswer, {kPacedAnswer}));
  return replication::receive_folder(context.env, incoming, &peer.in, &replica.transfer, on_chunk,
                                     admit);
}

Result<ShardState> check_snapshot(const NodeContext& context, const std::string& folder,
                                  const std::function<bool()>& goes_on) {
  ASHLAR_TRY(replication::verify_folder(context.env, folder, goes_on));
  Options options = context.options_for({});
  options.read_only = true;
  ASHLAR_TRY_ASSIGN(const auto database, Database::open(folder, options));
  return ShardState::load(*database);
}

Status take_snapshot(const NodeContext& context, Host& host, Replica& replica,
                     const Envelope& envelope, Peer& peer, const std::string& incoming,
                     bool* is_in_use) {
  const auto is_wanted = [&] { return !replica.shard->is_retired; };
  auto sent_at = std::chrono::steady_clock::now();
  const auto keep_alive = [&] {
    const auto now = std::chrono::steady_clock::now();
    if (now - sent_at < kSnapshotKeepAlive) return true;
    sent_at = now;
    return peer.out.send(Type::kKeepAlive).ok();
  };
  ASHLAR_TRY_ASSIGN(const ShardState state,
                    check_snapshot(context, incoming, [&] { return is_wanted() && keep_alive(); }));
  const auto done = std::make_shared<std::promise<bool>>();
  std::future<bool> ended = done->get_future();
  host.offer_snapshot(envelope, state, [done](bool in_use) { done->set_value(in_use); });
  while (ended.wait_for(kSnapshotKeepAlive) != std::future_status::ready) keep_alive();
  *is_in_use = ended.get();
  return peer.out.send(Type::kAnswer);
}

}  // namespace

SnapshotSender::SnapshotSender(const NodeContext& context, Dialer* dialer, GroupDriver* driver,
                               Report report)
    : context_(context), dialer_(*dialer), driver_(*driver), report_(std::move(report)) {}

void SnapshotSender::add(std::shared_ptr<Replica> replica, const Envelope& envelope) {
  waiting_.push_back({std::move(replica), envelope});
  start_next();
}

void SnapshotSender::tick() {
  for (++ticks_; !failed_.empty() && failed_.front().first <= ticks_; failed_.pop_front())
    report_(failed_.front().second, false);
  start_next();
}

// Until the receiver's addition is applied, a checkpoint would not name it as a member.
void SnapshotSender::start_next() {
  if (waiting_.empty() || running_ == kConcurrentSnapshots) return;
  const Transfer job = std::move(waiting_.front());
  waiting_.pop_front();
  if (!job.replica->state().shape.members.has(job.envelope.to)) {
    failed_.emplace_front(ticks_, job.envelope);
    return;
  }
  ++running_;
  const auto has_arrived = std::make_shared<bool>();
  const auto work = [this, job, has_arrived] { *has_arrived = send_and_log(job); };
  const auto done = [this, envelope = job.envelope, has_arrived] {
    --running_;
    if (*has_arrived) {
      report_(envelope, true);
    } else {
      failed_.emplace_back(ticks_ + kSnapshotRetryTicks, envelope);
    }
    start_next();
  };
  driver_.run({Job::Kind::kChore, false, work, done});
}

bool SnapshotSender::goes_to_full_disk(const Transfer& job) const {
  return reports_full_disk(context_.directory.topology()->node(node_of(job.envelope.to)));
}

bool SnapshotSender::send_and_log(const Transfer& job) {
  Status sent;
  try {
    sent = send(job);
  } catch (const std::exception& error) {
    sent = Status::out_of_memory(error.what());
  }
  // Damage that no read has met would otherwise be sent again and again.
  if (sent.is(StatusCode::kCorruption)) job.replica->is_suspect = true;
  // A node with a full disk is offered snapshots until one fits.
  const LogLevel failure_level = goes_to_full_disk(job) ? LogLevel::kDebug : LogLevel::kWarning;
  context_.server.log(sent.ok() ? LogLevel::kInfo : failure_level,
                      sent.ok() ? "snapshot sent" : "snapshot not sent",
                      {{"group", folder_name_of(job.envelope.group)},
                       {"node", std::to_string(node_of(job.envelope.to))},
                       {"status", sent.to_string()}});
  return sent.ok();
}

Status SnapshotSender::send(const Transfer& job) {
  Replica& replica = *job.replica;
  const uint64_t dialed_ns = redis::steady_ns();
  ASHLAR_TRY_ASSIGN(
      const Dialer::Connection connection,
      dialer_.dial(node_of(job.envelope.to), Purpose::kSnapshot, job.envelope.encode()));
  const uint64_t round_trip_ns = (redis::steady_ns() - dialed_ns) / kRoundTripsOfDial;
  Peer& peer = *connection.peer;
  peer.timeout = kSnapshotTimeout;
  Result<replication::Checkpoint> checkpoint =
      Status::busy("the shard's database is being replaced");
  // Sending needs no lease, so it holds up neither a split nor the replica's removal.
  if (const redis::Shard::Lease lease = replica.shard->try_lease()) {
    checkpoint = replication::Checkpoint::make(
        replica.shard->engine(), &peer.out,
        goes_to_full_disk(job) ? CheckpointLog::kUnflushed : CheckpointLog::kWithBacklog);
  }
  ASHLAR_TRY(checkpoint.status());
  ASHLAR_TRY(send_paced(*checkpoint, peer, round_trip_ns));
  return peer.in.expect(Type::kAnswer).status();
}

Status receive_snapshot(const NodeContext& context, Host& host, Replica& replica,
                        const Envelope& envelope, Peer& peer) {
  if (replica.is_damaged() || replica.is_receiving.exchange(true)) {
    return Status::busy("the replica cannot take a snapshot now");
  }
  const struct Receiving {
    ~Receiving() { flag = false; }
    std::atomic<bool>& flag;
  } receiving{replica.is_receiving};
  peer.timeout = kSnapshotTimeout;
  replica.transfer.done_bytes = replica.transfer.total_bytes = 0;
  const std::string incoming = join_path(context.folder_of(replica.group), kIncomingFolderName);
  bool is_in_use = false;
  Status taken = receive_files(context, replica, peer, incoming);
  if (taken.ok())
    taken = take_snapshot(context, host, replica, envelope, peer, incoming, &is_in_use);
  // An installation that was cut off needs its files, and removes them when it is finished.
  if (!is_in_use) static_cast<void>(context.env.remove_tree(incoming).ok());
  return taken;
}

}  // namespace ashlar::cluster
