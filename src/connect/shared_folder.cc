#include "connect/shared_folder.h"

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include "api/back_off.h"
#include "ashlar/path.h"
#include "base/limits.h"
#include "connect/folder_role.h"
#include "connect/folder_server.h"
#include "connect/guest.h"
#include "connect/guest_transaction.h"
#include "connect/held.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"

namespace ashlar::sharing {
namespace {

// The kernel announces neither a free lock nor a new listener, so an election polls.
constexpr std::chrono::milliseconds kFirstElectionPause{1};
constexpr std::chrono::milliseconds kLongestElectionPause{16};
// connect() waits at least so long for a process that has the lock and does not serve. That may be
// one that is dying, or a CLI that is opening or closing the folder.
constexpr std::chrono::milliseconds kExclusiveGrace{1000};
// How long an application waits for a holder that yields, before it becomes its guest.
constexpr std::chrono::milliseconds kHandoverTime{1500};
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
  return failure.with_message(std::string(failure.message()).append(remark));
}

Status locked_out(std::string message) {
  return {StatusCode::kBusy, StatusSubcode::kLockedOut, std::move(message)};
}

// Lets the election go on while the server is unreachable.
Result<std::shared_ptr<DatabaseBackend>> or_retry(
    const std::string& folder, Result<std::shared_ptr<DatabaseBackend>> outcome) {
  if (!remote::is_unreachable(outcome.status())) return outcome;
  return locked_out(folder +
                    ": its server does not answer: " + std::string(outcome.status().message()));
}

bool expects_answer(const Rendezvous& place) {
  return place.is_set_by_another(Rendezvous::Mark::kServing) ||
         place.is_set_by_another(Rendezvous::Mark::kWanted) ||
         place.is_set_by_another(Rendezvous::Mark::kServer);
}

Status refuse_replica(const std::string& folder) {
  return locked_out(
      folder +
      " belongs to a replica that is not running; start its server, or use open with read_only");
}

Status refuse_node(const std::string& folder) {
  const std::optional<client::Url> url = read_url_file(folder);
  return Status::invalid_argument(folder + " belongs to a cluster's node; connect to " +
                                  (url ? url->to_string() : "the cluster's URL"));
}

bool may_create(const Options& options) {
  return options.create_if_missing && !options.read_only;
}

}  // namespace

std::string resolved_path(const std::string& path) {
  std::error_code error;
  std::string absolute = real_env()->absolute_path(path);
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, error);
  if (error) return absolute;
  return resolved.has_filename() ? resolved : resolved.parent_path();
}

Result<std::unique_ptr<Database>> connect_to_folder(std::string_view target, ConnectOptions options,
                                                    bool yields) {
  ASHLAR_TRY(check_folder_path(target));
  std::string& archive = options.database.log_archive;
  ASHLAR_TRY(check_folder_path(archive));
  if (!archive.empty()) archive = resolved_path(archive);
  std::string path = real_env()->absolute_path(std::string(target));
  if (may_create(options.database)) ASHLAR_TRY(create_folder(path));
  ASHLAR_TRY_ASSIGN(const auto place, Rendezvous::open(resolved_path(path)));
  const auto make = [folder = place->folder(), identity = place->identity(), options, yields] {
    return std::make_shared<SharedFolder>(folder, identity, options, yields);
  };
  return DatabaseInternals::connect(make, std::move(path), options.database);
}

std::chrono::milliseconds SharedFolder::timeout() const {
  if (options_.timeout.count() == 0) return {};
  return std::max(options_.timeout, options_.database.lock_wait);
}

bool SharedFolder::has_timed_out(Clock::time_point since) const {
  return timeout().count() != 0 && Clock::now() - since >= timeout() && !is_opening_;
}

SharedFolder::Route SharedFolder::new_guest() {
  return std::make_shared<Guest>(std::make_shared<HolderLink>(place_, options_.timeout),
                                 options_.database, slots_, lease_);
}

