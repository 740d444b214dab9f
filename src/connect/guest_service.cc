#include "connect/guest_service.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include "base/best_effort.h"
#include "base/release.h"
#include "connect/execute.h"
#include "connect/guest_transaction.h"
#include "env/posix/posix_env.h"
#include "env/posix/posix_lock.h"
#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

constexpr std::chrono::milliseconds kHeartbeatInterval{50};
// A guest is asked at a call's first progress report, and then at most this often.
constexpr std::chrono::milliseconds kProgressInterval{5};
constexpr std::chrono::milliseconds kDrainTime{400};
constexpr std::chrono::milliseconds kDrainPause{2};
constexpr std::chrono::milliseconds kIdleTime{2000};
// A file must be missing for so long, or its replacement would get in the way of `rm -r`.
constexpr std::chrono::milliseconds kMendingDelay{100};

// Each connection takes a thread and a descriptor of the application.
rlim_t connection_limit() {
  rlimit descriptors{};
  ::getrlimit(RLIMIT_NOFILE, &descriptors);
  return std::min<rlim_t>(descriptors.rlim_cur / 8, 128);
}

bool continues_transaction(const Call& call) {
  return call.method == Method::kCommit || call.method == Method::kNoteExpired ||
         call.method == Method::kEndTurn;
}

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
    std::vector<int> descriptors;
    descriptors.reserve(reply.descriptors.size());
    for (const PrivateDescriptor& each : reply.descriptors) descriptors.push_back(each.get());
    return channel.send(descriptors);
  }
  // Returns whether the guest lets the call go on.
  bool report_progress(uint64_t done, uint64_t total) {
    if (std::chrono::steady_clock::now() < next_report) return true;
    asked_at = std::chrono::steady_clock::now();
    const bool goes_on =
        send({.kind = Reply::Kind::kProgress, .done = done, .total = total}).ok() &&
        !channel.receive().value_or("").empty();
    asked_at = std::chrono::steady_clock::time_point::max();
    set_working(true);
    next_report = std::chrono::steady_clock::now() + kProgressInterval;
    return goes_on;
  }

  Channel channel;
  // The service's mutex guards these three.
  uint64_t session_id = 0;
  std::chrono::steady_clock::time_point idle_since = std::chrono::steady_clock::time_point::max();
  bool is_closing = false;
  std::chrono::steady_clock::time_point next_report;
  // Of the progress report that the guest has not answered yet.
  std::atomic<std::chrono::steady_clock::time_point> asked_at{
      std::chrono::steady_clock::time_point::max()};
  std::atomic<bool> has_ended{false};
  std::thread thread;

 private:
  Mutex mutex_;
  bool is_working_ ASHLAR_GUARDED_BY(mutex_) = false;
};

GuestService::GuestService(Database& database, ReceiptStore& receipts,
                           std::shared_ptr<Rendezvous> place)
    : database_(database, receipts), place_(std::move(place)) {}

Result<std::unique_ptr<GuestService>> GuestService::start(Database& database,
                                                          ReceiptStore& receipts,
                                                          std::shared_ptr<Rendezvous> place) {
  std::unique_ptr<GuestService> service(new GuestService(database, receipts, std::move(place)));
  ASHLAR_TRY(service->listen());
  service->release_acceptor();
  service->files_watch_.emplace([self = service.get()] {
    if (self->lacks_acceptor_ || !self->has_files()) self->wake_acceptor();
    return FolderWatch::Next::kUsual;
  });
  return service;
}

// Until now listen() had the acceptor's fields, and a guest may have come meanwhile.
void GuestService::release_acceptor() {
  UniqueLock lock(acceptor_mutex_);
  is_acceptor_running_ = false;
  if (!is_acceptor_wanted_) return;
  lock.unlock();
  wake_acceptor();
}

Status GuestService::listen() {
  ASHLAR_TRY_ASSIGN(PrivateDescriptor socket, place_->listen());
  listener_watch_.reset();
  listener_ = std::make_unique<PrivateDescriptor>(std::move(socket));
  ASHLAR_TRY_ASSIGN(listener_watch_,
                    ListenerWatch::start(listener_->get(), [this] { wake_acceptor(); }));
  return {};
}

GuestService::~GuestService() {
  end_connections();
  files_watch_.reset();
  {
    const Locked lock(acceptor_mutex_);
    is_acceptor_stopped_ = true;
  }
  acceptor_woken_.notify_one();
  if (acceptor_.joinable()) acceptor_.join();
  listener_watch_.reset();
  best_effort([this] {
    if (state_of_lock_in(place_->folder()) != LockState::kLost)
      place_->remove_socket();  // [SHARE-1]
  });
}

