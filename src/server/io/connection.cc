#include "server/io/connection.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "server/io/pipeline_plan.h"
#include "server/run/router.h"
#include "server/run/tracking.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kReadBytes = std::size_t{64} << 10;
constexpr std::size_t kPausingOutputBytes = std::size_t{512} << 10;
constexpr std::size_t kReadAheadBytes = std::size_t{128} << 10;
// A subscriber cannot be paused, so it is closed with this many bytes unsent.
constexpr std::size_t kSubscriberOutputBytes = std::size_t{32} << 20;
constexpr std::size_t kLargestRequestBytes = std::size_t{1} << 30;
// Of the writer's tables, for each key that a client waits for.
constexpr std::size_t kBytesPerAwaitedKey = 192;
constexpr std::chrono::milliseconds kStallTime{100};
constexpr std::chrono::milliseconds kLingerTime{500};
constexpr uint64_t kSecondNs = 1'000'000'000;

net::Socket socket_for(const ConnectionContext& context, const ClientRecord& record) {
  return {context.loop, record.descriptor, record.is_unix ? nullptr : context.server.tls.get()};
}

}  // namespace

Connection::Connection(const ConnectionContext& context, ClientPointer client)
    : context_(context),
      client_(std::move(client)),
      socket_(socket_for(context, *client_->record)) {
  client_->socket = &socket_;
}

void Connection::on_readable() {
  const bool had_unparsed = input_.has_unparsed();
  is_reading_ = false;
  if (is_closed_) return;
  // Shared, so that an idle connection has no buffer.
  thread_local std::vector<char> buffer(kReadBytes);
  const std::optional<net::Socket::Received> received = socket_.read(buffer);
  if (!received) {
    has_input_ended_ = true;
    lose_output();
  } else if (received->has_ended) {
    if (received->was_tls) {
      context_.report_handshake(client_->record->address, "this port does not use TLS");
    }
    has_input_ended_ = true;
    note_hang_up();
  } else if (!is_lingering_) {
    input_.append({buffer.data(), received->bytes});
    context_.server.counters.input_bytes.fetch_add(received->bytes, std::memory_order_relaxed);
    const uint64_t now_ns = steady_ns();
    client_->record->active_ns.store(now_ns, std::memory_order_relaxed);
    if (!had_unparsed) input_ns_ = now_ns;
  }
  advance();
}

void Connection::on_writable() {
  awaits_writable_ = false;
  is_stalled_ = false;
  client_->record->active_ns.store(steady_ns(), std::memory_order_relaxed);
  advance();
}

void Connection::receive(Notice& notice) {
  if (notice.part != nullptr) {
    split_->receive(*notice.part);
    if (is_closed_) finish_closed();
  } else if (notice.kind == Notice::Kind::kReturned) {
    if (is_waiting_) {
      input_ns_ = requests_ns_ = steady_ns();  // the client has asked for that wait
      client_->record->active_ns.store(input_ns_, std::memory_order_relaxed);
    }
    is_away_ = is_waiting_ = false;
    release_pushes();
    if (is_closed_) finish_closed();
  } else if (notice.kind == Notice::Kind::kWaiting) {
    is_waiting_ = true;
    output_.add(&notice.replies);
    release_pushes();
    if (client_->has_hung_up) note_hang_up();
  } else if (notice.kind == Notice::Kind::kServing) {
    holds_pushes_ = true;
  } else if (is_closed_ || is_lingering_) {
    return;
  } else if (notice.kind == Notice::Kind::kPush || notice.kind == Notice::Kind::kRedirected) {
    if (!has_room_for_message()) return;
    held_pushes_ += tracking_frame(notice, *client_);
    if (!holds_pushes_) release_pushes();
  } else {
    // It may have unsubscribed since the message was sent.
    const bool is_for_monitor = notice.kind == Notice::Kind::kMonitorLines;
    if (is_for_monitor
            ? !client_->record->is_monitor
            : !client_->subscriptions[notice.delivery->kind].contains(notice.delivery->topic)) {
      return;
    }
    if (!is_for_monitor && notice.delivery->is_for_gateway && !client_->route.is_gateway()) return;
    // Replies come first: the one to SUBSCRIBE may be among them.
    if (!is_away_) output_.add(&client_->output);
    if (!has_room_for_message()) return;
    if (is_for_monitor) return output_.add(&notice.replies);
    // Only a client of RESP3 leaves its loop while it is subscribed. It may have published this.
    if (holds_pushes_ && client_->protocol == Protocol::kResp3) {
      held_pushes_.append(">").append(notice.delivery->frame);
      return;
    }
    output_.add(client_->protocol, std::move(notice.delivery));
  }
}