Result<SharedFolder::Route> SharedFolder::take_over(bool creates) {
  if (!tenures_.empty() && !tenures_.back()->has_given_way())
    return locked_out(folder_ + " is locked by this process");
  Options options = options_.database;
  options.create_if_missing = creates;
  options.read_only = false;
  options.lock_wait = {};
  is_opening_ = true;
  DirectGate* const gate = gate_->is_empty() ? gate_.get() : nullptr;
  ASHLAR_TRY_ASSIGN(auto tenure, Tenure::start(*place_, options, yields_, gate));
  std::erase_if(tenures_, [this](const std::unique_ptr<Tenure>& earlier) {
    if (!earlier->has_ended()) return false;
    close_tenure(*earlier);
    return true;
  });
  has_socket_ = tenure->is_serving();
  tenures_.push_back(std::move(tenure));
  WaitLimit::renew();
  return new_guest();
}

// Fails with is_locked_out() if another attempt may succeed.
Result<SharedFolder::Route> SharedFolder::try_routes(Clock::time_point since, bool creates) {
  using enum Rendezvous::Mark;
  const FolderRole role = role_of_folder(folder_);
  if (role == FolderRole::kNode) return refuse_node(folder_);
  const auto patience =
      timeout().count() == 0 ? kHandoverTime : std::min(kHandoverTime, timeout() / 2);
  if (Clock::now() - since < patience && place_->is_set_by_another(yields_ ? kWanted : kYielding)) {
    place_->set(kWanted, !yields_);
    return locked_out(folder_ + " is being handed to an application");
  }
  Route guest = new_guest();
  const Status reached = guest->reach();
  if (reached.ok()) return guest;
  if (!remote::is_unreachable(reached)) return reached;
  if (place_->is_set_by_another(kServer))
    return or_retry(folder_, reach_server_socket(place_, options_.timeout));
  Result<Route> holder =
      role == FolderRole::kReplica ? refuse_replica(folder_) : take_over(creates);
  is_opening_ = false;
  if (!is_locked_out(holder.status())) return holder;

  Result<Route> server = reach_folder_server(place_, options_);
  if (!remote::is_unreachable(server.status())) return server;
  if (role == FolderRole::kReplica) return holder;
  const bool is_server = !server.status().message().empty();
  if (!is_server && !place_->is_set_by_another(kServing)) {
    return with_remark(holder.status(),
                       ", which does not share the folder; it must use connect instead of open, "
                       "and be able to create a socket there");
  }
  return with_remark(
      holder.status(),
      ", which does not answer: " + std::string((is_server ? server.status() : reached).message()));
}

bool SharedFolder::holder_lacks_archive() const {
  const std::string& archive = options_.database.log_archive;
  return !archive.empty() && place_->is_unset(Rendezvous::archive_mark(archive));
}

Result<SharedFolder::Route> SharedFolder::try_election(const Route& failed, Clock::time_point since,
                                                       bool is_first) {
  if (const Locked lock(mutex_); route_ != failed) return route_;
  if (is_electing_.exchange(true)) return locked_out(folder_ + ": its holder does not answer");
  const auto end = [](SharedFolder* own) { own->is_electing_ = own->is_opening_ = false; };
  const std::unique_ptr<SharedFolder, decltype(end)> turn(this);
  if (const Locked lock(mutex_); route_ != failed) return route_;
  if (place_ == nullptr) {
    ASHLAR_TRY_ASSIGN(place_, Rendezvous::open(folder_));
    place_->set(Rendezvous::Mark::kConnected, true);
  }
  if (place_->identity() != identity_ || !place_->is_in_place())
    return Status::io_error(folder_ + " was moved, removed or replaced; connect again");
  lease_.replace(nullptr);  // it may keep all memory of the former holder
  const bool lacked_archive = holder_lacks_archive();
  Result<Route> route = try_routes(since, is_first && may_create(options_.database));
  if (!is_locked_out(route.status()) || has_timed_out(since))
    place_->set(Rendezvous::Mark::kWanted, false);
  ASHLAR_TRY(route.status());
  // One look alone may fall between two holders.
  if (lacked_archive && holder_lacks_archive()) {
    return Status::invalid_argument("log_archive has no effect while process " +
                                    place_->holder_id() + " holds " + folder_ +
                                    "; give all processes the same one, or leave it out");
  }
  const Locked lock(mutex_);
  return route_ = *route;
}

