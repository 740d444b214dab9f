#include "cluster/gateway/forward_server.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "commands/script/script_cache.h"
#include "server/access/rules.h"
#include "server/run/writer.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMaximumCachedUsers = 256;

// Apart from the ids of connections.
std::atomic<uint64_t> last_forwarded_id{uint64_t{1} << 62};

// A shard that closes its database cancels the listed clients that still read it.
void list_as_client(redis::ServerState& server, const redis::ClientPointer& client) {
  const auto record = client->record = std::make_shared<redis::ClientRecord>();
  record->id = server.clients.new_id();
  record->address = record->local_address = "node:0";
  record->active_ns = record->connected_ns = redis::steady_ns();
  record->last_command = client->request().command;
  record->kill = [watched = std::weak_ptr(client)] {
    if (const redis::ClientPointer running = watched.lock()) running->is_cancelled = true;
  };
  server.clients.add(record);
}

std::vector<std::string_view> split_at_spaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    words.push_back(text.substr(0, text.find(' ')));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  return words;
}

}  // namespace

void ForwardedClient::note_nested(const redis::Call& call) const {
  redis::append_monitor_line(call.command, call.args, call.database,
                             call.is_in_script ? "lua" : forwarded.details.monitored_as,
                             &redis::client_of(call).monitor_lines);
}

ForwardServer::ForwardServer(const ClusterView* view, const redis::LoopAccess* loop)
    : view_(*view),
      server_(view->context.server),
      loop_(*loop),
      record_(std::make_shared<redis::ClientRecord>()),
      mailbox_([this] { loop_.events.post([this] { read_mail(); }); }) {
  record_->address = "gateway:0";
}

ForwardServer::Pointer ForwardServer::new_client(const CallHub::Caller& from, redis::Port port) {
  auto client = std::make_shared<ForwardedClient>();
  client->id = ++last_forwarded_id;
  client->caller = from;
  client->record = record_;
  client->home = &mailbox_;
  client->guard = server_.router;
  client->is_authenticated = true;
  client->route.port = port;
  client->route.session = server_.router->new_session();
  return client;
}

void ForwardServer::begin_command(const CallHub::Caller& from, std::string_view payload) {
  std::optional<CommandCall> decoded = decode_fields<CommandCall>(payload);
  if (!decoded || decoded->words.empty() || decoded->database < 0 ||
      decoded->database >= redis::kDatabaseCount)
    return from.send(CallHub::Frame::kReply, "-ERR a node's call is malformed\r\n");
  const Pointer client = new_client(from, redis::Port::kPeer);
  const CommandCall& call = client->command_call = std::move(*decoded);
  client->arguments.assign(call.words.begin(), call.words.end());
  client->requests.push_back(
      {server_.commands->resolve(client->arguments), 0, static_cast<uint32_t>(call.words.size())});
  client->shard = server_.shard;
  client->protocol = redis::Protocol::kResp3;
  client->database = call.database;
  ClientRoute& route = route_of(*client);
  if (call.has_group) route.group = call.group;
  route.slots = call.slots;
  route.snapshot = call.snapshot;
  if (!call.overlay.empty()) route.overlay = &call.overlay;
  route.lock_timeout_ns = call.lock_timeout_ms * 1'000'000;
  clients_.emplace(client->id, client);
  advance(client);
}

void ForwardServer::begin(const CallHub::Caller& from, std::string_view payload) {
  const Pointer client = new_client(from, redis::Port::kForwarded);
  client->payload = payload;
  if (!set_up(*client)) return answer(*client, {});
  if (!has_scripts(client->forwarded)) return answer(*client, {ForwardedReply::Kind::kNoScript});
  clients_.emplace(client->id, client);
  advance(client);
}

