#include "connect/shared_folder.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "connect/folder_server.h"
#include "connect/guest.h"
#include "connect/holder.h"
#include "env/posix/posix_env.h"

namespace ashlar::sharing {
namespace {

// The kernel announces neither a free lock nor a new listener, so an election polls.
constexpr std::chrono::milliseconds kFirstElectionPause{1};
constexpr std::chrono::milliseconds kLongestElectionPause{16};
// connect() waits at least so long for a process that has the lock and does not serve. That may be
// one that is dying, or a CLI that is opening or closing the folder.
constexpr std::chrono::milliseconds kExclusiveGrace{1000};
// The holder may remove files while a guest copies them.
constexpr int kMaximumCopyAttempts = 50;

Status create_folder(const std::string& folder) {
  Env& env = *real_env();
  ASHLAR_TRY_ASSIGN(const bool exists, env.exists(folder));
  if (exists) return {};
  ASHLAR_TRY(env.create_folder(folder));
  return env.sync_folder(join_path(folder, ".."));
}

Status with_remark(const Status& failure, std::string_view remark) {
  return {failure.code(), failure.subcode(), std::string(failure.message()).append(remark)};
}

Status locked_out(std::string message) {
  return {StatusCode::kBusy, StatusSubcode::kLockedOut, std::move(message)};
}

// Lets the election go on while the server is unreachable.
Result<std::shared_ptr<Endpoint>> or_retry(const std::string& folder,
                                           Result<std::shared_ptr<Endpoint>> outcome) {
  if (!remote::is_unreachable(outcome.status())) return outcome;
  return locked_out(folder +
                    ": its server does not answer: " + std::string(outcome.status().message()));
}

bool expects_answer(const Rendezvous& place) {
  return place.is_set_by_another(Rendezvous::Mark::kServing) ||
         place.is_set_by_another(Rendezvous::Mark::kServer);
}

Status refuse_node(const std::string& folder) {
  const std::optional<client::Url> url = read_url_file(folder);
  return Status::invalid_argument(folder + " belongs to a cluster's node; connect to " +
                                  (url ? url->to_string() : "the cluster's URL"));
}

}  // namespace

bool SharedFolder::may_create() const {
  return options_.database.create_if_missing && !options_.database.read_only;
}

bool SharedFolder::has_timed_out(Clock::time_point since) const {
  return options_.timeout.count() != 0 &&
         Clock::now() - since >= std::max(options_.timeout, options_.database.lock_wait);
}

Result<SharedFolder::Route> SharedFolder::reach_holder(const std::shared_ptr<Rendezvous>& place) {
  Route guest = std::make_shared<Guest>(std::make_shared<HolderLink>(place, options_.timeout),
                                        slots_, options_.database.durability);
  ASHLAR_TRY(guest->reach());
  return guest;
}

Result<SharedFolder::Route> SharedFolder::take_over(const std::shared_ptr<Rendezvous>& place,
                                                    bool creates) {
  Options options = options_.database;
  options.create_if_missing = creates;
  options.read_only = false;
  options.lock_wait = {};
  if (role_of_folder(folder_) == FolderRole::kNone) {
    ASHLAR_TRY_ASSIGN(Route holder, Holder::start(place, options));
    return holder;
  }
  ASHLAR_TRY_ASSIGN(stand_in_, StandIn::start(folder_, options));
  return or_retry(folder_, reach_holder(place));
}

// Fails with is_locked_out() if another attempt may succeed.
Result<SharedFolder::Route> SharedFolder::try_routes(const std::shared_ptr<Rendezvous>& place,
                                                     bool creates) {
  const FolderRole role = role_of_folder(folder_);
  if (role == FolderRole::kNode) return refuse_node(folder_);
  Result<Route> guest = reach_holder(place);
  if (!remote::is_unreachable(guest.status())) return guest;
  if (place->is_set_by_another(Rendezvous::Mark::kServer))
    return or_retry(folder_, reach_server_socket(place, options_.timeout));
  if (role == FolderRole::kReplica) {
    return locked_out(
        folder_ +
        " belongs to a replica that is not running; start its server, or use open with read_only");
  }
  Result<Route> holder = take_over(place, creates);
  if (!is_locked_out(holder.status())) return holder;

  Result<Route> server = reach_folder_server(place, options_);
  if (!remote::is_unreachable(server.status())) return server;
  const bool is_server = !server.status().message().empty();
  if (!is_server && !place->is_set_by_another(Rendezvous::Mark::kServing)) {
    return with_remark(holder.status(),
                       ", which does not share the folder; it must use connect instead of open");
  }
  return with_remark(
      holder.status(),
      ", which does not answer: " + std::string((is_server ? server : guest).status().message()));
}

Status SharedFolder::elect(Clock::time_point since, bool is_first) {
  ASHLAR_TRY_ASSIGN(const auto place, Rendezvous::open(folder_));
  place->set(Rendezvous::Mark::kConnected, true);
  auto grace = std::max(kExclusiveGrace, options_.database.lock_wait);
  for (auto pause = kFirstElectionPause;; pause = std::min(2 * pause, kLongestElectionPause)) {
    Result<Route> route = try_routes(place, is_first && may_create());
    if (!is_locked_out(route.status()) || grace.count() <= 0 || has_timed_out(since)) {
      ASHLAR_TRY_ASSIGN(route_, std::move(route));
      break;
    }
    if (is_first && !expects_answer(*place)) grace -= pause;
    std::this_thread::sleep_for(pause);
  }
  if (route_->local() == nullptr) return {};
  holder_.store(route_.get(), std::memory_order_release);
  local_.store(route_->local(), std::memory_order_release);
  return {};
}

Result<SharedFolder::Route> SharedFolder::route_other_than(const Route& failed,
                                                           Clock::time_point since) {
  const Locked lock(mutex_);
  if (route_ != failed) return route_;
  if (!failure_.ok() && failed_at_ > since) return failure_;
  failure_ = elect(since, false);
  if (failure_.ok()) return route_;
  // A call's kNotFound would be taken for a missing key.
  if (failure_.is(StatusCode::kNotFound))
    failure_ = Status::io_error(std::string(failure_.message()));
  failed_at_ = Clock::now();
  return failure_;
}

template <typename Use>
auto SharedFolder::on_route(const Use& use) -> decltype(use(std::declval<Endpoint&>())) {
  if (Endpoint* const holder = holder_.load(std::memory_order_acquire)) return use(*holder);
  Clock::time_point since = Clock::now();
  for (Route failed;;) {
    ASHLAR_TRY_ASSIGN(Route route, route_other_than(failed, since));
    auto outcome = use(*route);
    if (!remote::is_unreachable(outcome.status())) return outcome;
    if (failed == nullptr) since = Clock::now();
    if (has_timed_out(since)) return outcome;
    failed = std::move(route);
  }
}

Status SharedFolder::reach() {
  if (may_create()) ASHLAR_TRY(create_folder(folder_));
  const Locked lock(mutex_);
  return elect(Clock::now(), true);
}

// Reads the files beside the holder, so that the copy is written with this process's permissions.
Result<Answer> SharedFolder::copy_files(const Call& call) {
  // The flush spares this process the replay of the WAL. The copy is complete without it.
  (void)perform({.method = Method::kFlush});
  const Options options{.memory_budget = options_.database.memory_budget, .read_only = true};
  for (int attempts = 1;; ++attempts) {
    const auto view = Database::open(folder_, options);
    Result<Answer> answer = view.ok() ? execute(**view, call) : view.status();
    if (!answer.status().is(StatusCode::kBusy) || attempts == kMaximumCopyAttempts) return answer;
  }
}

Result<Answer> SharedFolder::run(const Call& call) {
  const bool copies = call.method == Method::kCheckpoint || call.method == Method::kBackup;
  if (copies && local() == nullptr) return copy_files(call);
  return on_route([&](Endpoint& route) { return route.run(call); });
}

rpc::Scan SharedFolder::scan(const Call& call) {
  return on_route([&](Endpoint& route) { return route.scan(call); });
}

Result<Transaction> SharedFolder::begin(const TransactionOptions& options, int conflicts) {
  return on_route([&](Endpoint& route) { return route.begin(options, conflicts); });
}

Result<Snapshot> SharedFolder::snapshot() {
  return on_route([](Endpoint& route) { return route.snapshot(); });
}

Status SharedFolder::close() {
  Endpoint* const holder = holder_.load();
  if (holder != nullptr) return holder->close();
  const Locked lock(mutex_);
  return stand_in_ != nullptr ? stand_in_->close() : Status();
}

}  // namespace ashlar::sharing
