#include "cluster/gateway/call_service.h"

#include <optional>
#include <utility>

#include "base/no_wait.h"
#include "read/value_size_limit.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kCallThreads = 16;

// Nullopt if that needs the disk or much memory.
std::optional<Response> read_at_once(const Replica& replica, const Request& request) {
  constexpr std::size_t kFewKeys = 16;
  if (request.verb != Verb::kGet || request.keys.size() > kFewKeys) return std::nullopt;
  const NoWaitScope no_wait;
  const ValueSizeLimit limit(0);
  Response response = replica.participant.read(request);
  if (no_wait.was_refused() || limit.was_exceeded()) return std::nullopt;
  return response;
}

}  // namespace

void CallService::open(const ClusterView* view, Dialer* dialer) {
  view_ = view;
  const redis::ServerParts& parts = view->context.parts;
  backups_ = std::make_unique<ShardBackups>(view);
  pool_ = std::make_unique<WorkerPool>(
      &parts.server.threads.timers,
      WorkerPool::Options{
          .thread_name = "ashlar-calls", .concurrency = 2, .maximum_threads = kCallThreads});
  loops_.resize(parts.loops.size());
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    Loop& loop = loops_[i];
    const auto receive = [this, &loop](CallHub::Frame frame, const CallHub::Caller& from,
                                       std::string_view payload) {
      if (frame == CallHub::Frame::kTransaction) return serve(loop, from, payload);
      frame == CallHub::Frame::kForward ? loop.forwarded->begin(from, payload)
                                        : loop.forwarded->cancel(from, !payload.empty());
    };
    loop.hub = std::make_unique<CallHub>(&parts.loops[i].events, dialer, pool_.get(),
                                         CallHub::Hooks{[view] { return view->self(); }, receive,
                                                        [&loop](const CallHub::Link* link) {
                                                          loop.forwarded->hang_up(link);
                                                          loop.reads.resume();
                                                        },
                                                        [&loop] {
                                                          loop.reads.resume();
                                                          loop.forwarded->resume();
                                                        }});
    loop.forwarded = std::make_unique<ForwardServer>(view, &parts.loops[i]);
  }
}

void CallService::stop() {
  for (const Loop& loop : loops_) loop.hub->stop();
  backups_.reset();
  pool_.reset();
}

void CallService::adopt(net::Accepted connection) {
  hub(adopted_++ % loops_.size()).adopt(std::move(connection));
}

void CallService::call(NodeId node, const Request& request, Respond respond) {
  CallHub& carrier = hub(node % loops_.size());
  carrier.post([&carrier, node, payload = request.encode(), respond = std::move(respond)] {
    carrier.call(node, CallHub::Frame::kTransaction, payload, kTimeoutNs,
                 [respond](CallHub::Event event, std::string_view reply) {
                   if (event == CallHub::Event::kProgress) return;
                   if (event == CallHub::Event::kNotSent) return respond({Outcome::kLost});
                   respond(Response::decode(reply).value_or(Response{Outcome::kUnknown}));
                 });
  });
}

void CallService::serve(Loop& loop, const CallHub::Caller& from, std::string_view payload) {
  CallHub& carrier = *loop.hub;
  const auto answer = [from](const Response& response) {
    from.send(CallHub::Frame::kReply, response.encode());
  };
  std::optional<Request> request = Request::decode(payload);
  if (!request) return answer({Outcome::kLost});
  const std::shared_ptr<Replica> replica = view_->find(request->group);
  if (replica == nullptr || replica->group == kMetaGroup) return answer({Outcome::kLost});
  Respond respond = [&carrier, answer](Response response) {
    carrier.post([answer, response = std::move(response)] { answer(response); });
  };
  if (request->verb < Verb::kGet)
    return replica->participant.receive(std::move(*request), std::move(respond));
  if (request->verb >= Verb::kBeginBackup) return backups_->serve(replica, *request, respond);
  if (const std::optional<Response> response = read_at_once(*replica, *request))
    return answer(*response);
  const auto read = [&loop, replica, asked = std::move(*request), respond = std::move(respond)] {
    respond(replica->participant.read(asked));
    loop.hub->post([&loop] {
      if (!loop.hub->is_stopped()) loop.reads.release(ReplyPacer::kUnknown);
    });
  };
  loop.reads.run(from, ReplyPacer::kUnknown, [this, read] { pool_->submit(read); });
}

}  // namespace ashlar::cluster