bool ForwardServer::set_up(ForwardedClient& client) {
  auto decoded = decode_fields<ForwardedRequest>(client.payload);
  if (!decoded || decoded->slots.empty() || decoded->database < 0 ||
      decoded->database >= redis::kDatabaseCount ||
      (!decoded->is_queue && decoded->commands.size() != 1)) {
    return false;
  }
  const ForwardedRequest& request = client.forwarded = std::move(*decoded);
  const std::shared_ptr<Replica> replica = view_.find(request.group);
  if (replica == nullptr || request.group == kMetaGroup || !set_user(client)) return false;
  if (request.is_queue) client.queue = std::make_shared<std::vector<redis::QueuedCommand>>();
  const redis::Command* command = nullptr;
  for (const std::vector<std::string_view>& words : request.commands) {
    command = words.empty() ? nullptr : server_.commands->resolve(words);
    if (command == nullptr || !command->accepts_count(words.size())) return false;
    if (!request.is_queue) break;
    client.queue->push_back({command, {words.begin(), words.end()}});
    client.queued_flags |= command->flags;
    ++client.queued_count;
  }
  if (request.is_queue && request.id.lane != 0) client.queued_flags |= redis::kWrite;
  client.arguments = request.is_queue ? std::vector<std::string_view>{"EXEC"} : request.commands[0];
  client.requests.push_back({request.is_queue ? server_.commands->find("exec") : command, 0,
                             static_cast<uint32_t>(client.arguments.size())});
  client.shard = replica->shard;
  client.protocol = request.protocol;
  client.database = request.database;
  client.wait.memo = request.memo;
  route_of(client).lock_timeout_ns = request.details.lock_timeout_ms * 1'000'000;
  if (!request.details.monitored_as.empty()) client.observer = &client;
  return true;
}

bool ForwardServer::set_user(ForwardedClient& client) {
  const std::string_view text = client.forwarded.user;
  if (text.empty()) return true;
  if (users_.size() >= kMaximumCachedUsers) users_.clear();
  auto found = users_.find(text);
  if (found == users_.end()) {
    const std::vector<std::string_view> words = split_at_spaces(text);
    redis::User user{.name = std::string(words[0])};
    if (redis::apply_rules(*server_.commands, redis::Arguments(words).subspan(1), &user))
      return false;
    found = users_.emplace(text, std::make_shared<const redis::User>(std::move(user))).first;
  }
  client.user = found->second;
  client.is_restricted = true;
  client.hides_keys = !redis::may_read_all_keys(*client.user);
  client.access = &view_.context.parts.executor.access_guard();
  return true;
}

bool ForwardServer::has_scripts(const ForwardedRequest& request) const {
  namespace scripts = redis::script_commands;
  for (const ForwardedScript& sent : request.scripts) {
    scripts::Script script{{}, sent.code, sent.has_shebang, sent.has_no_writes_flag};
    if (server_.scripts->contains(sent.digest) || sent.digest.size() != script.digest.size())
      continue;
    if (!request.has_all_scripts) return false;
    std::ranges::copy(sent.digest, script.digest.begin());
    server_.scripts->add(script, scripts::Origin::kEval);
  }
  return true;
}

void ForwardServer::advance(const Pointer& client) {
  if (!client->has_request() || client->is_closing || client->destination != redis::Place::kLoop)
    return pass_on(client);
  if (pacer_.try_take(client->caller, ReplyPacer::kOnLoop)) return run_on_loop(client);
  pacer_.run(client->caller, ReplyPacer::kOnLoop, [this, client] { run_on_loop(client); });
}

void ForwardServer::run_on_loop(const Pointer& client) {
  view_.context.parts.executor.run(*client, redis::Place::kLoop);
  pass_on(client);
}

