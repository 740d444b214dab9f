#include "connect/holder_link.h"

#include <algorithm>
#include <utility>

#include "base/best_effort.h"
#include "base/release.h"
#include "base/wait_limit.h"

namespace ashlar::sharing {
namespace {

// Each one keeps a thread in the holder.
constexpr std::size_t kMaximumIdleChannels = 32;
// After a refusal, and before a guest whose calls do not end insists.
constexpr std::chrono::milliseconds kRedialPause{100};

Result<Reply> await_reply(Channel& channel, const Progress& progress) {
  while (true) {
    ASHLAR_TRY_ASSIGN(const std::string_view message, channel.receive());
    if (message.empty()) continue;  // a heartbeat
    Reply reply;
    ASHLAR_TRY(decode(message, &reply));
    reply.descriptors = channel.take_descriptors();
    if (reply.kind != Reply::Kind::kProgress) return reply;
    const bool goes_on = !progress || progress(reply.done, reply.total);
    channel.compose()->append(goes_on ? "y" : "");
    ASHLAR_TRY(channel.send());
  }
}

// The call's callback in one form; empty if it has none.
Progress progress_of(const Call& call) {
  if (call.progress != nullptr) return *call.progress;
  if (call.query == nullptr || !call.query->progress) return {};
  return
      [report = call.query->progress](uint64_t rows, uint64_t /*total*/) { return report(rows); };
}

}  // namespace

std::string HolderLink::holder_name() const {
  return "process " + place_->holder_id() + ", which holds " + place_->folder();
}

Status HolderLink::naming_holder(const Status& failure) const {
  if (remote::is_unreachable(failure)) return failure;
  return {failure.code(), holder_name() + ": " + std::string(failure.message())};
}

Status HolderLink::check_release(const Reply& welcome) const {
  const auto* const release = std::get_if<std::string>(&welcome.answer);
  if (release == nullptr && !welcome.status.is(StatusCode::kUnsupported)) return {};
  return check_same_release(holder_name() + ",", release != nullptr ? *release : "");
}

HolderLink::HolderLink(std::shared_ptr<Rendezvous> place, std::chrono::milliseconds timeout)
    : place_(std::move(place)), timeout_(timeout) {
  idle_.reserve(kMaximumIdleChannels);
  place_->set(Rendezvous::guest_mark(session_), true);
}

HolderLink::~HolderLink() {
  place_->set(Rendezvous::guest_mark(session_), false);
}

void HolderLink::EndUse::operator()(Channel* channel) const {
  const std::unique_ptr<Channel> closed(channel);
  const Locked lock(link->mutex_);
  --link->in_use_;
  link->changed_.notify_one();
}

HolderLink::InUse HolderLink::take_idle() {
  const Locked lock(mutex_);
  if (idle_.empty()) return {nullptr, {this}};
  ++in_use_;
  InUse channel(idle_.back().release(), {this});
  idle_.pop_back();
  return channel;
}

// Null if the call must wait for one of the others. The caller has set is_dialing_.
Result<HolderLink::InUse> HolderLink::add_channel(int64_t urgency) {
  const auto end = [](HolderLink* link) {
    const Locked lock(link->mutex_);
    link->is_dialing_ = false;
    link->changed_.notify_one();
  };
  const std::unique_ptr<HolderLink, decltype(end)> dialing(this);
  Result<std::unique_ptr<Channel>> channel = place_->dial(timeout_);
  // A holder that closes drops the connections that it has not accepted, without an answer.
  const auto greet = [&]() -> Result<Reply> {
    ASHLAR_TRY(channel.status());
    encode(Request{.session = session_, .call = greeting(urgency)}, (*channel)->compose());
    ASHLAR_TRY((*channel)->send());
    return await_reply(**channel, {});
  };
  const Result<Reply> reply = greet();
  if (channel.ok() && !reply.ok()) return naming_holder(reply.status());
  if (reply.ok()) ASHLAR_TRY(check_release(*reply));
  const Locked lock(mutex_);
  if (reply.ok() && !reply->status.is(StatusCode::kBusy)) {
    ++in_use_;
    has_connected_ = true;
    return InUse(channel->release(), {this});
  }
  // The socket's file may be missing, or this process may have no descriptor left.
  if (in_use_ == 0 && idle_.empty()) ASHLAR_TRY(channel.status());
  refused_at_ = std::chrono::steady_clock::now();
  return InUse(nullptr, {this});
}

Result<HolderLink::InUse> HolderLink::take() {
  if (InUse channel = take_idle()) return channel;
  for (auto since = std::chrono::steady_clock::now();;) {
    UniqueLock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (returned_at_ > since) WaitLimit::renew();
    since = std::max(since, returned_at_);
    const bool dials =
        idle_.empty() && !is_dialing_ && (in_use_ == 0 || now - refused_at_ >= kRedialPause);
    const bool is_first = in_use_ == 0;
    // The session has ended with its last channel, and the next holder needs an election.
    if (dials && is_first && has_connected_) {
      changed_.notify_all();
      return remote::unreachable("the connection to the folder's holder has ended");
    }
    if (dials) {
      is_dialing_ = true;
    } else if (idle_.empty()) {
      changed_.wait_for(lock.native(), kRedialPause);
    }
    lock.unlock();
    const int64_t urgency = now - since >= kRedialPause ? kNeedsChannel : kWantsChannel;
    Result<InUse> channel = dials ? add_channel(is_first ? 0 : urgency) : take_idle();
    if (!channel.ok() || *channel != nullptr) return channel;
    if (CallScope::is_interrupted()) return Status::aborted("the wait was interrupted");
    const bool is_late =
        std::chrono::steady_clock::now() - since >= timeout_ || WaitLimit::left().count() <= 0;
    if (timeout_.count() > 0 && is_late) {
      return naming_holder(Status::busy("this call was not sent: no answer for " +
                                        std::to_string(timeout_.count()) + " ms"));
    }
  }
}

// The holder closes idle channels, so a failure to send does not mean that it has ended.
Result<HolderLink::InUse> HolderLink::send(const Request& request) {
  for (std::size_t tried = 0;; ++tried) {
    ASHLAR_TRY_ASSIGN(InUse channel, take());
    encode(request, channel->compose());
    const Status sent = channel->send({&request.descriptor, request.descriptor >= 0 ? 1U : 0U});
    if (sent.ok()) return channel;
    if (!remote::is_unreachable(sent) || tried > kMaximumIdleChannels) return naming_holder(sent);
  }
}

void HolderLink::give_back(InUse channel) {
  channel->trim();
  const Locked lock(mutex_);
  if (idle_.size() == kMaximumIdleChannels) idle_.erase(idle_.begin());
  idle_.emplace_back(channel.release());
  --in_use_;
  returned_at_ = std::chrono::steady_clock::now();
  changed_.notify_one();
}

Result<Reply> HolderLink::exchange(Request request) {
  const Progress progress = progress_of(request.call);
  request.session = session_;
  request.wants_progress = progress != nullptr;
  ASHLAR_TRY_ASSIGN(auto channel, send(request));
  Result<Reply> reply = await_reply(*channel, progress);
  if (reply.ok()) {
    give_back(std::move(channel));
    if (reply->kind == Reply::Kind::kAnswer) return reply;
    return remote::unreachable("the connection to the folder's holder has ended");
  }
  Status failure = naming_holder(reply.status());
  if (!is_write(request.call.method) && !changes_indexes(request.call.method)) return failure;
  return Status(StatusCode::kUncertain,
                remote::is_unreachable(failure) ? StatusSubcode::kReplyLost : StatusSubcode::kNone,
                std::string(remote::uncertain(failure.message()).message()));
}

bool HolderLink::post(const Call& call) noexcept {
  bool is_sent = false;
  best_effort([&] {
    while (InUse channel = take_idle()) {
      encode(Request{.session = session_, .wants_reply = false, .call = call}, channel->compose());
      is_sent = channel->send().ok();
      if (is_sent) return give_back(std::move(channel));
    }
  });
  return is_sent;
}

Call greeting(int64_t urgency) {
  return {.method = Method::kPing, .key = release_name(), .number = urgency};
}

Result<Answer> answer_in(Result<Reply> reply) {
  if (!reply.ok()) return std::move(reply).status();
  if (reply->status.ok()) return std::move(reply->answer);
  auto* const subject = std::get_if<std::string>(&reply->answer);
  return Status(reply->status.code(), {}, std::string(reply->status.message()),
                subject != nullptr ? std::move(*subject) : std::string());
}

}  // namespace ashlar::sharing