Result<SharedFolder::Route> SharedFolder::route_other_than(const Route& failed,
                                                           Clock::time_point since, bool is_first) {
  auto grace = std::max(kExclusiveGrace, options_.database.lock_wait);
  for (auto pause = kFirstElectionPause;; pause = std::min(2 * pause, kLongestElectionPause)) {
    const bool is_last = grace.count() <= 0 || has_timed_out(since);
    Result<Route> route = try_election(failed, since, is_first);
    // A call's kNotFound would be taken for a missing key.
    if (!is_first && route.status().is(StatusCode::kNotFound))
      return Status::io_error(std::string(route.status().message()));
    if (!is_locked_out(route.status()) || is_last) return route;
    if (CallScope::is_interrupted()) return Status::aborted("the wait was interrupted");
    if (is_first && !expects_answer(*place_)) grace -= pause;
    std::this_thread::sleep_for(pause);
  }
}

template <typename Direct, typename Routed>
auto SharedFolder::on_route(const Direct& direct, const Routed& routed, bool prefers_socket)
    -> std::invoke_result_t<const Routed&, DatabaseBackend&> {
  using Outcome = std::invoke_result_t<const Routed&, DatabaseBackend&>;
  const auto enter = [&] {
    return prefers_socket && has_socket_ ? DirectGate::Use() : gate_->enter();
  };
  if (auto held = enter()) return direct(std::move(held));
  return timer_.run([&](Clock::time_point since) -> Outcome {
    for (Route failed;;) {
      ASHLAR_TRY_ASSIGN(Route route, route_other_than(failed, since, false));
      if (auto held = enter()) return direct(std::move(held));
      Outcome outcome = routed(*route);
      if (!remote::is_unreachable(status_of(outcome))) return outcome;
      // The time counts from the last sign of life, which may have come late in a long query.
      if (failed == nullptr)
        since = Clock::now() - (timeout() - std::min(timeout(), WaitLimit::left()));
      if (has_timed_out(since)) return outcome;
      failed = std::move(route);
    }
  });
}

Status SharedFolder::reach() {
  return timer_.run([this](Clock::time_point since) { return route_other_than({}, since, true); })
      .status();
}

Status SharedFolder::via(const WriteOptions* /*write*/, const Use& use) {
  return on_route([&](const DirectGate::Use& held) { return use(*held); }, use);
}

Status SharedFolder::via_read(const Use& use) {
  const auto direct = [&](const DirectGate::Use& held) { return use(*held); };
  if (const DirectGate::Use held = gate_->enter()) return direct(held);
  if (const Lease::Use leased = lease_.enter()) return use(*leased);
  return on_route(direct, [&](DatabaseBackend& route) {
    auto* const guest = dynamic_cast<Guest*>(&route);
    if (guest == nullptr || lease_.leaves_read_to_holder()) return use(route);
    const Result<Lease::Use> leased = guest->lease();
    if (leased.ok()) return use(**leased);
    // The holder can answer without the memory or the descriptors that a lease needs.
    const bool may_ask = !remote::is_unreachable(leased.status()) &&
                         !leased.status().is(StatusCode::kAborted) && WaitLimit::left().count() > 0;
    return may_ask ? use(route) : leased.status();
  });
}

// A guest's loop outlasts a handover, while a direct one would delay it.
Scan SharedFolder::via_scan(const Open& open) {
  const auto held_rows = [&](auto use) {
    Scan rows = open(*use);
    return hold_rows(std::move(use), std::move(rows));
  };
  const bool prefers_socket = options_.database.read_only;
  if (DirectGate::Use held = prefers_socket ? DirectGate::Use() : gate_->enter())
    return held_rows(std::move(held));
  if (Lease::Use leased = lease_.enter()) return held_rows(std::move(leased));
  const auto routed = [&](DatabaseBackend& route) -> Scan {
    auto* const guest = dynamic_cast<Guest*>(&route);
    if (guest == nullptr || lease_.leaves_read_to_holder()) {
      if (Scan rows = open(route); !rows.ok() || *rows != nullptr) return rows;
    }
    ASHLAR_TRY_ASSIGN(Lease::Use leased, guest->lease());
    return held_rows(std::move(leased));
  };
  return on_route(held_rows, routed, prefers_socket);
}