// Its caller has set aside the memory for the reply, so it takes no weight.
void ForwardServer::pass_on_command(const Pointer& client) {
  if (client->has_request() && !client->is_closing) {
    if (client->destination == redis::Place::kLoop)
      return loop_.events.post([this, client] { advance(client); });
    if (client->destination == redis::Place::kScanner && client->record == record_)
      list_as_client(server_, client);
    client->record->shard = client->shard.get();
    return loop_.dispatch(client);
  }
  if (client->has_request()) client->output = "-TRYAGAIN the call was cancelled\r\n";
  if (client->output.size() > client->command_call.reply_bytes) client->output.clear();
  client->caller.send(CallHub::Frame::kReply, client->output);
  if (client->record != record_) server_.clients.remove(client->record->id);
  clients_.erase(client->id);
}

void ForwardServer::pass_on(const Pointer& client) {
  if (client->route.is_peer()) return pass_on_command(client);
  const redis::Place place = client->destination;
  if (!client->has_request()) {
    answer(*client, {ForwardedReply::Kind::kDone, client->output, client->database});
  } else if (client->is_closing || place == redis::Place::kGateway) {
    const ClientRoute::Findings& found = route_of(*client).found;
    answer(*client, {.slots = found.slots,
                     .uses_whole_shard = found.uses_whole_shard,
                     .spans_shards = found.spans_shards});
  } else if (place == redis::Place::kLoop) {
    loop_.events.post([this, client] { advance(client); });
  } else if (place == redis::Place::kReader || place == redis::Place::kScanner) {
    client->weight = place == redis::Place::kReader ? ReplyPacer::kSmall : ReplyPacer::kLarge;
    pacer_.run(client->caller, client->weight, [this, client] { loop_.dispatch(client); });
  } else {
    loop_.dispatch(client);
  }
}

void ForwardServer::answer(ForwardedClient& client, ForwardedReply reply) {
  ReplyDetails& details = reply.details.emplace(client.details);
  details.lookups = client.lookups;
  details.nested_errors = std::move(client.nested_errors);
  details.monitor_lines = client.monitor_lines;
  client.caller.send(CallHub::Frame::kReply, encode_fields(reply));
  clients_.erase(client.id);
}

void ForwardServer::read_mail() {
  mailbox_.take(&notices_);
  for (const redis::Notice& notice : std::exchange(notices_, {})) {
    const Pointer client = clients_.at(notice.client_id);
    client->is_in_line = notice.kind == redis::Notice::Kind::kWaiting;
    const ReplyPacer::Weight weight = std::exchange(client->weight, ReplyPacer::kOnLoop);
    const bool waits = client->is_in_line;
    if (!waits) advance(client);
    if (weight != ReplyPacer::kOnLoop) pacer_.release(weight);
    if (!waits) continue;
    client->caller.send(CallHub::Frame::kProgress,
                        encode_fields(ForwardedReply{.kind = ForwardedReply::Kind::kWaits,
                                                     .text = notice.memo,
                                                     .timeout_ms = notice.timeout_ms}));
    if (const std::optional<bool> with_error = client->ends_with_error)
      end_wait(*client, *with_error);
  }
}

void ForwardServer::end_wait(ForwardedClient& client, bool with_error) const {
  client.ends_with_error = with_error;
  const std::shared_ptr<Replica> replica = view_.find(client.forwarded.group);
  if (client.is_in_line && replica != nullptr)
    replica->shard->writer->unblock(client.id, with_error);
}

void ForwardServer::cancel(const CallHub::Caller& from, bool with_error) {
  for (const auto& [id, client] : clients_) {
    if (client->caller.link != from.link || client->caller.number != from.number) continue;
    if (client->route.is_peer()) client->has_hung_up = client->is_cancelled = true;
    end_wait(*client, with_error);
  }
}

void ForwardServer::hang_up(const CallHub::Link* link) {
  for (const auto& [id, client] : clients_) {
    if (client->caller.link.get() != link) continue;
    client->has_hung_up = client->is_cancelled = true;
    end_wait(*client, false);
  }
  view_.context.parts.parking.poke();
  resume();
}

}  // namespace ashlar::cluster