bool Connection::has_room_for_message() {
  if (output_.bytes() + held_pushes_.size() <= kSubscriberOutputBytes) return true;
  ++context_.server.counters.evicted_clients;
  ++context_.server.counters.slow_subscribers;
  context_.server.log(LogLevel::kWarning, "client closed: it does not read its messages",
                      {{"address", client_->record->address}});
  abort();
  return false;
}

void Connection::release_pushes() {
  holds_pushes_ = false;
  if (held_pushes_.empty() || is_closed_) return;
  if (!is_away_) output_.add(&client_->output);
  output_.add(&held_pushes_);
}

// Once for a turn, so that commands share no counter.
void Connection::count_lookups() {
  const Lookups lookups = std::exchange(client_->lookups, {});
  ServerCounters& counters = context_.server.counters;
  if (lookups.hits != 0) counters.keyspace_hits.fetch_add(lookups.hits, std::memory_order_relaxed);
  if (lookups.misses != 0) {
    counters.keyspace_misses.fetch_add(lookups.misses, std::memory_order_relaxed);
  }
  if (lookups.expired_fields != 0) counters.expired_fields += lookups.expired_fields;
}

void Connection::count_replies() {
  if (client_->next_request <= counted_requests_) return;
  const std::size_t count =
      client_->next_request - std::exchange(counted_requests_, client_->next_request);
  const uint64_t duration_ns = steady_ns() - requests_ns_;
  ServerCounters& counters = context_.server.counters;
  counters.request_latencies.add(duration_ns, count);
  counters.request_ns.fetch_add(count * duration_ns, std::memory_order_relaxed);
}

void Connection::advance() {
  if (is_closed_) return;
  if (!is_away_ && !is_lingering_) serve();
  if (!is_away_ && client_->is_handed_over) {
    socket_.release();
    return abort();
  }
  flush();
  if (has_lost_output_ && has_input_ended_ && !input_.has_unparsed() && only_reads()) abort();
  if (is_closed_) return;
  if (!is_away_ && has_work()) {
    if (is_paused()) {
      split_ != nullptr ? split_->drop_reads() : client_->drop_reads();
      watch_for_stall();
    } else if (!std::exchange(has_turn_posted_, true)) {
      context_.loop.post([self = shared_from_this()] {
        self->has_turn_posted_ = false;
        self->advance();
      });
    }
  } else if (!is_away_ && split_ == nullptr && output_.bytes() == 0) {
    if (has_input_ended_) return abort();
    if (client_->is_closing || is_stopping_) linger();
  }
  account();
  read_if_wanted();
}

bool Connection::has_work() const {
  if (split_ != nullptr) return split_->has_work();
  if (client_->is_closing || is_stopping_) return client_->must_finish_requests();
  return client_->has_request() || input_.has_unparsed() || !input_.error().empty();
}

bool Connection::is_paused() const {
  return output_.bytes() > kPausingOutputBytes;
}

// One turn.
void Connection::serve() {
  if (split_ != nullptr) return serve_split();
  Client& client = *client_;
  if (has_work() && !is_paused() && (client.has_request() || take_requests())) {
    if (client.destination == Place::kLoop) context_.executor.run(client, Place::kLoop);
    if (try_split()) return serve_split();
    is_away_ = client.destination != Place::kLoop;
  }
  describe_session();
  count_lookups();
  count_replies();
  if (!is_away_) return;
  holds_pushes_ = client.destination != Place::kParked;
  // A few replies can go with those of the writer's batch, which saves a system call.
  const bool sends_later = client.destination == Place::kLoopWriter &&
                           client.subscription_count == 0 && !client.record->is_monitor &&
                           client.output.size() < Executor::kOutputPerTurn;
  if (!sends_later) output_.add(&client.output);
  context_.dispatch(client_);
}

// Splitting pays only if the next request is about to wait for a Raft round.
bool Connection::try_split() {
  const Router* const router = context_.server.router;
  Client& client = *client_;
  const bool awaits_round =
      client.destination == Place::kLoopWriter || client.destination == Place::kWriter ||
      client.destination == Place::kFetching || client.destination == Place::kConfirming;
  if (router == nullptr || !awaits_round || client.next_request < planned_requests_ ||
      client.next_request + 1 == client.requests.size()) {
    return false;
  }
  const std::vector<uint32_t> shards =
      plan_pipeline(client, *context_.server.commands, router->shard_locator());
  planned_requests_ = client.next_request + shards.size();
  if (std::ranges::adjacent_find(shards, std::not_equal_to()) == shards.end()) return false;
  split_ = std::make_unique<SplitPipeline>(&client, shards);
  describe_session();
  return true;
}