void GuestService::end_connections() {
  UniqueLock lock(mutex_);
  const auto have_ended = [this]() ASHLAR_REQUIRES(mutex_) { return running_threads_ == 0; };
  phase_ = Phase::kDraining;
  lock.unlock();
  leases_.end_tenure();
  lock.lock();
  for (const auto end = std::chrono::steady_clock::now() + kDrainTime;
       (running_calls_ > 0 || leases_.has_readers()) && std::chrono::steady_clock::now() < end;)
    changed_.wait_for(lock.native(), kDrainPause);
  phase_ = Phase::kStopping;  // [SHARE-3]
  for (const Connection& connection : connections_) connection.channel.stop_receiving();
  changed_.wait(lock.native(), [this]() ASHLAR_REQUIRES(mutex_) { return running_calls_ == 0; });
  // A guest that does not read its reply must not keep the folder locked.
  changed_.wait_for(lock.native(), kDrainTime, have_ended);
  for (const Connection& connection : connections_) connection.channel.shut_down();
  changed_.wait(lock.native(), have_ended);
}

void GuestService::wake_acceptor() {
  const Locked lock(acceptor_mutex_);
  is_acceptor_wanted_ = true;
  acceptor_woken_.notify_one();
  if (is_acceptor_running_ || is_acceptor_stopped_) return;
  if (acceptor_.joinable()) acceptor_.join();
  acceptor_ = try_start_thread([this] { accept_until_idle(); });
  is_acceptor_running_ = acceptor_.joinable();
  lacks_acceptor_ = !is_acceptor_running_;
}

void GuestService::accept_until_idle() {
  UniqueLock lock(acceptor_mutex_);
  while (!is_acceptor_stopped_) {
    is_acceptor_wanted_ = false;
    lock.unlock();
    bool is_idle = false;
    best_effort([&] {
      const bool has_accepted = accept_all();
      const bool has_leases = leases_.tend();
      is_idle = mend_files() && has_accepted && !has_leases;
    });
    is_idle = !tend_connections() && is_idle;
    lock.lock();
    if (is_acceptor_wanted_ || is_acceptor_stopped_) continue;
    if (is_idle) break;
    acceptor_woken_.wait_for(lock.native(), kHeartbeatInterval);
  }
  is_acceptor_running_ = false;
}

bool GuestService::has_files() const {
  return place_->has(kSocketName) && place_->has(kLockFileName);
}

// Returns whether there was nothing to mend.
bool GuestService::mend_files() {
  const auto now = std::chrono::steady_clock::now();
  const bool is_whole = listener_watch_ != nullptr && has_files();
  missing_since_ =
      is_whole ? std::chrono::steady_clock::time_point::max() : std::min(missing_since_, now);
  if (now - kMendingDelay < missing_since_ || !place_->has(kCurrentFileName)) return is_whole;
  restore_lock_in(place_->folder());
  const bool has_socket = listener_watch_ != nullptr && place_->has(kSocketName);
  if (!has_socket && state_of_lock_in(place_->folder()) == LockState::kIntact)  // [SHARE-1]
    static_cast<void>(listen().ok());
  return false;
}

// False if descriptors or threads have run out.
bool GuestService::accept_all() {
  while (true) {
    PrivateDescriptor socket(
        [this] { return ::accept4(listener_->get(), nullptr, nullptr, SOCK_CLOEXEC); });
    if (!socket.is_open()) return errno == EAGAIN;
    const Locked lock(mutex_);
    if (phase_ == Phase::kStopping) continue;
    Connection& connection = connections_.emplace_back(std::move(socket));
    connection.thread = try_start_thread([this, &connection] { serve(connection); });
    if (!connection.thread.joinable()) {
      connections_.pop_back();
      return false;
    }
    ++running_threads_;
  }
}

// Returns whether any connection is left.
bool GuestService::tend_connections() {
  const Locked lock(mutex_);
  connections_.remove_if([](const Connection& connection) { return connection.has_ended.load(); });
  const auto overdue = std::chrono::steady_clock::now() - kIdleTime;
  for (Connection& connection : connections_) {
    connection.send_heartbeat();
    // A guest that is stopped in a query must not keep the folder locked.
    if (phase_ != Phase::kServing && connection.asked_at.load() < overdue)
      connection.channel.shut_down();
  }
  best_effort([this]() ASHLAR_UNCHECKED_LOCKING { close_idle_connections(); });
  return !connections_.empty();
}

