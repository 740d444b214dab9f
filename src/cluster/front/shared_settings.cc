#include "cluster/front/shared_settings.h"

#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "server/access/users.h"
#include "server/access/users_file.h"

namespace ashlar::cluster {

namespace {

constexpr char kSharedRecordKey[] = "shared";
constexpr std::chrono::milliseconds kSharedRecordPoll{100};

// Those that an application relies on, or that are only of use on all nodes.
bool is_shared_setting(std::string_view name) {
  constexpr std::string_view kNames[] = {"notify-keyspace-events",    "timeout",
                                         "proto-max-bulk-len",        "transaction-time-limit",
                                         "snapshot-time-limit",       "lua-time-limit",
                                         "busy-reply-threshold",      "lua-memory-limit",
                                         "slowlog-log-slower-than",   "slowlog-max-len",
                                         "latency-monitor-threshold", "tracking-table-max-keys",
                                         "repl-backlog-size",         "cluster-log-size",
                                         "cluster-rebuild-after"};
  return std::ranges::any_of(kNames, [name](std::string_view each) { return is_word(name, each); });
}

std::vector<SharedRecord::Setting> shared_settings_in(const redis::Call& call) {
  std::vector<SharedRecord::Setting> settings;
  if (redis::client_of(call).route.is_peer()) return settings;  // see adopt()
  for (std::size_t at = 2; at + 1 < call.args.size(); at += 2) {
    if (is_shared_setting(call.args[at]))
      settings.push_back({to_upper(call.args[at]), std::string(call.args[at + 1])});
  }
  return settings;
}

Status refuse_local_change(const redis::Call& call) {
  return redis::command_error(
      "ERR '" + std::string(call.command.name) +
      "' covers the whole cluster; send it outside MULTI, ASH.BEGIN and ASH.SHARD");
}

// Replies with 0 if another record of that or a higher version is stored. It may be repeated.
Status store_shared_record(redis::Call& call) {
  if (!route_of(call).running.is_meta) return redis::command_error("ERR that needs the meta group");
  redis::Object stored;
  ASHLAR_TRY(call.store.load({0, kSharedRecordKey}, &stored));
  ASHLAR_TRY_ASSIGN(const SharedRecord offered, SharedRecord::decode(call.args[2]));
  const bool is_newer =
      offered.version > SharedRecord::decode(stored.value).value_or(SharedRecord()).version;
  call.reply.integer(is_newer || stored.value == call.args[2] ? 1 : 0);
  return is_newer ? call.store.put_string({0, kSharedRecordKey}, call.args[2]) : Status();
}

}  // namespace

SharedSettings::SharedSettings(const ClusterView* view)
    : view_(*view),
      server_(view->context.server),
      path_(join_path(server_.settings.dir, kSharedSettingsFileName)),
      queue_(&server_.threads.foreground) {
  redis::CommandTable& table = *server_.commands;
  table.handlers_of(ClusterRole::kSetUser) = table.handlers_of(ClusterRole::kDeleteUsers) = {
      std::bind_front(&SharedSettings::change_users, this), {}, instead(refuse_local_change)};
  const auto set_here = [](const redis::Handler& own, redis::Call& call) {
    return call.replacement != nullptr || shared_settings_in(call).empty()
               ? own(call)
               : refuse_local_change(call);
  };
  table.handlers_of(ClusterRole::kSetConfiguration) = {
      std::bind_front(&SharedSettings::change_settings, this), {}, set_here};
  table.handlers_of(ClusterRole::kAdoptSettings).coordinator = [this](redis::Call& call) -> Status {
    ASHLAR_TRY_ASSIGN(const SharedRecord record, SharedRecord::decode(call.args[2]));
    call.reply.ok();
    return adopt(record);
  };
}

Status SharedSettings::load() {
  ASHLAR_TRY_ASSIGN(SharedRecord record, read_shared_record(view_.context.env, path_));
  const Locked lock(mutex_);
  current_ = std::move(record);
  stored_version_ = current_.version;
  return server_.users->set_shared(current_.users);
}

void SharedSettings::start() {
  queue_.submit_after({}, [this] { poll(); });
}

// The file comes last, so that a full disk keeps no deleted user alive.
Status SharedSettings::adopt(const SharedRecord& record) {
  const RequestPool::Pause pause;
  const Locked lock(mutex_);
  if (record.version > current_.version) {
    if (record.users != current_.users) ASHLAR_TRY(server_.users->set_shared(record.users));
    current_ = record;
  }
  for (const SharedRecord::Setting& each : current_.settings) {
    if (std::ranges::count(applied_, each) == 0)
      ASHLAR_TRY(
          view_.client.call_node(view_.self(), {"CONFIG", "SET", each.name, each.value}).status());
  }
  applied_ = current_.settings;
  if (stored_version_ != current_.version)
    ASHLAR_TRY(redis::write_users_file(path_, current_.encode()));
  stored_version_ = current_.version;
  return {};
}

// The holder of the mutex may need a place in the pool for its CONFIG SET.
SharedRecord SharedSettings::current() {
  const RequestPool::Pause pause;
  const Locked lock(mutex_);
  return current_;
}

Status SharedSettings::follow_meta() {
  const std::shared_ptr<Replica> meta = view_.find(kMetaGroup);
  const uint64_t index = meta == nullptr ? 0 : meta->state().applied_index;
  if (index == 0 || index == seen_index_) return {};
  Result<std::string> bytes = redis::try_again("the meta group is being replaced");
  if (const redis::Shard::Lease lease = meta->shard->try_lease())
    bytes = meta->shard->database().get(kSharedRecordKey);
  if (bytes.status().is(StatusCode::kNotFound)) bytes = SharedRecord().encode();
  ASHLAR_TRY(bytes.status());
  ASHLAR_TRY_ASSIGN(const SharedRecord stored, SharedRecord::decode(*bytes));
  ASHLAR_TRY(adopt(stored));
  const SharedRecord own = current();
  if (own.version > stored.version)
    ASHLAR_TRY(view_.client
                   .call(kMetaGroup, {"ASH.META", "SETTINGS", own.encode()},
                         {.patience = {}, .is_repeatable = true})
                   .status());
  seen_index_ = index;
  return {};
}

void SharedSettings::poll() {
  const Status status = follow_meta();
  const bool is_passing =
      status.ok() || redis::is_retryable(redis::kind_of(status)) || server_.gauges.is_stopping;
  if (!is_passing && std::exchange(logged_error_, status.message()) != status.message())
    server_.log(LogLevel::kWarning, "cannot apply the shared settings", {{"error", logged_error_}});
  queue_.submit_after(kSharedRecordPoll, [this] { poll(); });
}

Result<std::string> SharedSettings::change(const redis::Call& call,
                                           const std::function<Status(SharedRecord*)>& edit) {
  const CallOptions options = FanOut(&view_, &call).repeatable_options();
  SharedRecord record;
  for (bool is_stored = false; !is_stored;) {
    ASHLAR_TRY(call.allowance().spend(0));
    ASHLAR_TRY_ASSIGN(const redis::ReplyValue stored,
                      view_.client.call(kMetaGroup, {"GET", kSharedRecordKey}, options));
    ASHLAR_TRY_ASSIGN(record,
                      stored.text.empty() ? SharedRecord() : SharedRecord::decode(stored.text));
    if (SharedRecord own = current(); own.version > record.version) record = std::move(own);
    ASHLAR_TRY(edit(&record));
    ++record.version;
    const ShardClient::Reply reply =
        view_.client.call(kMetaGroup, {"ASH.META", "SETTINGS", record.encode()}, options);
    if (!reply.ok()) return redis::uncertain_error(redis::error_text(reply.status()));
    is_stored = reply->number != 0;
  }
  std::string missed =
      missed_nodes(view_, view_.client.call_nodes({"ASH.PART", "SETTINGS", record.encode()}));
  if (!missed.empty())
    server_.log(LogLevel::kWarning, "a change of the shared settings has not reached all nodes",
                {{"nodes", missed}});
  return missed;
}

Status SharedSettings::change_users(redis::Call& call) {
  const bool deletes = call.command.cluster.role == ClusterRole::kDeleteUsers;
  const redis::Arguments names = call.args.subspan(2, deletes ? std::dynamic_extent : 1);
  for (const std::string_view name : names) {
    if (!server_.users->is_local(name)) continue;
    return redis::command_error("ERR the user '" + redis::excerpt(name) +
                                "' is defined by this node's files; change those on each node");
  }
  std::size_t removed = 0;
  const auto edit_users = [&](redis::Users& users) -> Status {
    if (!deletes) return users.set(names[0], call.args.subspan(3));
    ASHLAR_TRY_ASSIGN(removed, users.remove(names));
    return {};
  };
  const auto edit = [&](SharedRecord* record) -> Status {
    ASHLAR_TRY_ASSIGN(record->users, server_.users->edit_shared(record->users, edit_users));
    if (record->encode().size() < redis::kMostUsersFileBytes / 4) return {};
    return Status::too_large("the shared users may take 1 MiB");
  };
  redis::ClientRecord& caller = *redis::client_of(call).record;
  caller.is_changing_users = true;
  Result<std::string> changed = change(call, edit);
  caller.is_changing_users = false;
  server_.controls.enforce_rules(call);
  ASHLAR_TRY_ASSIGN(const std::string missed, std::move(changed));
  if (!missed.empty())
    return redis::command_error("UNCERTAIN the change is stored, but has not reached " + missed +
                                ", where it applies after reconnecting");
  deletes ? call.reply.integer(static_cast<int64_t>(removed)) : call.reply.ok();
  return {};
}

// Applications send CONFIG SET when they start, so a node that is down is no error here.
Status SharedSettings::change_settings(redis::Call& call) {
  const std::vector<SharedRecord::Setting> wanted = shared_settings_in(call);
  if (wanted.empty()) return call.command.handler(call);
  const std::size_t begin = call.reply.position();
  const auto edit = [&](SharedRecord* record) {
    for (const SharedRecord::Setting& each : wanted) {
      std::erase_if(record->settings, [&](const auto& old) { return old.name == each.name; });
      record->settings.push_back({each.name, each.value, record->version + 1});
    }
    call.reply.truncate(begin);
    return call.command.handler(call);  // checks the values
  };
  return change(call, edit).status();
}

void add_shared_settings_commands(redis::CommandTable* table) {
  constexpr redis::CommandFlags kFlags =
      redis::kPeersOnly | redis::kAdmin | redis::kNoScript | redis::kSecret;
  const auto refuse = [](redis::Call& /*call*/) {
    return redis::command_error("ERR this node runs without --cluster-shared-settings");
  };
  table->add("cluster", {{"ash.meta|settings", 3, kFlags | redis::kWrite, "@ashlar", redis::kNoKeys,
                          store_shared_record, "Internal: stores the shared settings."},
                         {"ash.part|settings", 3, kFlags, "@ashlar", redis::kNoKeys, refuse,
                          "Internal: applies the shared settings.",
                          redis::cluster_role(ClusterRole::kAdoptSettings)}});
}

}  // namespace ashlar::cluster
