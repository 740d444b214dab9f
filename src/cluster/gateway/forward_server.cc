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

std::vector<std::string_view> split_at_spaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    words.push_back(text.substr(0, text.find(' ')));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  return words;
}

}  // namespace

ForwardServer::ForwardServer(const ClusterView* view, const redis::LoopAccess* loop)
    : view_(*view),
      server_(view->context.server),
      loop_(*loop),
      record_(std::make_shared<redis::ClientRecord>()),
      mailbox_([this] { loop_.events.post([this] { read_mail(); }); }) {
  record_->address = "gateway:0";
}

void ForwardServer::begin(const CallHub::Caller& from, std::string_view payload) {
  const auto client = std::make_shared<ForwardedClient>();
  client->caller = from;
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
  client.id = ++last_forwarded_id;
  client.record = record_;
  client.home = &mailbox_;
  client.guard = server_.router;
  client.shard = replica->shard;
  client.is_authenticated = true;
  client.protocol = request.protocol;
  client.database = request.database;
  client.wait.memo = request.memo;
  client.route.is_forwarded = true;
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

void ForwardServer::pass_on(const Pointer& client) {
  const redis::Place place = client->destination;
  if (!client->has_request()) {
    answer(*client, {ForwardedReply::Kind::kDone, client->output, client->database});
  } else if (client->is_closing || place == redis::Place::kGateway) {
    const redis::Route::Findings& found = client->route.findings();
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

void ForwardServer::answer(const ForwardedClient& client, const ForwardedReply& reply) {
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
    if (client->caller.link == from.link && client->caller.number == from.number)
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
