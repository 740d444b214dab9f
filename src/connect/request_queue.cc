#include "connect/request_queue.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "remote/write_queue.h"

namespace ashlar::sharing {
namespace {

using std::chrono::milliseconds;

// A time to live begins with its write, not with the request that carries it.
std::string with_shorter_ttls(std::string_view encoded, milliseconds waited) {
  const auto shorten = [waited](milliseconds ttl) {
    return ttl.count() > 0 ? std::max(ttl - waited, milliseconds(1)) : ttl;
  };
  Request request;
  if (!decode(encoded, &request).ok()) return std::string(encoded);
  request.call.write.ttl = shorten(request.call.write.ttl);
  Batch batch;
  if (request.call.batch != nullptr) {
    std::exchange(request.call.batch, &batch)->for_each_write([&](Batch::Write write) {
      write.ttl = shorten(write.ttl);
      add_to_batch(write, &batch);
    });
  }
  std::string shorter;
  encode(request, &shorter);
  return shorter;
}

}  // namespace

Status RequestQueue::failure() const {
  const Locked lock(mutex_);
  return failure_;
}

bool RequestQueue::has_writes() const {
  const Locked lock(mutex_);
  return has_writes_;
}

void RequestQueue::push(const Call& call) {
  Queued queued{{}, call.write.ttl.count() > 0 || call.batch != nullptr, Clock::now()};
  encode({.object = object_, .call = call}, &queued.request);
  const Locked lock(mutex_);
  queued_.push_back(std::move(queued));
  if (call.method == Method::kBegin) {
    is_in_holder_ = false;
  } else {
    has_writes_ = true;
  }
}

void RequestQueue::push_used(uint64_t scan, uint64_t steps) {
  const Call used{.method = Method::kUsed, .number = static_cast<int64_t>(steps)};
  Queued queued{};
  encode({.object = object_, .call = used, .scan = scan}, &queued.request);
  queued_.push_back(std::move(queued));
}

std::string RequestQueue::take_queued(bool commits) {
  const Locked lock(mutex_);
  if (commits) {
    for (const auto& [scan, steps] : std::exchange(steps_, {})) push_used(scan, steps);
  }
  std::string requests;
  for (const auto& [request, has_ttl, at] : queued_) {
    const auto waited =
        has_ttl ? std::chrono::duration_cast<milliseconds>(Clock::now() - at) : milliseconds(0);
    append_prefixed(&requests, waited.count() > 0 ? with_shorter_ttls(request, waited) : request);
  }
  queued_.clear();
  return requests;
}

Result<Reply> RequestQueue::exchange(const Call& call, uint64_t scan) {
  const std::string requests = take_queued(call.method == Method::kCommit);
  bool must_arrive = false;
  {
    const Locked lock(mutex_);
    must_arrive = !std::exchange(is_in_holder_, true) || has_writes_;
    if (must_arrive)
      failure_ = Status::out_of_memory("queued writes were not sent");  // if it throws
  }
  Result<Reply> reply = link_->exchange(
      {.object = object_, .call = call, .queued = requests, .scan = scan}, progress_of(call));
  if (must_arrive && reply.ok() && reply->done == 0 && call.method != Method::kCommit)
    reply = remote::unreachable("the folder's holder has not run the queued calls");
  if (must_arrive && !reply.ok()) remote::note_queue_failure();
  const Locked lock(mutex_);
  has_writes_ = has_writes_ && !reply.ok();
  if (must_arrive || !is_scan(call.method)) failure_ = reply.status();
  if (call.method == Method::kCommit && reply.ok()) is_in_holder_ = false;
  return reply;
}

void RequestQueue::release() noexcept {
  UniqueLock lock(mutex_);
  steps_.clear();
  if (!std::exchange(is_in_holder_, false)) return;
  lock.unlock();
  link_->release(object_);
}

uint64_t RequestQueue::begin_scan() {
  const Locked lock(mutex_);
  return steps_.emplace(++last_scan_, 0).first->first;
}

void RequestQueue::note_step(uint64_t scan) {
  const Locked lock(mutex_);
  if (const auto found = steps_.find(scan); found != steps_.end()) ++found->second;
}

void RequestQueue::end_scan(uint64_t scan) {
  const Locked lock(mutex_);
  if (const auto ended = steps_.extract(scan); !ended.empty()) push_used(scan, ended.mapped());
}

}  // namespace ashlar::sharing
