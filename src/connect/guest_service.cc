#include "connect/guest_service.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/best_effort.h"
#include "connect/mark_watch.h"

namespace ashlar::sharing {
namespace {

constexpr std::chrono::milliseconds kHeartbeatInterval{50};
// A guest is asked at a call's first progress report, and then at most this often.
constexpr std::chrono::milliseconds kProgressInterval{5};
constexpr std::chrono::milliseconds kDrainTime{400};

}  // namespace

class GuestService::Connection {
 public:
  explicit Connection(PrivateDescriptor socket) : channel(std::move(socket)) {}
  ~Connection() {
    if (thread.joinable()) thread.join();
  }

  void set_working(bool is_working) {
    const Locked lock(mutex_);
    is_working_ = is_working;
  }
  void send_heartbeat() {
    const Locked lock(mutex_);
    if (is_working_) channel.send_heartbeat();
  }
  Status send(const Reply& reply) {
    encode(reply, channel.compose());
    set_working(false);
    return channel.send();
  }
  // Returns whether the guest lets the call go on.
  bool report_progress(uint64_t done, uint64_t total) {
    if (std::chrono::steady_clock::now() < next_report) return true;
    const bool goes_on =
        send({.kind = Reply::Kind::kProgress, .done = done, .total = total}).ok() &&
        !channel.receive().value_or("").empty();
    set_working(true);
    next_report = std::chrono::steady_clock::now() + kProgressInterval;
    return goes_on;
  }

  Channel channel;
  std::shared_ptr<Session> session;
  std::chrono::steady_clock::time_point next_report;
  std::atomic<bool> has_ended{false};
  std::thread thread;

 private:
  Mutex mutex_;
  bool is_working_ ASHLAR_GUARDED_BY(mutex_) = false;
};

GuestService::GuestService(Database& database, ReceiptStore& receipts, PrivateDescriptor listener)
    : database_(database),
      receipts_(receipts),
      listener_(std::move(listener)),
      stop_event_([] { return ::eventfd(0, EFD_CLOEXEC); }) {}

Result<std::unique_ptr<GuestService>> GuestService::start(Database& database,
                                                          ReceiptStore& receipts,
                                                          const Rendezvous& place) {
  ASHLAR_TRY_ASSIGN(PrivateDescriptor listener, place.listen());
  std::unique_ptr<GuestService> service(new GuestService(database, receipts, std::move(listener)));
  if (service->stop_event_.is_open()) {
    service->acceptor_ = try_start_thread([self = service.get()] { self->accept_until_stopped(); });
  }
  if (service->acceptor_.joinable()) return service;
  return Status::busy("the process has no thread or file descriptor left");
}

GuestService::~GuestService() {
  if (!acceptor_.joinable()) return;
  end_connections();
  ::eventfd_write(stop_event_.get(), 1);
  acceptor_.join();
}

bool GuestService::is_drained() const {
  return running_calls_ == 0 && std::ranges::none_of(sessions_, [](const auto& entry) {
           const std::shared_ptr<Session> session = entry.second.lock();
           return session != nullptr && session->has_objects();
         });
}

void GuestService::end_connections() {
  UniqueLock lock(mutex_);
  const auto have_ended = [this]() ASHLAR_REQUIRES(mutex_) { return running_threads_ == 0; };
  phase_ = Phase::kDraining;
  changed_.wait_for(lock.native(), kDrainTime,
                    [this]() ASHLAR_REQUIRES(mutex_) { return is_drained(); });
  phase_ = Phase::kStopping;  // [SHARE-3]
  for (const Connection& connection : connections_) connection.channel.stop_receiving();
  changed_.wait(lock.native(), [this]() ASHLAR_REQUIRES(mutex_) { return running_calls_ == 0; });
  // A guest that does not read its reply must not keep the folder locked.
  changed_.wait_for(lock.native(), kDrainTime, have_ended);
  for (const Connection& connection : connections_) connection.channel.shut_down();
  changed_.wait(lock.native(), have_ended);
}

void GuestService::accept_until_stopped() {
  for (bool can_accept = true;;) {
    pollfd watched[] = {{stop_event_.get(), POLLIN, 0}, {listener_.get(), POLLIN, 0}};
    const bool has_timer = tend_connections() || !can_accept;
    ::poll(watched, can_accept ? 2 : 1,
           has_timer ? static_cast<int>(kHeartbeatInterval.count()) : -1);
    if (watched[0].revents != 0) return;
    can_accept = watched[1].revents == 0;
    if (!can_accept) best_effort([&] { can_accept = accept_one(); });
  }
}

// False if descriptors or threads have run out.
bool GuestService::accept_one() {
  PrivateDescriptor socket(
      [this] { return ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC); });
  if (!socket.is_open()) return errno == EAGAIN;
  const Locked lock(mutex_);
  if (phase_ == Phase::kStopping) return true;
  Connection& connection = connections_.emplace_back(std::move(socket));
  connection.thread = try_start_thread([this, &connection] { serve(connection); });
  if (!connection.thread.joinable()) {
    connections_.pop_back();
    return false;
  }
  ++running_threads_;
  return true;
}