void Connection::serve_split() {
  if (!is_paused()) split_->run(context_.executor, context_.dispatch);
  if (!split_->is_finished()) return;
  split_->finish();
  split_.reset();
  count_lookups();
  count_replies();
}

bool Connection::take_requests() {
  Client& client = *client_;
  RequestLimits limits;
  limits.request_bytes = std::min(kLargestRequestBytes, context_.memory.limit() / 2);
  limits.argument_bytes =
      std::min<std::size_t>(limits.request_bytes, context_.server.tunables.max_bulk_bytes);
  limits.arguments =
      std::min(limits.arguments, limits.request_bytes / (2 * sizeof(std::string_view)));
  limits.is_unauthenticated = !client.is_authenticated;
  if (client.route.session != nullptr) client.route.session->begin_requests();
  count_replies();
  client.has_deferred_write = false;
  planned_requests_ = counted_requests_ = 0;
  requests_ns_ = input_ns_;
  // What is left after this is dated by the last receipt, so that an endless pipeline does not age.
  input_ns_ = client.record->active_ns.load(std::memory_order_relaxed);
  input_.parse(*context_.server.commands, limits, &client);
  if (!client.has_request() && !input_.error().empty()) {
    ++context_.server.counters.protocol_errors;
    Reply(&client.output, client.protocol)
        .error(write_error({ErrorKind::kProtocol, input_.error()}));
    client.is_closing = true;
  }
  if (has_lost_output_ && only_reads() && !client.is_in_multi() && client.transaction == nullptr)
    client.requests.clear();
  return client.has_request();
}

// Of the requests that were taken last.
bool Connection::only_reads() const {
  return std::ranges::all_of(client_->requests, [](const Request& request) {
    return request.command != nullptr && request.command->has(kRead) &&
           !request.command->has(kWrite | kScript);
  });
}

// The client has closed or reset its connection. What it has sent before still runs, whether or not
// a reply has met the closed socket first.
void Connection::lose_output() {
  has_lost_output_ = true;
  output_.clear();
  note_hang_up();
  context_.server.clients.remove(client_->id);
}

void Connection::flush() {
  std::string* const replies = is_away_ ? nullptr : &client_->output;
  if (has_lost_output_) {
    if (replies != nullptr) replies->clear();
    return output_.clear();
  }
  if (awaits_writable_) {
    if (replies != nullptr) output_.add(replies);
    return;
  }
  const std::size_t before = output_.sent_bytes();
  if (!output_.send(socket_, replies)) return lose_output();
  if (const std::size_t sent = output_.sent_bytes() - before; sent > 0) {
    context_.server.counters.output_bytes.fetch_add(sent, std::memory_order_relaxed);
  }
  if (output_.bytes() == 0) return;
  awaits_writable_ = true;
  socket_.wait_until_writable(shared_from_this());
}

void Connection::watch_for_stall() {
  if (is_stalled_ || std::exchange(has_stall_timer_, true)) return;
  context_.loop.post_after(kStallTime, [self = shared_from_this(), sent = output_.sent_bytes()] {
    self->has_stall_timer_ = false;
    self->is_stalled_ = self->output_.sent_bytes() == sent;
    self->advance();
  });
}

void Connection::read_if_wanted() {
  if (is_closed_ || is_reading_ || has_input_ended_) return;
  // A client that waits is read so that its disconnection is noticed.
  const bool has_backlog = input_.has_unparsed() && input_.unparsed_bytes() > kReadAheadBytes;
  if (has_backlog && !is_stalled_ && !is_waiting_ && !is_lingering_) return;
  is_reading_ = true;
  socket_.wait_until_readable(shared_from_this());
}

// Requests that were received still run, but none may wait.
void Connection::note_hang_up() {
  client_->has_hung_up = true;
  if (is_waiting_) context_.server.controls.end_wait(client_->id, false);
  if (split_ != nullptr) split_->note_hang_up();
  if (is_busy()) context_.parking.poke();
}

// Closing a socket with unread input resets it, and the client might lose the last replies.
void Connection::linger() {
  if (std::exchange(is_lingering_, true)) return;
  context_.server.clients.remove(client_->id);  // no invalidation may be redirected to it
  context_.server.tracking->disable(*client_);
  socket_.end_output();
  context_.loop.post_after(kLingerTime, [self = shared_from_this()] { self->abort(); });
}

