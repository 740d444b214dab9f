#include "cluster/span/sleep.h"

#include <set>
#include <utility>

#include "cluster/commit/branch_reads.h"

namespace ashlar::cluster {

std::shared_ptr<Sleep> Sleep::begin(SpanWork* work, bool ends_with_key) {
  auto sleep = std::make_shared<Sleep>();
  sleep->span_ = std::move(work->span);
  ByShard<std::vector<std::string>> keys;
  for (const std::string& key : std::set(work->awaited.begin(), work->awaited.end()))
    keys[sleep->span_->shard_of(static_cast<int>(slot_of_stored(key)))].push_back(key);
  sleep->span_->await(keys, ends_with_key, [watched = std::weak_ptr(sleep)] {
    if (const std::shared_ptr<Sleep> self = watched.lock()) self->end();
  });
  return sleep;
}

void Sleep::on_end(std::function<void()> wake) {
  const Locked lock(mutex_);
  has_ended_ ? wake() : wakes_.push_back(std::move(wake));
}

void Sleep::end() {
  const Locked lock(mutex_);
  has_ended_ = true;
  for (const auto& wake : std::exchange(wakes_, {})) wake();
}

}  // namespace ashlar::cluster
