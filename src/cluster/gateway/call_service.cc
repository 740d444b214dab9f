#include "cluster/gateway/call_service.h"

#include <optional>
#include <utility>

#include "base/no_wait.h"
#include "cluster/commit/operations.h"
#include "read/value_size_limit.h"
#include "server/run/read_misses.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kCallThreads = 16;

bool reads_in_writer(const Request& request) {
  if (request.verb == Verb::kPrepare || request.verb == Verb::kDecide)
    return !request.operations.empty();
  return waits_for_locks(request.verb) && (!request.keys.empty() || !request.ranges.empty());
}

// Whether an event loop has the time for its reads.
bool is_small(const Request& request) {
  constexpr std::size_t kFewKeys = 128;
  constexpr std::size_t kFewOperationBytes = std::size_t{16} << 10;
  const bool has_overlay = is_read(request.verb) && !request.tokens.empty();
  if (has_overlay || request.keys.size() > kFewKeys ||
      request.operations.size() > kFewOperationBytes)
    return false;
  return request.ranges.empty() || (request.verb == Verb::kScan && request.limit <= kFewKeys &&
                                    is_collection_record(request.ranges[0].from));
}

}  // namespace

void CallService::open(const ClusterView* view, Dialer* dialer) {
  view_ = view;
  const redis::ServerParts& parts = view->context.parts;
  backups_ = std::make_unique<ShardBackups>(view);
  pool_ = std::make_unique<WorkerPool>(&parts.server.threads.timers,
                                       WorkerPool::Options{.thread_name = "ashlar-calls",
                                                           .concurrency = kCallThreads,
                                                           .maximum_threads = kCallThreads});
  dialing_ = std::make_unique<WorkerPool>(&parts.server.threads.timers,
                                          WorkerPool::Options{"ashlar-dialer", kCallThreads});
  loops_.resize(parts.loops.size());
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    Loop& loop = loops_[i];
    const auto receive = [this, &loop](CallHub::Frame frame, const CallHub::Caller& from,
                                       std::string_view payload) {
      if (frame == CallHub::Frame::kTransaction) return serve(loop, from, payload);
      if (frame == CallHub::Frame::kCommand) return loop.forwarded->begin_command(from, payload);
      frame == CallHub::Frame::kForward ? loop.forwarded->begin(from, payload)
                                        : loop.forwarded->cancel(from, !payload.empty());
    };
    loop.hub = std::make_unique<CallHub>(&parts.loops[i].events, dialer, dialing_.get(),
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
  dialing_.reset();
}

void CallService::adopt(net::Accepted connection) {
  hub(adopted_++ % loops_.size()).adopt(std::move(connection));
}

void CallService::call(NodeId node, const Request& request, Respond respond) {
  constexpr uint64_t kMinimumTimeoutNs = 1'000'000'000;
  const uint64_t timeout_ns = std::clamp(request.timeout_ns, kMinimumTimeoutNs, kTimeoutNs);
  CallHub& carrier = hub_for(node);
  carrier.post(
      [&carrier, node, timeout_ns, payload = request.encode(), respond = std::move(respond)] {
        carrier.call(node, CallHub::Frame::kTransaction, payload, {timeout_ns},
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
  request->is_caller_gone = from.is_gone();
  Respond respond = [&carrier, answer](Response response) {
    carrier.post([answer, response = std::move(response)] { answer(response); });
  };
  if (request->verb == Verb::kBeginBackup || request->verb == Verb::kFinishBackup)
    return backups_->serve(replica, *request, respond);
  if (!is_read(request->verb) && !reads_in_writer(*request))
    return replica->participant.receive(std::move(*request), std::move(respond));
  const auto reading = std::make_shared<ReadingCall>(
      ReadingCall{from, replica, std::move(*request), std::move(respond)});
  is_small(reading->request) ? read_on_loop(loop, reading) : read_on_worker(loop, reading);
}

std::optional<Response> CallService::read(ReadingCall& call) const {
  const bool is_probe = !is_read(call.request.verb);
  const ReadBuffer::Scope buffered(
      &view_->context.server.threads.fetches, call.reads.get(),
      is_probe ? ReadBuffer::Waits::kKept : ReadBuffer::Waits::kCounted);
  if (!is_probe) return call.replica->participant.read(call.request);
  call.validated = call.replica->participant.probe(call.request);
  return std::nullopt;
}

void CallService::read_on_loop(Loop& loop, const std::shared_ptr<ReadingCall>& call) {
  const uint64_t misses = ReadBuffer::thread_misses();
  std::optional<Response> response;
  bool is_large = false;
  {
    const NoWaitScope no_wait;
    const ValueSizeLimit limit(0);
    response = read(*call);
    is_large = limit.was_exceeded();
  }
  if (!is_large && ReadBuffer::thread_misses() == misses) {
    return response ? call->from.send(CallHub::Frame::kReply, response->encode())
                    : call->send_to_writer();
  }
  if (is_large || call->reads->miss_count() == 0 || ++call->fetches > redis::kMaximumFetches)
    return read_on_worker(loop, call);
  call->reads->fetch([this, &loop, call] {
    loop.hub->post([this, &loop, call] {
      if (!loop.hub->is_stopped()) read_on_loop(loop, call);
    });
  });
}

void CallService::read_on_worker(Loop& loop, const std::shared_ptr<ReadingCall>& call) {
  const auto task = [this, &loop, call] {
    std::optional<Response> response = read(*call);
    if (!response) return call->send_to_writer();
    call->respond(std::move(*response));
    loop.hub->post([&loop] {
      if (!loop.hub->is_stopped()) loop.reads.release(ReplyPacer::kUnknown);
    });
  };
  if (!is_read(call->request.verb)) return pool_->submit(task);
  loop.reads.run(call->from, ReplyPacer::kUnknown, [this, task] { pool_->submit(task); });
}

}  // namespace ashlar::cluster
