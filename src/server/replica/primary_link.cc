#include "server/replica/primary_link.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <utility>

#include "base/mutants.h"
#include "db/clock_rewind.h"
#include "db/folder_swap.h"
#include "feed/token.h"
#include "replication/commit_transfer.h"
#include "resp/error.h"
#include "server/replica/handshake.h"
#include "server/run/database_swap.h"
#include "server/run/request_hooks.h"
#include "server/run/writer.h"

namespace ashlar::redis {
namespace {

using Phase = LinkStatus::Phase;

constexpr std::chrono::milliseconds kFirstRetry{20};
constexpr std::chrono::milliseconds kLongestRetry{500};
// After failures that cost the primary a checkpoint, or that the disk here has caused.
constexpr std::chrono::milliseconds kLongestCostlyRetry{5000};
constexpr std::chrono::seconds kConnectTimeout{3};
constexpr uint64_t kProgressIntervalNs = 2'000'000'000;
constexpr int64_t kWrongClockMs = 10'000;
constexpr char kFollowedFileName[] = ".followed";
constexpr uint64_t kMaximumFollowedBytes = 1024;

// A database without epochs is related to no other.
Position own_position(const Engine& engine) {
  const History history = engine.history();
  const SequenceNumber last = engine.last_visible();
  return history.epochs.empty() ? Position{0, last} : history.position_of(last);
}

}  // namespace

PrimaryLink::PrimaryLink(Parts parts, net::Address primary, Takeover takeover, bool is_chosen)
    : parts_(std::move(parts)),
      shard_(*parts_.server.shard),
      primary_(std::move(primary)),
      takeover_(takeover) {
  status_.primary = primary_;
  status_.down_since_ns = steady_ns();
  const Engine& engine = shard_.engine();
  const auto followed =
      read_file(engine.env(), join_path(engine.path(), kFollowedFileName), kMaximumFollowedBytes);
  if (followed.ok()) followed_ = *followed;
  if (is_chosen) record_followed("");
  parts_.server.gauges.lacks_copy =
      engine.last_visible() == 0 && (is_new_primary() || !engine.has_history());
  parts_.server.hooks->update();
  thread_ = std::thread([this] { work(); });
}

void PrimaryLink::stop() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
    if (stream_ != nullptr) stream_->shut_down();
  }
  stop_requested_.notify_one();
  if (thread_.joinable()) thread_.join();
}

LinkStatus PrimaryLink::status() const {
  const Locked lock(mutex_);
  LinkStatus status = status_;
  status.last_input_ns = last_input_ns_;
  status.applied_ms = applied_ms_;
  status.copied_bytes = progress_.done_bytes;
  status.total_bytes = progress_.total_bytes;
  return status;
}

Status PrimaryLink::failure() const {
  const Locked lock(mutex_);
  return failure_;
}

void PrimaryLink::ask_for_events() {
  const Locked lock(mutex_);
  if (event_acks_ != nullptr) event_acks_->ask_for_events(parts_.server.tunables.reported_events());
}

void PrimaryLink::set_event_acks(Acknowledger* acks) {
  const Locked lock(mutex_);
  event_acks_ = acks;
}

void PrimaryLink::set_phase(Phase phase) {
  const Locked lock(mutex_);
  if (status_.phase == Phase::kStreaming) status_.down_since_ns = steady_ns();
  status_.phase = phase;
  parts_.server.gauges.is_link_up = false;
}

void PrimaryLink::log(LogLevel level, std::string_view event, LogField field) const {
  parts_.server.log(level, event, {{"primary", primary_.to_string()}, std::move(field)});
}

net::Stream::Timeout PrimaryLink::timeout() const {
  return std::chrono::seconds(parts_.server.tunables.link_timeout_s);
}