// Returns whether any connection is left.
bool GuestService::tend_connections() {
  const Locked lock(mutex_);
  connections_.remove_if([](const Connection& connection) { return connection.has_ended.load(); });
  std::erase_if(sessions_, [](const auto& entry) { return entry.second.expired(); });
  for (Connection& connection : connections_) connection.send_heartbeat();
  return !connections_.empty();
}

void GuestService::serve(Connection& connection) {
  best_effort([&] {
    while (true) {
      const Result<std::string_view> message = connection.channel.receive();
      if (!message.ok() || !serve_request(connection, *message).ok()) return;
      connection.channel.trim();
    }
  });
  connection.session.reset();
  connection.channel.shut_down();
  const Locked lock(mutex_);
  --running_threads_;
  connection.has_ended = true;
  changed_.notify_all();
}

Status GuestService::serve_request(Connection& connection, std::string_view message) {
  Request request;
  if (Status decoded = decode(message, &request); !decoded.ok()) {
    return connection.send({.status = std::move(decoded)});
  }
  // The guest's answers to progress reports will overwrite the channel's buffer.
  const std::string copy(request.wants_progress ? message : std::string_view());
  if (request.wants_progress) ASHLAR_TRY(decode(copy, &request));
  const bool has_reply = request.call.method != Method::kRelease;
  connection.set_working(has_reply);
  Reply reply{.kind = Reply::Kind::kRefusal};
  if (admit(connection, request.session)) {
    const bool had_memory = best_effort([&] { reply = run(connection, request); });
    {
      const Locked lock(mutex_);
      --running_calls_;
      changed_.notify_all();
    }
    if (!had_memory)
      reply = {.status = Status::out_of_memory("the folder's holder has no memory left")};
  }
  return has_reply ? connection.send(reply) : Status();
}

bool GuestService::admit(Connection& connection, uint64_t session) {
  const Locked lock(mutex_);
  if (connection.session == nullptr) connection.session = sessions_[session].lock();
  if (connection.session == nullptr) {
    sessions_[session] = connection.session = std::make_shared<Session>(database_, receipts_);
  }
  const bool is_admitted = phase_ == Phase::kServing ||
                           (phase_ == Phase::kDraining && connection.session->has_objects());
  if (is_admitted) ++running_calls_;
  return is_admitted;
}

Reply GuestService::run(Connection& connection, const Request& request) {
  if (request.call.method == Method::kRelease) {
    connection.session->release(request.object);
    return {};
  }
  connection.next_report = {};
  bool was_stopped = false;
  const auto progress = [&](uint64_t done, uint64_t total) {
    const bool goes_on = !request.wants_progress || connection.report_progress(done, total);
    was_stopped = phase_ == Phase::kStopping;
    return goes_on && !was_stopped;
  };
  Reply reply = connection.session->serve(request, std::cref(progress));
  // The next holder can run a query that was stopped here.
  const bool has_written = is_write(request.call.method) && reply.status.ok();
  if (was_stopped && !has_written) return {.kind = Reply::Kind::kRefusal};
  return reply;
}

}  // namespace ashlar::sharing