void Connection::describe_session() {
  const Client& client = *client_;
  ClientRecord& record = *client.record;
  constexpr auto kRelaxed = std::memory_order_relaxed;
  record.database.store(client.database, kRelaxed);
  record.protocol.store(static_cast<int>(client.protocol), kRelaxed);
  record.queued_commands.store(
      client.is_in_multi() ? static_cast<int64_t>(client.queued_count) : -1, kRelaxed);
  record.shard.store(client.transaction != nullptr ? client.transaction->shard : client.shard.get(),
                     kRelaxed);
  record.is_in_transaction.store(client.transaction != nullptr, kRelaxed);
  record.watches.store(client.watches.size(), kRelaxed);
  watching_.set(client.watches.empty() ? 0 : 1);
  subscribed_.set(client.subscription_count == 0 ? 0 : 1);
  session_bytes_ = client.queued_bytes + client.subscription_bytes +
                   client.arguments.capacity() * sizeof(std::string_view) +
                   client.requests.capacity() * sizeof(Request) +
                   (client.transaction == nullptr ? 0 : client.transaction->memory_bytes());
  argument_count_ = client.has_request() ? client.request().argument_count : 0;
}

void Connection::account() {
  ClientRecord& record = *client_->record;
  record.input_bytes.store(input_.unparsed_bytes(), std::memory_order_relaxed);
  record.output_bytes.store(output_.bytes(), std::memory_order_relaxed);
  const std::size_t waiting_bytes = is_waiting_ ? argument_count_ * kBytesPerAwaitedKey : 0;
  const std::size_t split_bytes = split_ != nullptr ? split_->memory_bytes() : 0;
  context_.memory.update(record, session_bytes_ + split_bytes + waiting_bytes +
                                     input_.memory_bytes() + output_.memory_bytes());
}

void Connection::tick(uint64_t now_ns) {
  if (is_busy() || is_closed_) return;
  Client& client = *client_;
  if (client.transaction != nullptr) static_cast<void>(client.transaction->check_age());
  const uint64_t active_ns = client.record->active_ns.load(std::memory_order_relaxed);
  const uint64_t idle_s = now_ns > active_ns ? (now_ns - active_ns) / kSecondNs : 0;
  const uint64_t timeout_s = context_.server.tunables.idle_timeout_s;
  const bool only_listens = client.subscription_count > 0 || client.record->is_monitor;
  if (timeout_s != 0 && idle_s > timeout_s && !only_listens) return abort();
  if (idle_s == 0 || split_ != nullptr || client.has_request() || client.record->memory_bytes == 0)
    return;
  input_.release();
  client.next_request = 0;
  std::vector<Request>().swap(client.requests);
  std::vector<std::string_view>().swap(client.arguments);
  client.output.shrink_to_fit();
  describe_session();
  account();
}

void Connection::stop() {
  is_stopping_ = true;
  client_->is_cancelled = true;
  note_hang_up();
  // A client that is between requests has no reply to lose.
  if (!is_away_ && split_ == nullptr && output_.bytes() == 0 && input_.unparsed_bytes() == 0)
    return abort();
  advance();
}

void Connection::close() {
  socket_.close();
  output_.clear();
  client_->is_cancelled = true;
  note_hang_up();
  context_.server.clients.remove(client_->id);
  context_.memory.update(*client_->record, 0);
}

void Connection::abort() {
  if (std::exchange(is_closed_, true)) return;
  close();
  finish_closed();
}

void Connection::finish_closed() {
  Client& client = *client_;
  while (split_ != nullptr && split_->must_finish_requests()) {
    split_->run(context_.executor, context_.dispatch);
    client.output.clear();
  }
  while (split_ == nullptr && !is_away_ && client.must_finish_requests()) {
    client.output.clear();
    if (client.destination == Place::kLoop) context_.executor.run(client, Place::kLoop);
    is_away_ = client.destination != Place::kLoop;
    if (is_away_) context_.dispatch(client_);
  }
  if (!is_busy()) end();
}

void Connection::discard() {
  if (std::exchange(is_closed_, true)) return;
  close();
  if (!is_busy()) end();
}

void Connection::end() {
  context_.pubsub.unsubscribe_all(*client_);
  client_->record->is_monitor = false;
  context_.server.tracking->disable(*client_);
  client_->discard();
  client_->roll_back();
  context_.forget(client_->id);
}

}  // namespace ashlar::redis