void PrimaryLink::work() {
  pthread_setname_np(pthread_self(), "ashlar-replica");
  for (std::chrono::milliseconds pause = kFirstRetry;;) {
    Status ended;
    try {
      ended = attempt();
    } catch (const std::exception& error) {
      ended = Status::out_of_memory(error.what());
    }
    const LinkStatus before = status();
    set_phase(Phase::kConnecting);
    if (shard_.is_closed()) {
      log(LogLevel::kError, "the copy cannot be opened", {"error", ended.to_string()});
      parts_.server.controls.request_stop();
      const Locked lock(mutex_);
      failure_ = std::move(ended);
      return;
    }
    if (is_stopping_) return;
    // Its own replicas learn that they are cut off, and of any new epoch when they come back. Nor
    // can servers that follow each other keep a circle of links up.
    parts_.replicas.set_open(false);
    if (ended.message() != before.error) {
      log(LogLevel::kWarning, "replication interrupted", {"error", ended.to_string()});
    }
    const bool is_asking = takeover_ == Takeover::kAsked || takeover_ == Takeover::kForced;
    if (is_asking && !may_have_asked_) {
      takeover_ = Takeover::kRefused;
      return parts_.replicas.wake();
    }
    const bool is_costly = ended.is(StatusCode::kNoSpace) || ended.is(StatusCode::kReadOnly) ||
                           before.phase == Phase::kVerifying || has_refused_copy_;
    // An empty error means that the link had worked.
    pause = before.error.empty()
                ? kFirstRetry
                : std::min(2 * pause, is_costly ? kLongestCostlyRetry : kLongestRetry);
    UniqueLock lock(mutex_);
    stream_.reset();
    status_.error = ended.message();
    status_.has_refused_copy = std::exchange(has_refused_copy_, false);
    if (stop_requested_.wait_for(lock.native(), pause, [this] { return is_stopping_.load(); }))
      return;
  }
}

Result<std::shared_ptr<net::Stream>> PrimaryLink::connect() {
  ASHLAR_TRY_ASSIGN(auto stream,
                    net::Stream::connect(
                        primary_, kConnectTimeout, [this] { return is_stopping_.load(); },
                        parts_.server.tls.get()));
  const Locked lock(mutex_);
  if (is_stopping_) return Status::aborted("the link was closed");
  stream_ = std::move(stream);
  return stream_;
}

Status PrimaryLink::ask_for_takeover(const std::shared_ptr<net::Stream>& stream,
                                     const Position& position) {
  const bool had_asked = std::exchange(may_have_asked_, true);
  const std::string_view mode = takeover_ == Takeover::kForced ? "FORCE" : "EXACT";
  Status answer =
      send_command(stream, {"ASH.TAKEOVER", token_of(position), std::string(mode)}, timeout());
  // Without an answer it may be the primary now, so this server must not become one again.
  if (!answer.ok() && !answer.is(StatusCode::kIoError)) may_have_asked_ = had_asked;
  ASHLAR_TRY(answer);
  takeover_ = Takeover::kDone;
  parts_.replicas.wake();
  return {};
}

Status PrimaryLink::shake_hands(const std::shared_ptr<net::Stream>& stream) {
  const ServerState& server = parts_.server;
  std::string password;
  {
    const Locked lock(server.tunables.mutex);
    password = server.tunables.primary_password;
  }
  if (password.empty()) password = server.settings.primary_password;
  if (password.empty()) password = server.settings.password;
  Status greeted;
  if (const std::string& user = server.settings.primary_user; !user.empty()) {
    greeted = send_command(stream, {"AUTH", user, password}, timeout());
  } else if (!password.empty()) {
    greeted = send_command(stream, {"AUTH", password}, timeout());
  }
  if (kind_of(greeted) != ErrorKind::kNoPasswordSet) ASHLAR_TRY(greeted);
  // Before a takeover, so that no server becomes a primary that this one cannot follow.
  ASHLAR_TRY(check_primary_release(stream, timeout()));
  const Position position = own_position(shard_.engine());
  if (takeover_ == Takeover::kAsked || takeover_ == Takeover::kForced) {
    ASHLAR_TRY(ask_for_takeover(stream, position));
  }
  const uint64_t port = server.tunables.announced_port;
  client::Words sync{
      "ASH.SYNC",         replication::Versions::own().to_text(),
      parts_.own_id,      std::to_string(port != 0 ? port : server.settings.port.value_or(0)),
      token_of(position), wants_copy_ ? "COPY" : "RESUME"};
  if (std::string host = announced_host(server); !host.empty()) sync.push_back(std::move(host));
  return send_command(stream, sync, timeout());
}

Status PrimaryLink::attempt() {
  ASHLAR_TRY_ASSIGN(const std::shared_ptr<net::Stream> stream, connect());
  ASHLAR_TRY(shake_hands(stream));
  const LinkRecord record(&parts_.server.clients, ClientRecord::Kind::kPrimary,
                          primary_.to_string(), stream);
  replication::ChannelReader channel(
      [&](std::span<char> buffer) {
        Result<std::size_t> read = stream->read(buffer, timeout());
        if (read.ok()) last_input_ns_ = steady_ns();
        record.note_activity();
        return read;
      },
      replication::kLargestPayloadBytes);
  Acknowledger acks(&shard_, stream.get());
  const std::shared_ptr<void> withdrawal(nullptr, [this](void*) { set_event_acks(nullptr); });
  Status ended = follow(&channel, &acks);
  // The primary's WAL no longer has the next commit, or one of its values.
  if (ended.is(StatusCode::kNotFound)) wants_copy_ = true;
  ASHLAR_TRY(acks.failure());
  return ended;
}