Result<PinnedValue> SharedFolder::get_pinned(Bytes key, const std::shared_ptr<void>* leases) {
  DirectGate::Use held = gate_->enter();
  if (!held) return Backend::get_pinned(key, leases);
  Result<PinnedValue> value = held->get_pinned(key, leases);
  if (!value.ok() || value->size() < kLargeValueBytes) return value;  // a copy
  if (held->engine().memory_budget().shared_memory() != nullptr)      // which a forked child lacks
    return held->Backend::get_pinned(key, leases);
  struct Pin {
    std::shared_ptr<void> lease;
    DirectGate::Use use;
    PinnedValue value;
  };
  const auto pin = std::make_shared<Pin>(leases[ShardedCounter::this_thread_shard()],
                                         std::move(held), *std::move(value));
  return PinnedValue(pin->value.view(), pin);
}

Result<std::shared_ptr<TransactionBackend>> SharedFolder::begin(const TransactionOptions& options,
                                                                const Attempt& attempt) {
  const auto begin_on = [&](DatabaseBackend& route) { return route.begin(options, attempt); };
  const auto direct = [&](DirectGate::Use held) -> Result<std::shared_ptr<TransactionBackend>> {
    ASHLAR_TRY_ASSIGN(auto begun, begin_on(*held));
    return {std::make_shared<HeldTransaction<DirectGate::Use>>(std::move(held), std::move(begun))};
  };
  if (DirectGate::Use held = gate_->enter()) return direct(std::move(held));
  if (Lease::Use leased =
          turn_after(attempt.conflicts).count() == 0 ? lease_.enter() : Lease::Use())
    return begin_on_lease(std::move(leased), slots_, options_.database.durability, options, attempt,
                          0);
  return on_route(direct, begin_on);
}

Result<Snapshot> SharedFolder::snapshot() {
  if (Lease::Use leased = lease_.enter()) return hold_snapshot(std::move(leased));
  return on_route([&](DirectGate::Use held) { return hold_snapshot(std::move(held), gate_); },
                  [](DatabaseBackend& route) { return route.snapshot(); });
}

Result<Answer> SharedFolder::find_receipt(const Call& call) {
  const auto ask = [&](DatabaseBackend& route) -> Result<Answer> {
    if (auto* const guest = dynamic_cast<Guest*>(&route)) return guest->run(call);
    return Status::unsupported("ashlar-server has taken over the folder");
  };
  return on_route([&](const DirectGate::Use& held) { return held->receipts().find(call.receipt); },
                  ask);
}

// A guest reads the files beside the holder, so that the copy is written with its own permissions.
auto SharedFolder::copy_files(const auto& copy) {
  if (const DirectGate::Use held = gate_->enter()) return copy(*held);
  // The flush spares this process the replay of the WAL. The copy is complete without it.
  (void)flush();
  const Options options{.memory_budget = options_.database.memory_budget, .read_only = true};
  for (int attempts = 1;; ++attempts) {
    const auto view = Database::open(folder_, options);
    auto copied = view.ok() ? copy(DatabaseInternals::backend(**view)) : view.status();
    if (!status_of(copied).is(StatusCode::kBusy) || attempts == kMaximumCopyAttempts) return copied;
  }
}

Status SharedFolder::checkpoint(Bytes destination) {
  return copy_files([&](DatabaseBackend& files) { return files.checkpoint(destination); });
}

Result<BackupInfo> SharedFolder::backup(Bytes folder) {
  return copy_files([&](DatabaseBackend& files) { return files.backup(folder); });
}

void SharedFolder::close_tenure(Tenure& tenure) {
  if (Status closed = tenure.close(); !closed.ok()) closed_ = std::move(closed);
}

Status SharedFolder::close() {
  lease_.replace(nullptr);
  for (const std::unique_ptr<Tenure>& tenure : tenures_) close_tenure(*tenure);
  return closed_;
}

}  // namespace ashlar::sharing
