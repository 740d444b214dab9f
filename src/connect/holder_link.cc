#include "connect/holder_link.h"

#include <utility>

#include "base/best_effort.h"

namespace ashlar::sharing {
namespace {

// Each one keeps a thread in the holder.
constexpr std::size_t kMaximumIdleChannels = 32;

Result<Reply> await_reply(Channel& channel, const Progress& progress) {
  while (true) {
    ASHLAR_TRY_ASSIGN(const std::string_view message, channel.receive());
    if (message.empty()) continue;  // a heartbeat
    Reply reply;
    ASHLAR_TRY(decode(message, &reply));
    if (reply.kind != Reply::Kind::kProgress) return reply;
    const bool goes_on = !progress || progress(reply.done, reply.total);
    channel.compose()->append(goes_on ? "y" : "");
    ASHLAR_TRY(channel.send());
  }
}

Status ping(Channel& channel, uint64_t session) {
  encode(Request{.session = session}, channel.compose());
  ASHLAR_TRY(channel.send());
  return await_reply(channel, {}).status();
}

bool may_commit(uint64_t object, const Call& call) {
  if (call.method == Method::kCommit) return true;
  return object == 0 && (is_write(call.method) || changes_indexes(call.method));
}

}  // namespace

Status HolderLink::naming_holder(const Status& failure) const {
  if (remote::is_unreachable(failure)) return failure;
  return {failure.code(), "process " + place_->holder_id() + ", which holds " + place_->folder() +
                              ": " + std::string(failure.message())};
}

Result<std::unique_ptr<Channel>> HolderLink::send(const Request& request) {
  std::unique_ptr<Channel> channel;
  if (const Locked lock(mutex_); !idle_.empty()) {
    channel = std::move(idle_.back());
    idle_.pop_back();
  }
  if (channel == nullptr) {
    ASHLAR_TRY_ASSIGN(channel, place_->dial(timeout_));
    // A holder that closes drops the connections that it has not accepted, without an answer.
    const bool needs_ping = may_commit(request.object, request.call);
    if (const Status served = needs_ping ? ping(*channel, session_) : Status(); !served.ok())
      return naming_holder(served);
  }
  encode(request, channel->compose());
  if (const Status sent = channel->send(); !sent.ok()) return naming_holder(sent);
  return channel;
}

void HolderLink::give_back(std::unique_ptr<Channel> channel) {
  channel->trim();
  const Locked lock(mutex_);
  if (idle_.size() < kMaximumIdleChannels) idle_.push_back(std::move(channel));
}

Result<Reply> HolderLink::exchange(uint64_t object, const Call& call, const Progress& progress) {
  ASHLAR_TRY_ASSIGN(auto channel, send({session_, object, progress != nullptr, call}));
  Result<Reply> reply = await_reply(*channel, progress);
  if (reply.ok()) {
    give_back(std::move(channel));
    if (reply->kind == Reply::Kind::kAnswer) return reply;
    return remote::unreachable("the connection to the folder's holder has ended");
  }
  Status failure = naming_holder(reply.status());
  if (!may_commit(object, call)) return failure;
  return Status(StatusCode::kUncertain,
                remote::is_unreachable(failure) ? StatusSubcode::kReplyLost : StatusSubcode::kNone,
                std::string(remote::uncertain(failure.message()).message()));
}

Result<Answer> HolderLink::run(uint64_t object, const Call& call) {
  return answer_in(exchange(object, call, progress_of(call)));
}

void HolderLink::release(uint64_t object) noexcept {
  if (object == 0) return;
  best_effort([&] {
    auto channel = send({session_, object, false, {.method = Method::kRelease}});
    if (channel.ok()) give_back(*std::move(channel));
  });
}

Progress progress_of(const Call& call) {
  if (call.progress != nullptr) return *call.progress;
  if (call.query == nullptr || !call.query->progress) return {};
  return
      [report = call.query->progress](uint64_t rows, uint64_t /*total*/) { return report(rows); };
}

Result<Answer> answer_in(Result<Reply> reply) {
  if (!reply.ok()) return std::move(reply).status();
  if (!reply->status.ok()) return std::move(reply->status);
  return std::move(reply->answer);
}

}  // namespace ashlar::sharing
