#include "cluster/group/log_queue.h"

#include <utility>

namespace ashlar::cluster {
namespace {

constexpr int kLogRetryTicks = 3;
constexpr uint64_t kShortWriteBytes = uint64_t{256} << 10;

}  // namespace

LogQueue::LogQueue(const GroupContext& context, GroupDriver* driver, std::function<void()> written)
    : context_(context), driver_(*driver), on_written_(std::move(written)) {}

void LogQueue::start() {
  if (!can_start()) return;
  ++started_;
  std::swap(writing_, open_);
  writing_bytes_ = writing_.bytes();
  write();
}

void LogQueue::write() {
  const auto work = [this] {
    outcome_ = context_.log_store.write(&writing_);
    if (!outcome_.is(StatusCode::kNoSpace)) return;
    context_.space.release();
    outcome_ = context_.log_store.write(&writing_);
  };
  const bool is_short = failure_.ok() && health_.is_fast() && writing_bytes_ <= kShortWriteBytes;
  health_.begin_write(driver_.now_ns(), writing_bytes_);
  driver_.run({Job::Kind::kLogWrite, is_short, work, [this] { finish(); }});
}

void LogQueue::finish() {
  health_.end_write(driver_.now_ns());
  failure_ = outcome_;
  if (!failure_.ok()) {
    retry_ticks_ = kLogRetryTicks;
    return;
  }
  written_ = started_;
  writing_bytes_ = 0;
  on_written_();
}

void LogQueue::tick() {
  health_.tick(driver_.now_ns());
  if (retry_ticks_ == 0) return;
  if (--retry_ticks_ == 0) write();
}

std::string LogQueue::problem() const {
  if (failure_.ok() && !health_.hangs()) return {};
  return "the Raft log cannot be written: " +
         (failure_.ok() ? "the disk does not respond" : failure_.to_string());
}

}  // namespace ashlar::cluster
