#include "server/replica/replica_session.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <exception>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "base/try.h"
#include "db/clock_rewind.h"
#include "replication/commit_transfer.h"
#include "server/access/users.h"

namespace ashlar::redis {
namespace {

using replication::Type;

constexpr std::chrono::milliseconds kHeartbeatInterval{250};
constexpr uint64_t kSilenceMs = 750;
// Between two rounds while no client waits, so that a round carries several commits.
constexpr std::chrono::microseconds kGatherTime{1000};
constexpr std::size_t kRoundBytes = std::size_t{1} << 20;
constexpr std::size_t kMostForwardedBytes = std::size_t{8} << 20;
constexpr std::size_t kBytesPerForwarded = 128;
constexpr std::size_t kLargestAckBytes = 2048;
constexpr std::size_t kMostMarks = 4096;
constexpr uint64_t kMarkIntervalNs = 1'000'000;
// While a replica is copied to and catches up, the backlog may grow by this and the data's size.
constexpr uint64_t kLeastExtensionBytes = uint64_t{1} << 30;

// Whether a replica's data is an earlier state of this database.
bool is_ancestor(const Engine& engine, const Position& position) {
  const History history = engine.history();
  if (ASHLAR_MUTANT("epochs-not-compared")) return position.sequence <= engine.last_visible();
  return position.epoch != history.origin && history.includes(position, engine.last_visible());
}

}  // namespace

Status check_replica_versions(const Database& database, const replication::Versions& versions) {
  const auto own = replication::Versions::own(DatabaseInternals::engine(database).format_version());
  const auto is_collated = [](const ListedIndex& listed) {
    return listed.index->collation() != nullptr;
  };
  const auto indexes = DatabaseInternals::indexes(database).shared_set();
  return check_compatible(own, versions, std::ranges::any_of(indexes->indexes(), is_collated));
}

ReplicaSession::ReplicaSession(ServerState* server, Shard::Lease lease,
                               std::shared_ptr<net::Stream> stream, SyncRequest request,
                               Hooks hooks)
    : server_(*server),
      engine_(server->shard->engine()),
      stream_(std::move(stream)),
      request_(std::move(request)),
      hooks_(std::move(hooks)),
      channel_([this](std::string_view bytes) { return stream_->write(bytes); }),
      lease_(std::move(lease)) {}

ReplicaSession::~ReplicaSession() {
  stop();
  if (thread_.joinable()) thread_.join();
}

void ReplicaSession::start() {
  thread_ = std::thread([this] { run(); });
}

void ReplicaSession::stop() {
  is_stopping_ = true;
  stream_->shut_down();
  wake();
}

void ReplicaSession::wake() {
  is_woken_ = true;
  const Locked lock(mutex_);
  if (lease_) engine_.commit_signal().wake();
}

void ReplicaSession::forward(const std::shared_ptr<const std::string>& publication) {
  {
    const Locked lock(mutex_);
    if (!is_streaming_ || !lease_ || forwarded_bytes_ > kMostForwardedBytes) return;
    forwarded_.push_back({engine_.last_visible(), publication});
    forwarded_bytes_ += kBytesPerForwarded + publication->size();
  }
  wake();
}

ReplicaStatus ReplicaSession::status() const {
  const Locked lock(mutex_);
  return {.address = request_.address,
          .is_streaming = is_streaming_,
          .ack = ack_.value_or(replication::Ack()),
          .lag_ms = marks_.empty() ? 0 : (steady_ns() - marks_.front().time_ns) / 1'000'000,
          .sent_bytes = progress_.done_bytes,
          .total_bytes = progress_.total_bytes};
}

bool ReplicaSession::has_reached(SequenceNumber sequence, bool is_durable) const {
  const Locked lock(mutex_);
  const replication::Ack ack = ack_.value_or(replication::Ack());
  return is_streaming_ && (is_durable ? ack.durable : ack.applied) >= sequence;
}

void ReplicaSession::run() {
  pthread_setname_np(pthread_self(), "ashlar-send");
  std::thread acks;
  Status ended;
  try {
    ended = stream_->write("+OK\r\n");
    acks = std::thread([this] { read_acks(); });
    if (ended.ok()) ended = serve();
  } catch (const std::exception& error) {
    ended = Status::out_of_memory(error.what());
  }
  is_streaming_ = false;
  extension_.reset();
  // The replica closes the link when it has read the reason.
  if (ended.ok() || ended.is(StatusCode::kIoError) || !channel_.send_error(ended).ok()) {
    stream_->shut_down();
  }
  if (acks.joinable()) acks.join();
  {
    const Locked lock(mutex_);
    lease_ = {};
    if (ended.ok() || ended.is(StatusCode::kIoError)) ended = ack_failure_;
  }
  server_.log(LogLevel::kWarning, "replica disconnected",
              {{"replica", request_.address.to_string()}, {"reason", ended.to_string()}});
  hooks_.changed();
  has_ended_ = true;
}

Result<bool> ReplicaSession::can_resume() {
  if (request_.wants_copy || !is_ancestor(engine_, request_.position)) return false;
  const Status read = CommitReader(engine_, request_.position.sequence).next().status();
  if (read.is(StatusCode::kNotFound)) return false;
  ASHLAR_TRY(read);
  return true;
}

Status ReplicaSession::serve() {
  ASHLAR_TRY(engine_.require_history());
  // The record also tells the next opening that this database has replicas.
  if (!engine_.clock().follows()) record_time(engine_, recorded_time_ms(engine_));
  ASHLAR_TRY_ASSIGN(const bool resumes, can_resume());
  ++(resumes ? server_.counters.resumptions : server_.counters.full_copies);
  if (!resumes && request_.position.epoch != 0) ++server_.counters.refused_resumptions;
  server_.log(LogLevel::kInfo, resumes ? "replica resumes" : "replica needs a full copy",
              {{"replica", request_.address.to_string()},
               {"sequence", std::to_string(request_.position.sequence)}});
  if (resumes) return stream(request_.position.sequence);
  ASHLAR_TRY_ASSIGN(const SequenceNumber copied, send_copy());
  return stream(copied);
}

// Returns the last commit in the copy, which the replica reports once it has opened it.
Result<SequenceNumber> ReplicaSession::send_copy() {
  const uint64_t volume_bytes = engine_.env().volume_bytes(engine_.path());
  const uint64_t data_bytes = engine_.current_view()->version->table_bytes();
  extension_.emplace(engine_.backlog(),
                     std::min(kLeastExtensionBytes + data_bytes, volume_bytes / 4));
  const bool keeps_old = request_.position.sequence > 0 && !is_ancestor(engine_, request_.position);
  ASHLAR_TRY(channel_.send(Type::kCopy, {keeps_old ? "1" : "0"}));
  ASHLAR_TRY_ASSIGN(const auto checkpoint, replication::Checkpoint::make(engine_, &channel_));
  ASHLAR_TRY(checkpoint.send(&channel_, &progress_));
  server_.log(LogLevel::kInfo, "full copy sent",
              {{"replica", request_.address.to_string()},
               {"bytes", std::to_string(progress_.total_bytes)}});
  while (!is_stopping_) {
    engine_.commit_signal().wait_for(kHeartbeatInterval,
                                     [this] { return is_woken_.exchange(false); });
    ASHLAR_TRY(channel_.send(Type::kKeepAlive));
    const Locked lock(mutex_);
    if (ack_) return ack_->applied;
  }
  return Status::io_error("the link was closed");
}

Status ReplicaSession::stream(SequenceNumber after) {
  ASHLAR_TRY(channel_.add(Type::kStart, {engine_.history().encode()}));
  is_streaming_ = true;
  hooks_.changed();
  // A replica that cannot apply the first commit still learns how far it is behind.
  ASHLAR_TRY(send_heartbeat(after));
  CommitReader commits(engine_, after);
  while (!is_stopping_) {
    is_woken_ = false;
    // The handshake has no checksum, and the replica would wait for commits that never come.
    if (const Locked lock(mutex_); ack_ && ack_->applied < after) {
      return replication::malformed("position");
    }
    ASHLAR_TRY(send_round(&commits));
    if (commits.last() < engine_.last_visible()) continue;
    if (!hooks_.is_awaited()) std::this_thread::sleep_for(kGatherTime);
    commits.wait(kHeartbeatInterval, [this] { return is_woken_.load(); });
  }
  return {};
}

Status ReplicaSession::send_round(CommitReader* commits) {
  const SequenceNumber last = engine_.last_visible();
  // A commit up to `last` may have raised the format version or created a collated index.
  ASHLAR_TRY(check_replica_versions(server_.shard->database(), request_.versions));
  note_last_commit(last);
  const SequenceNumber before = commits->last();
  // A planted bug: the newest commit waits for another.
  const SequenceNumber end = ASHLAR_MUTANT("last-commit-not-sent") && last > 0 ? last - 1 : last;
  for (std::size_t bytes = 0; bytes < kRoundBytes && commits->last() < end;) {
    ASHLAR_TRY_ASSIGN(const std::optional<LogFrame> frame, commits->next());
    if (!frame) break;
    ASHLAR_TRY(replication::send_commit(*commits, *frame, &channel_));
    bytes += frame->operations.size();
  }
  if (commits->last() >= last) extension_.reset();
  ASHLAR_TRY(send_publications(commits->last()));
  // A replica that hears nothing from its own primary cannot vouch for the present time.
  if (commits->last() == before && engine_.now_ms() > engine_.clock().settled_ms() + kSilenceMs) {
    return channel_.send(Type::kKeepAlive);
  }
  return send_heartbeat(commits->last());
}

Status ReplicaSession::send_heartbeat(SequenceNumber sent) {
  const SequenceNumber wanted = std::min(hooks_.wanted_durable(), sent);
  const replication::Heartbeat heartbeat{engine_.last_visible(), engine_.now_ms(),
                                         !has_reached(wanted, true)};
  return channel_.send(Type::kHeartbeat, {heartbeat.encode()});
}

Status ReplicaSession::send_publications(SequenceNumber last) {
  while (true) {
    std::shared_ptr<const std::string> publication;
    {
      const Locked lock(mutex_);
      if (forwarded_.empty() || forwarded_.front().after > last) return {};
      publication = std::move(forwarded_.front().publication);
      forwarded_.pop_front();
      forwarded_bytes_ -= kBytesPerForwarded + publication->size();
    }
    ASHLAR_TRY(channel_.add(Type::kPublish, {*publication}));
  }
}

void ReplicaSession::note_last_commit(SequenceNumber last) {
  const uint64_t now_ns = steady_ns();
  const Locked lock(mutex_);
  if (ack_ && ack_->applied >= last) return;
  if (marks_.size() < kMostMarks &&
      (marks_.empty() ||
       (marks_.back().sequence < last && now_ns - marks_.back().time_ns > kMarkIntervalNs))) {
    marks_.push_back({last, now_ns});
  } else {
    marks_.back().sequence = last;
  }
}

void ReplicaSession::read_acks() {
  pthread_setname_np(pthread_self(), "ashlar-acks");
  const LinkRecord record(&server_.clients, ClientRecord::Kind::kReplica,
                          request_.address.to_string(), stream_, request_.user);
  // A change of the users may have missed the record. The replica connects again.
  if (server_.users->version() != request_.users_version) stream_->shut_down();
  replication::ChannelReader channel(
      [&](std::span<char> buffer) {
        record.note_activity();
        return stream_->read(buffer, std::chrono::seconds(server_.tunables.link_timeout_s));
      },
      kLargestAckBytes);
  const auto read_one = [&]() -> Status {
    ASHLAR_TRY_ASSIGN(const std::string_view payload, channel.expect(Type::kAck));
    ASHLAR_TRY_ASSIGN(const replication::Ack ack, replication::Ack::decode(payload));
    {
      const Locked lock(mutex_);
      ack_ = ack;
      while (!marks_.empty() && marks_.front().sequence <= ack.applied) marks_.pop_front();
    }
    if (!is_streaming_) wake();
    hooks_.changed();
    return {};
  };
  Status status;
  while (status.ok()) status = read_one();
  {
    const Locked lock(mutex_);
    ack_failure_ = std::move(status);
  }
  stop();
}

}  // namespace ashlar::redis
