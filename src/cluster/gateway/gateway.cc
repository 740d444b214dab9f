#include "cluster/gateway/gateway.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/gateway/errand.h"
#include "types/format_record.h"

namespace ashlar::cluster {
namespace {

namespace scripts = redis::script_commands;

constexpr std::size_t kGatewayPlaces = 64;
constexpr std::size_t kCoordinatorPlaces = 16;
// A script may answer with that word itself.
constexpr int kUncertainRepliesRepeated = 5;

std::string describe_rules(const redis::User& user) {
  std::string text = user.name + " " + user.selectors.front().describe();
  for (const redis::Selector& selector : std::span(user.selectors).subspan(1))
    text.append(" (").append(selector.describe()).append(")");
  return text;
}

// False for PUBLISH, CLIENT LIST and the like, which only ask the nodes.
bool uses_shards(const RequestPlan& plan, const Unit& unit) {
  constexpr redis::CommandFlags kOnShards =
      redis::kRead | redis::kWrite | redis::kWholeShard | redis::kBegins | redis::kOwnCommit;
  return plan.way != RequestPlan::Way::kWithoutKeys || (unit.flags & kOnShards) != 0;
}

}  // namespace

void Gateway::Errand::attempt() {
  if (hub_.is_stopped()) return;
  if (is_waiting_ && id_.attempt == 0 && !is_still_permitted()) return fail(refusal_);
  const auto known = topology();
  const RequestPlan& plan = route_.plan;
  if (known->format_version < kTransactionFormat && uses_shards(plan, unit_)) {
    const NodeView* const self = known->node(gateway_.view_.self());
    if (self == nullptr || !self->is_listed) return retry();  // the version is not known yet
    return fail(
        redis::command_error("ERR " + redis::format_refusal("the gateway", kTransactionFormat)));
  }
  const ShardView* const shard = plan.may_forward ? unit_.only_shard(*known) : nullptr;
  // It waits for leaders here, without a thread. SCAN needs one shard at a time.
  const bool needs_leaders =
      plan.way == RequestPlan::Way::kTransaction || plan.way == RequestPlan::Way::kWatch ||
      (plan.way == RequestPlan::Way::kAtCut && (unit_.flags & redis::kNondeterministic) == 0);
  is_busy_ = false;
  if (shard != nullptr ? shard->leader == 0 : needs_leaders && !unit_.has_leaders(*known))
    return retry();
  const NodeId runner = shard != nullptr ? shard->leader : gateway_.view_.self();
  const bool may_publish =
      (unit_.flags & (redis::kPublishes | redis::kScript | redis::kOwnCommit)) != 0;
  if (may_publish && route_.publisher != 0 && route_.publisher != runner) return await_messages();
  if (shard != nullptr) return forward(*shard);
  const bool pops = plan.way == RequestPlan::Way::kTransaction &&
                    unit_.kind == Unit::Kind::kCommand && unit_.writes() &&
                    (unit_.flags & redis::kBlocking) != 0;
  if (pops && batch_units_ > 1 && id_.attempt == 0 && client_->tracker == nullptr &&
      client_->watches.empty())
    return join_line();
  enqueue();
}

// [GATE-2]
void Gateway::Errand::await_messages() {
  const Words words{"ASH.PART", "DELIVERED", std::to_string(std::exchange(route_.publisher, 0)),
                    std::to_string(redis::random_number())};
  gateway_.pool_->submit([self = shared_from_this(), words] {
    self->gateway_.view_.client.call_nodes(words);
    self->hub_.post([self] { self->attempt(); });
  });
}

// The gateway keeps the scripts of its clients, and gives a leader those that it lacks.
void Gateway::Errand::add_scripts(ForwardedRequest* request,
                                  std::vector<std::shared_ptr<const scripts::Script>>* kept) const {
  request->has_all_scripts = sends_scripts_;
  unit_.for_each_command(*client_, [&](const redis::Command& command, redis::Arguments arguments) {
    if (!command.has(redis::kScript)) return;
    if (&command == gateway_.eval_ || &command == gateway_.eval_ro_) {
      if (const auto script = scripts::parse_script(arguments[1]); script.ok())
        server_.scripts->add(*script, scripts::Origin::kEval);
    } else if (const auto script = server_.scripts->use(arguments[1])) {
      kept->push_back(script);
      request->scripts.push_back({scripts::digest_text(script->digest),
                                  sends_scripts_ ? script->code : std::string_view(),
                                  script->has_shebang, script->has_no_writes_flag});
    }
  });
}

void Gateway::Errand::forward(const ShardView& shard) {
  const redis::Client& client = *client_;
  const std::string user = client.is_restricted ? describe_rules(*client.user) : std::string();
  ForwardedRequest request;
  request.group = shard.group;
  request.protocol = client.protocol;
  request.database = client.database;
  request.user = user;
  request.id = id_;
  request.slots.assign(unit_.slots.ids.begin(), unit_.slots.ids.end());
  request.scans_shard = unit_.scans_shard;
  request.scans_cluster = unit_.slots.covers_shard;
  request.memo = client.wait.memo;
  request.is_queue = unit_.kind != Unit::Kind::kCommand;
  for (const redis::Watch& watch : client.watches) {
    if (unit_.kind == Unit::Kind::kExec)
      request.watches.push_back(static_cast<const RemoteWatch&>(*watch.key).lease->token);
  }
  unit_.for_each_command(client, [&](const redis::Command&, redis::Arguments arguments) {
    request.commands.emplace_back(arguments.begin(), arguments.end());
  });
  std::vector<std::shared_ptr<const scripts::Script>> kept;
  if ((unit_.flags & redis::kScript) != 0) add_scripts(&request, &kept);
  counters().forwarded.fetch_add(1, std::memory_order_relaxed);
  request.details.lock_timeout_ms = time_left_ns() / 1'000'000;
  if (server_.hooks->has_monitors()) request.details.monitored_as = client.record->address;
  // The leader ends a wait for locks by itself, and a running command may take any time.
  const auto still_leads = [this, group = shard.group, leader = shard.leader] {
    const auto known = topology();
    return known->of_group(group) != nullptr && known->of_group(group)->leader == leader;
  };
  call_ = hub_.call(shard.leader, CallHub::Frame::kForward, encode_fields(request),
                    {time_left_ns(), still_leads},
                    std::bind_front(&Errand::take_answer, shared_from_this(), shard.leader));
}

void Gateway::Errand::take_details(NodeId leader, const ReplyDetails& details) {
  client_->lookups.add(details.lookups);
  client_->nested_errors = details.nested_errors;
  client_->monitor_lines = details.monitor_lines;
  if (details.has_published) route_.publisher = leader;
}

void Gateway::Errand::take_answer(NodeId leader, CallHub::Event event, std::string_view payload) {
  using Kind = ForwardedReply::Kind;
  const std::optional<ForwardedReply> reply = decode_fields<ForwardedReply>(payload);
  if (event == CallHub::Event::kProgress) {
    if (!reply) return;
    client_->wait.memo = reply->text;
    // The leader's own timeout ends the first wait.
    note_wait(reply->timeout_ms, is_waiting_);
    if (ends_with_error_) end_wait(*ends_with_error_);
    return;
  }
  call_ = 0;
  if (is_waiting_ && std::exchange(has_waited_, false)) renew_deadline();
  const bool is_in_doubt =
      reply && reply->kind == Kind::kDone && reply->text.starts_with('-') &&
      redis::read_error(reply->text.substr(1)).kind == redis::ErrorKind::kUncertain;
  if (event == CallHub::Event::kNotSent) return retry();
  if (!reply || (is_in_doubt && ++uncertain_replies_ <= kUncertainRepliesRepeated)) {
    if (unit_.writes()) ++id_.attempt;
    return retry();
  }
  if (reply->kind == Kind::kNoScript) {
    sends_scripts_ = true;
    return attempt();
  }
  if (reply->kind != Kind::kDone) return learn(*reply);
  if (!refusal_.ok() && reply->text.starts_with("-UNBLOCKED")) return fail(refusal_);
  // [SRV-5] The leader has the rules as they were, and may have held the read for any time.
  if (unit_.kind == Unit::Kind::kCommand && !unit_.writes() && !is_still_permitted())
    return fail(refusal_);
  client_->database = reply->database;
  if (reply->details) take_details(leader, *reply->details);
  is_uncertain_ = is_in_doubt;
  finish(std::string(reply->text));
}

void Gateway::Errand::learn(const ForwardedReply& refusal) {
  for (const int slot : refusal.slots) {
    if (SlotRange::all().contains(slot)) unit_.slots.add(static_cast<LockId>(slot));
  }
  unit_.slots.covers_shard = unit_.slots.covers_shard || refusal.uses_whole_shard;
  unit_.spans_shards = refusal.spans_shards;
  is_busy_ = refusal.details && refusal.details->is_busy;
  const auto known = topology();
  unit_.only_shard(*known) == nullptr && known->is_complete() ? attempt() : retry();
}

void Gateway::Errand::retry() {
  if (hub_.is_stopped()) return;
  if (const uint64_t left_ns = time_left_ns(); left_ns > 0 && !client_->is_cancelled) {
    const std::chrono::nanoseconds pause(
        std::min(left_ns, retry_pause_ns(kRequestTimeoutNs - left_ns)));
    return after(std::chrono::ceil<std::chrono::milliseconds>(pause),
                 [self = shared_from_this()] { self->attempt(); });
  }
  fail(id_.attempt == 0 ? Patience::failure(is_busy_ ? Outcome::kBusy : Outcome::kLost)
                        : redis::uncertain_error("the shard has stayed without a leader"));
}

void Gateway::Errand::join_line() {
  const Locked lock(gateway_.lines_mutex_);
  const auto [line, is_new] = gateway_.lines_.try_emplace(unit_.slots.ids);
  line->second.emplace(arrival_ns_, shared_from_this());
  if (is_new)
    gateway_.pool_->submit(
        [&gateway = gateway_, slots = line->first] { serve_line(gateway, slots); });
}

void Gateway::Errand::serve_line(Gateway& gateway, const std::vector<LockId>& slots) {
  const std::vector<std::shared_ptr<Errand>> group = run_together(gateway, slots);
  const Locked lock(gateway.lines_mutex_);
  if (gateway.lines_.at(slots).empty() || group[0]->hub_.is_stopped()) {
    gateway.lines_.erase(slots);
  } else {
    group[0]->hub_.post([&gateway, slots, &hub = group[0]->hub_] {
      if (!hub.is_stopped())
        gateway.pool_->submit([&gateway, slots] { serve_line(gateway, slots); });
    });
  }
}

// Returns the errands that it has taken from the line.
std::vector<std::shared_ptr<Gateway::Errand>> Gateway::Errand::run_together(
    Gateway& gateway, const std::vector<LockId>& slots) {
  constexpr std::size_t kLargestGroup = AdmissionQueue::kMaximumBatchUnits;
  const uint64_t begun_ns = redis::steady_ns();
  std::vector<std::shared_ptr<Errand>> group;
  group.reserve(kLargestGroup);
  const auto take_members = [&](const LockSet* held) {
    std::vector<UnitRunner::Member> members;
    const Locked lock(gateway.lines_mutex_);
    for (auto& line = gateway.lines_.at(slots); !line.empty() && group.size() < kLargestGroup;) {
      const Errand& next = *line.begin()->second;
      if (held != nullptr && !held->includes(next.unit_.locks(*next.client_))) break;
      group.push_back(std::move(line.extract(line.begin()).mapped()));
      members.push_back({*next.client_, next.unit_});
    }
    return members;
  };
  conclude_all(group, gateway.runner_.run_group(take_members, nullptr), begun_ns, 1);
  return group;
}

UnitRunner::Ending Gateway::Errand::run_here(Deferral* deferral) {
  try {
    return gateway_.runner_.run(*client_, unit_, &id_, deferral);
  } catch (const std::bad_alloc&) {
    return {redis::uncertain_error("the server ran out of memory")};
  }
}

void Gateway::Errand::conclude_all(const Errands& errands,
                                   std::vector<std::optional<UnitRunner::Ending>> endings,
                                   uint64_t begun_ns, std::size_t batch_units) {
  endings.resize(errands.size());
  for (std::size_t at = 0; at < errands.size(); ++at) {
    if (std::optional<UnitRunner::Ending>& ending = endings[at]) {
      errands[at]->conclude(std::move(*ending), begun_ns);
    } else {
      errands[at]->batch_units_ = batch_units;
      errands[at]->hub_.post([errand = errands[at]] { errand->attempt(); });
    }
  }
}

void Gateway::Errand::conclude(UnitRunner::Ending result, uint64_t begun_ns) {
  const auto ending = std::make_shared<UnitRunner::Ending>(std::move(result));
  const bool waits = !ending->work.awaited.empty();
  const bool parks = ending->status.ok() && client_->suspension.is_over;
  if (!waits && !parks && unit_.kind != Unit::Kind::kRun)
    executor_.account(*client_, ending->status, redis::steady_ns() - begun_ns);
  hub_.post([self = shared_from_this(), ending, waits, parks] {
    if (self->hub_.is_stopped()) return;
    if (parks) return self->park();
    if (waits) return self->sleep(std::move(ending->sleep));
    ending->status.ok() ? self->finish(std::move(ending->work.reply)) : self->fail(ending->status);
  });
}

// The command runs again, as a new errand, when its suspension ends.
void Gateway::Errand::park() const {
  client_->destination = redis::Place::kParked;
  client_->home->put(redis::return_notice(*client_));
  client_->home->ring();
}

void Gateway::Errand::sleep(std::shared_ptr<Sleep> shared) {
  note_wait(client_->wait.timeout_ms, true);
  if (ends_with_error_) return finish_wait();
  sleeping_ = std::move(shared);
  if (sleeping_ == nullptr) {
    renew_deadline();
    return attempt();
  }
  const auto wake = [watched = weak_from_this(), sleep = ++sleeps_] {
    const std::shared_ptr<Errand> self = watched.lock();
    if (self == nullptr || self->sleeps_ != sleep || self->sleeping_ == nullptr) return;
    self->sleeping_.reset();
    self->renew_deadline();
    self->attempt();
  };
  sleeping_->on_end([&hub = hub_, wake] { hub.post(wake); });
}

void Gateway::Errand::note_wait(uint64_t timeout_ms, bool needs_timer) {
  const uint64_t now_ns = redis::steady_ns();
  has_waited_ = true;
  if (!std::exchange(is_waiting_, true)) {
    if (timeout_ms != 0)
      wait_ends_ns_ = now_ns + std::min<uint64_t>(timeout_ms, UINT64_MAX >> 22) * 1'000'000;
    gateway_.waiting_[loop_][client_->id] = shared_from_this();
    ++server_.gauges.blocked_clients;
    client_->record->is_blocked = true;
    client_->record->last_command = client_->request().command;
    client_->home->put({client_->id, redis::Notice::Kind::kWaiting});
    client_->home->ring();
  }
  if (!is_still_permitted()) ends_with_error_ = true;
  if (!needs_timer || wait_ends_ns_ == 0 || std::exchange(has_timer_, true)) return;
  const std::chrono::nanoseconds left(wait_ends_ns_ - std::min(wait_ends_ns_, now_ns));
  after(std::chrono::ceil<std::chrono::milliseconds>(left), [watched = weak_from_this()] {
    if (const auto self = watched.lock(); self != nullptr && self->is_waiting_)
      self->end_wait(false);
  });
}

void Gateway::Errand::end_wait(bool with_error) {
  ends_with_error_ = with_error;
  if (call_ != 0) hub_.cancel(call_, with_error ? "error" : "");
  if (std::exchange(sleeping_, nullptr) != nullptr) finish_wait();
}

bool Gateway::Errand::is_still_permitted() {
  if (refusal_.ok()) refusal_ = executor_.check_rules(*client_);
  return refusal_.ok();
}

void Gateway::Errand::finish_wait() {
  if (!refusal_.ok()) return fail(refusal_);
  if (ends_with_error_.value_or(false))
    return fail(redis::command_error("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
  std::string reply;
  redis::Reply(&reply, client_->protocol).null_array();
  finish(std::move(reply));
}

// A run that has failed for another reason is repeated one command at a time.
void Gateway::Errand::fail(Status error) {
  // A request that has spent its time in a queue says nothing about the cluster's health.
  if (redis::kind_of(error) == redis::ErrorKind::kClusterDown &&
      waited_ns_ > kRequestTimeoutNs / 2 && topology()->has_all_leaders())
    error = Patience::failure(Outcome::kBusy);
  // A stop ends every wait early. The client must learn that another gateway can serve it.
  if (client_->is_cancelled && redis::kind_of(error) == redis::ErrorKind::kTryAgain)
    error = redis::stop_notice();
  is_uncertain_ = redis::is_uncertain(error);
  client_->nested_errors.clear();
  std::string reply;
  redis::Reply(&reply, client_->protocol).error(client_->error_text(error));
  if (unit_.kind == Unit::Kind::kRun &&
      (is_uncertain_ || redis::is_retryable(redis::kind_of(error)))) {
    unit_.kind = Unit::Kind::kCommand;
    client_->nested_errors.assign(unit_.requests, client_->error_text(error));
    for (std::size_t more = unit_.requests, bytes = reply.size(); more > 1; --more)
      reply.append(reply, 0, bytes);
  }
  finish(std::move(reply));
}

void Gateway::Errand::finish(std::string reply) {
  redis::Client& client = *client_;
  const std::shared_ptr<Errand> self = shared_from_this();
  if (unit_.kind == Unit::Kind::kRun && is_uncertain_)
    return fail(redis::uncertain_error("the outcome of these commands is not known"));
  if (id_.lane != 0 && !is_uncertain_) gateway_.lanes_.give_back(id_);
  if (std::exchange(is_waiting_, false)) {
    gateway_.waiting_[loop_].erase(client.id);
    --server_.gauges.blocked_clients;
    client.record->is_blocked = false;
    client.is_closing = client.is_closing || client.has_hung_up;
  }
  if (unit_.kind == Unit::Kind::kExec) {
    const bool has_lost = reply == "*-1\r\n" || reply == "_\r\n";
    if (!client.watches.empty())
      route_of(client).lost_watches = has_lost ? route_of(client).lost_watches + 1 : 0;
    client.discard();
  }
  if (unit_.kind != Unit::Kind::kRun) {
    executor_.finish(client, unit_.requests, std::move(reply));
  } else if (reply.starts_with('*')) {
    executor_.finish(client, unit_.requests, reply.substr(reply.find('\n') + 1));
  } else {
    route_of(client).single_requests = unit_.requests;
    client.destination = redis::Place::kLoop;
  }
  client.home->put(redis::return_notice(client));
  client.home->ring();
}

Gateway::Gateway(const ClusterView* view, CallService* calls)
    : view_(*view),
      calls_(*calls),
      lanes_(redis::random_number()),
      runner_(view, &lanes_, [calls] { return calls->hub(0).is_stopped(); }),
      waiting_(view->context.parts.loops.size()),
      eval_(view->context.server.commands->find("eval")),
      eval_ro_(view->context.server.commands->find("eval_ro")),
      pool_(std::make_unique<RequestPool>(&view->context.server.threads.timers, "ashlar-gateway",
                                          kGatewayPlaces)),
      coordinators_(std::make_unique<RequestPool>(&view->context.server.threads.timers,
                                                  "ashlar-fan-out", kCoordinatorPlaces)) {}

void Gateway::serve(redis::ClientPointer client, std::size_t loop) {
  if (client->destination == redis::Place::kGateway)
    return std::make_shared<Errand>(this, std::move(client), loop)->attempt();
  coordinators_->submit([this, client = std::move(client)] {
    view_.context.parts.executor.run(*client, redis::Place::kCoordinator);
    client->home->put(redis::return_notice(*client));
    client->home->ring();
  });
}

void Gateway::end_wait(uint64_t client_id, bool with_error) {
  for (std::size_t loop = 0; loop < waiting_.size(); ++loop) {
    calls_.hub(loop).post([this, loop, client_id, with_error] {
      if (calls_.hub(loop).is_stopped()) return;
      if (const auto found = waiting_[loop].find(client_id); found != waiting_[loop].end())
        std::shared_ptr(found->second)->end_wait(with_error);
    });
  }
}

void Gateway::check_waiting_clients() {
  for (std::size_t loop = 0; loop < waiting_.size(); ++loop) {
    calls_.hub(loop).post([this, loop] {
      if (calls_.hub(loop).is_stopped()) return;
      for (const auto& [id, errand] : std::unordered_map(waiting_[loop])) errand->check_wait();
    });
  }
}

}  // namespace ashlar::cluster