// Ends only with an error.
Status PrimaryLink::follow(replication::ChannelReader* channel, Acknowledger* acks) {
  using replication::Type;
  ASHLAR_TRY_ASSIGN(replication::Packet packet, channel->next());
  if (packet.type == Type::kCopy) {
    const bool keeps_old = packet.payload != "0";
    has_refused_copy_ = keeps_old && !is_new_primary();
    if (has_refused_copy_) {
      return Status::aborted(
          "the primary lacks commits that this replica has, so the replica keeps its data; send "
          "REPLICAOF NO ONE to promote it, or REPLICAOF " +
          primary_.host + " " + std::to_string(primary_.port) +
          " to set its data aside and copy the primary");
    }
    Env& env = shard_.engine().env();
    const std::string incoming = join_path(shard_.engine().path(), kIncomingFolderName);
    Status copied = take_copy(channel, keeps_old);
    if (!copied.ok() && !shard_.is_closed()) static_cast<void>(env.remove_tree(incoming).ok());
    ASHLAR_TRY(copied);
    acks->acknowledge(shard_.engine().last_visible(), true);
    ASHLAR_TRY_ASSIGN(packet, channel->next());
  }
  if (packet.type != Type::kStart) return replication::malformed("beginning");
  ASHLAR_TRY(start_streaming(packet.payload));
  while (!is_stopping_) {
    ASHLAR_TRY_ASSIGN(packet, channel->next());
    if (packet.type == Type::kCommit) {
      ASHLAR_TRY(apply(packet.payload, channel));
    } else if (packet.type == Type::kHeartbeat) {
      ASHLAR_TRY_ASSIGN(const auto heartbeat, replication::Heartbeat::decode(packet.payload));
      set_event_acks(acks);
      ask_for_events();
      acks->acknowledge(shard_.engine().last_visible(), heartbeat.wants_sync);
      ASHLAR_TRY(check_time(heartbeat.now_ms));
      note_heartbeat(heartbeat);
    } else if (packet.type == Type::kPublish) {
      ASHLAR_TRY_ASSIGN(const auto published, replication::Publication::decode(packet.payload));
      Effects effects;
      effects.messages.push_back({std::string(published.channel), std::string(published.text),
                                  published.is_sharded, 0, published.event_class,
                                  published.database});
      parts_.pubsub.deliver(&effects);
    } else {
      return replication::malformed("order of messages");
    }
  }
  return Status::aborted("the link was closed");
}

Status PrimaryLink::take_copy(replication::ChannelReader* channel, bool keeps_old) {
  Env& env = shard_.engine().env();
  const std::string incoming = join_path(shard_.engine().path(), kIncomingFolderName);
  progress_.done_bytes = progress_.total_bytes = 0;
  set_phase(Phase::kCopying);
  log(LogLevel::kInfo, "full copy started",
      {"reason", keeps_old ? "the data here is not part of the primary's history"
                           : "the primary's WAL does not reach back to the data here"});
  uint64_t logged_ns = steady_ns();
  ASHLAR_TRY(replication::receive_folder(env, incoming, channel, &progress_, [&] {
    if (steady_ns() - logged_ns > kProgressIntervalNs) {
      logged_ns = steady_ns();
      log(LogLevel::kInfo, "full copy in progress",
          {"percent", std::to_string(100 * progress_.done_bytes / progress_.total_bytes)});
    }
    return is_stopping_ ? Status::aborted("the link was closed") : Status();
  }));
  set_phase(Phase::kVerifying);
  log(LogLevel::kInfo, "full copy received", {"bytes", std::to_string(progress_.total_bytes)});
  ASHLAR_TRY(replication::verify_folder(env, incoming, [this] { return !is_stopping_; }));
  ASHLAR_TRY_ASSIGN(
      const std::string kept,
      swap_database(parts_.server, shard_, {database_options(parts_.server), keeps_old, [this] {
                                              return is_stopping_.load();
                                            }}));
  wants_copy_ = false;
  record_time(shard_.engine(), 0);
  if (!kept.empty()) log(LogLevel::kWarning, "old data set aside", {"folder", kept});
  log(LogLevel::kInfo, "full copy finished",
      {"sequence", std::to_string(shard_.engine().last_visible())});
  return {};
}

