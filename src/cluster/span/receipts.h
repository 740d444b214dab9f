// How a gateway repeats a write whose outcome it has not learned, without running it twice.
//
// A write has a *lane*, which no other write has at the time, and the lane's next number. Its
// commit stores a Receipt (cluster/commit/records.h) on the shard of its first slot, the *anchor*.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "cluster/commit/records.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {

struct WriteId {
  std::string receipt_key() const { return record_key(kReceiptPrefix, lane); }
  // Without a reply it only keeps the earlier attempts from running.
  std::string make_receipt(std::optional<std::string_view> reply, int database) const {
    const bool keeps = reply && reply->size() <= Receipt::kMaximumReplyBytes;
    return encode_fields(
        Receipt{number, attempt, reply.has_value(), database, keeps ? *reply : std::string_view()});
  }
  // The receipt of an earlier attempt that has run; nullopt if this attempt may run.
  Result<std::optional<Receipt>> find_receipt(std::string_view stored) const {
    const std::optional<Receipt> last = decode_fields<Receipt>(stored);
    if (!last || last->number < number ||
        (last->number == number && !last->has_run && last->attempt <= attempt)) {
      return std::optional<Receipt>();
    }
    if (last->number == number && !last->reply.empty()) return last;
    return redis::uncertain_error("the write was sent again, and its first reply was not kept");
  }

  Token lane = 0;
  uint64_t number = 0;
  uint64_t attempt = 0;  // how many earlier ones have an unknown outcome
};

// Lanes are reused, so a shard has only as many receipts as there were concurrent writes.
//
// Threads: any.
class Lanes {
 public:
  // `seed` is random, so that no other process has these lanes.
  explicit Lanes(uint64_t seed) : next_lane_(seed / 2 + 1) {}

  WriteId take() {
    const Locked lock(mutex_);
    if (free_.empty()) return {next_lane_++, 1};
    const WriteId last = free_.back();
    free_.pop_back();
    return {last.lane, last.number + 1};
  }
  // Not for a write whose outcome stayed unknown: it may yet store its receipt.
  void give_back(const WriteId& id) {
    const Locked lock(mutex_);
    free_.push_back(id);
  }

 private:
  Mutex mutex_;
  Token next_lane_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<WriteId> free_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