// A guest keeps one connection.
void GuestService::close_idle_connections() {
  const auto is_idle = [limit = std::chrono::steady_clock::now() - kIdleTime](
                           const Connection* each) { return each->idle_since < limit; };
  std::map<uint64_t, std::vector<Connection*>> by_session;
  for (Connection& each : connections_) {
    if (each.session_id != 0 && !each.is_closing) by_session[each.session_id].push_back(&each);
  }
  for (auto& [id, own] : by_session) {
    if (own.size() == 1 || std::ranges::none_of(own, is_idle)) continue;
    own.erase(std::ranges::max_element(own, {}, &Connection::idle_since));
    for (Connection* const each : own) {
      if (!is_idle(each)) continue;
      each->is_closing = true;
      each->channel.stop_receiving();
    }
  }
}

bool GuestService::has_room(const Call& call) {
  if (call.method != Method::kPing || call.number == 0) return true;
  const rlim_t limit = connection_limit() * (call.number == kNeedsChannel ? 2 : 1);
  const Locked lock(mutex_);
  return std::cmp_less_equal(running_threads_, limit);
}

void GuestService::serve(Connection& connection) {
  best_effort([&] {
    while (true) {
      const Result<std::string_view> message = connection.channel.receive();
      if (!message.ok() || !serve_request(connection, *message).ok()) return;
      connection.channel.trim();
    }
  });
  {
    const Locked lock(mutex_);
    connection.is_closing = true;
  }
  connection.channel.shut_down();
  const Locked lock(mutex_);
  --running_threads_;
  connection.has_ended = true;
  changed_.notify_all();
}

Status GuestService::serve_request(Connection& connection, std::string_view message) {
  Request request;
  const std::vector<PrivateDescriptor> descriptors = connection.channel.take_descriptors();
  Status accepted = decode(message, &request);
  if (accepted.ok() && request.call.method == Method::kPing)
    accepted = check_same_release("this guest", request.call.key);
  if (!accepted.ok())
    return connection.send({.status = std::move(accepted), .answer = std::string(release_name())});
  if (!descriptors.empty()) request.descriptor = descriptors.front().get();
  if (!has_room(request.call))
    return connection.send({.status = Status::busy("too many connections")});
  // The guest's answers to progress reports will overwrite the channel's buffer.
  const std::string copy(request.wants_progress ? message : std::string_view());
  if (request.wants_progress) ASHLAR_TRY(decode(copy, &request));
  connection.set_working(request.wants_reply);
  Reply reply{.kind = Reply::Kind::kRefusal};
  if (admit(connection, request)) {
    const bool had_memory = best_effort([&] { reply = run(connection, request); });
    {
      const Locked lock(mutex_);
      --running_calls_;
      connection.idle_since = std::chrono::steady_clock::now();
      changed_.notify_all();
    }
    if (!had_memory)
      reply = {.status = Status::out_of_memory("the folder's holder has no memory left")};
  }
  return request.wants_reply ? connection.send(reply) : Status();
}

bool GuestService::admit(Connection& connection, const Request& request) {
  const Locked lock(mutex_);
  connection.session_id = request.session;
  if (phase_ > (continues_transaction(request.call) ? Phase::kDraining : Phase::kServing))
    return false;
  ++running_calls_;
  connection.idle_since = std::chrono::steady_clock::time_point::max();
  return true;
}

Result<Answer> GuestService::answer(Call call, const Progress& progress) {
  call.progress = &progress;
  QueryOptions query;
  if (call.query != nullptr) {
    query = *std::exchange(call.query, &query);
    query.progress = [&](uint64_t rows) { return progress(rows, 0); };
  }
  if (call.method == Method::kCommit) {
    const std::shared_ptr<const LentView> lent = leases_.find(call.commit->lease);
    return answer_of(commit_for_guest(database_, *call.commit, lent.get(), call.receipt));
  }
  return is_write(call.method) ? database_.receipts().write(call) : execute(database_, call);
}

Reply GuestService::run(Connection& connection, const Request& request) {
  if (request.call.method == Method::kLease) {
    Result<Reply> granted = leases_.grant(request.session, request.descriptor);
    if (remote::is_unreachable(granted.status())) return {.kind = Reply::Kind::kRefusal};
    return granted.ok() ? *std::move(granted) : Reply{.status = granted.status()};
  }
  connection.next_report = {};
  bool was_stopped = false;
  const auto progress = [&](uint64_t done, uint64_t total) {
    const bool goes_on = !request.wants_progress || connection.report_progress(done, total);
    was_stopped = phase_ == Phase::kStopping;
    return goes_on && !was_stopped;
  };
  Result<Answer> done = answer(request.call, std::cref(progress));
  // The next holder can run a query that was stopped here.
  if (was_stopped && !(is_write(request.call.method) && done.ok()))
    return {.kind = Reply::Kind::kRefusal};
  if (done.ok()) return {.answer = *std::move(done)};
  return {.status = done.status(), .answer = std::string(done.status().subject())};
}

}  // namespace ashlar::sharing