Status PrimaryLink::start_streaming(std::string_view encoded_history) {
  ASHLAR_TRY_ASSIGN(const History history, History::decode(encoded_history));
  Engine& engine = shard_.engine();
  if (!history.includes(own_position(engine), kMaximumSequence) &&
      !ASHLAR_MUTANT("epochs-not-compared")) {
    return Status::corruption("the stream is of another database");
  }
  is_up_ = has_applied_ = false;
  recorded_ms_ = recorded_time_ms(engine);
  known_ = {.epoch = history.epochs.empty() ? 0 : history.epochs.back().id};
  ASHLAR_TRY(engine.adopt_history(history));
  record_followed(primary_.to_string());
  if (parts_.server.gauges.lacks_copy.exchange(false)) parts_.server.hooks->update();
  return {};
}

// A replica must work on a full disk. Without the file, it keeps its data after a restart.
void PrimaryLink::record_followed(const std::string& address) {
  if (std::exchange(followed_, address) == address) return;
  Env& env = shard_.engine().env();
  const std::string path = join_path(shard_.engine().path(), kFollowedFileName);
  if (!replace_file(env, path, address).ok()) remove_if_possible(env, path);
}

Status PrimaryLink::apply(std::string_view payload, replication::ChannelReader* channel) {
  replication::CommitCopy copy(shard_.database());
  ASHLAR_TRY(copy.receive(payload, channel));
  if (announces_rewind(copy.commit())) {
    wants_copy_ = true;
    return Status::aborted("the primary's clock went back; a full copy follows");
  }
  record_progress(copy.timestamp_us());
  Status written;
  shard_.writer->run_exclusively([&] {
    written = copy.write();
    WriterState& state = shard_.writer->state();
    if (written.ok()) state.keys.note_copy(copy.commit(), copy.timestamp_us() / 1000);
    if (state.watches.empty() && state.waiters.empty()) return;
    if (ASHLAR_MUTANT("replica-ignores-watches")) return;
    for (const Commit::Item& item : copy.commit().items()) {
      state.note_write(item.operation.kind, item.operation.key, item.operation.value);
    }
  });
  ASHLAR_TRY(written);
  applied_ms_ = copy.timestamp_us() / 1000;
  has_applied_ = true;
  return {};
}

// [TTL-3] Either side may have dropped keys that are live again by the earlier time.
Status PrimaryLink::check_time(uint64_t primary_ms) {
  if (primary_ms > recorded_ms_ + kMinimumRewindMs) {
    recorded_ms_ = primary_ms;
    record_time(shard_.engine(), primary_ms);
  }
  const uint64_t dropped_ms = std::max(shard_.engine().clock().dropped_until_ms(), recorded_ms_);
  if (dropped_ms <= primary_ms + kMinimumRewindMs) return {};
  wants_copy_ = true;
  return Status::aborted("the primary's clock went back by " +
                         std::to_string((dropped_ms - primary_ms) / 1000) +
                         " s, so expired keys may differ; a full copy follows");
}

// For backups of the folder. [KNOWN-1]
void PrimaryLink::record_progress(uint64_t time_us) {
  if (time_us < known_.time_us + ReplicaProgress::kIntervalUs) return;
  const Engine& engine = shard_.engine();
  known_ = {time_us, engine.last_visible(), known_.epoch};
  known_.write(engine.env(), engine.path());
}

// The link counts as up once it has applied a commit, or has none to apply.
void PrimaryLink::note_heartbeat(const replication::Heartbeat& heartbeat) {
  Engine& engine = shard_.engine();
  engine.clock().report(heartbeat.now_ms);
  const bool is_current = engine.last_visible() >= heartbeat.last;
  if (is_current) record_progress(heartbeat.now_ms * 1000);
  if (is_current || applied_ms_ == 0) applied_ms_ = heartbeat.now_ms;
  const auto ahead_ms =
      static_cast<int64_t>(engine.env().wall_clock_us() / 1000 - heartbeat.now_ms);
  const bool comes_up = !is_up_ && (is_current || has_applied_);
  // Not before the clock is the primary's, because its own heartbeats pass the time on.
  if (comes_up) parts_.replicas.set_open(true);
  {
    const Locked lock(mutex_);
    if (comes_up) {
      status_.phase = Phase::kStreaming;
      parts_.server.gauges.is_link_up = true;
      status_.error.clear();
    }
    status_.primary_last = heartbeat.last;
    status_.clock_ahead_ms = ahead_ms;
  }
  if (comes_up) {
    is_up_ = true;
    log(LogLevel::kInfo, "replication streams",
        {"sequence", std::to_string(engine.last_visible())});
  }
  const bool is_wrong = std::abs(ahead_ms) > kWrongClockMs;
  if (is_wrong && !has_wrong_clock_) {
    log(LogLevel::kWarning, "the clock differs from the primary's; keys expire by the primary's",
        {"ahead_ms", std::to_string(ahead_ms)});
  }
  has_wrong_clock_ = is_wrong;
}

}  // namespace ashlar::redis
