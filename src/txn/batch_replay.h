// Doing what a batch says.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "ashlar/batch.h"
#include "ashlar/status.h"
#include "base/immediate.h"
#include "base/try.h"
#include "db/engine.h"

namespace ashlar {

// The latest expiry time whose ttl still fits std::chrono::milliseconds. It is below kHeadMark, so
// no batch can make a head.
inline uint64_t latest_expiry_ms(uint64_t now_ms) {
  return now_ms + uint64_t{INT64_MAX};
}

// Calls receiver->set_until(key, value, expires_at_ms), del(key) or del_range(from, to) for each
// write of the batch in order, up to the first error, which it returns. Keys and values of sets
// have been checked; an `expires_at_ms` of 0 means never. `default_ttl` is that of sets that have
// none.
template <typename Receiver>
Status replay_batch(const Batch& batch, std::chrono::milliseconds default_ttl, const Engine& engine,
                    Receiver* receiver) {
  const auto set = [&](const Batch::Write& write) -> Status {
    ASHLAR_TRY(check_key(write.key));
    ASHLAR_TRY(check_value(write.value));
    if (!write.expires_at_ms) {
      ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms,
                        engine.expiry_of(write.ttl.count() == 0 ? default_ttl : write.ttl));
      return receiver->set_until(write.key, write.value, expires_at_ms);
    }
    if (engine.clock_keeper().must_rewind()) {
      ASHLAR_TRY(immediate::check_wait());
      engine.clock_keeper().rewind_if_ahead();
    }
    const uint64_t now_ms = engine.now_ms();
    if (*write.expires_at_ms <= now_ms) return receiver->del(write.key);
    return receiver->set_until(write.key, write.value,
                               std::min(*write.expires_at_ms, latest_expiry_ms(now_ms)));
  };
  Status status;
  batch.for_each_write([&](const Batch::Write& write) {
    if (!status.ok()) return;
    switch (write.operation) {
      case Batch::Operation::kSet:
        status = set(write);
        break;
      case Batch::Operation::kDelete:
        status = receiver->del(write.key);
        break;
      case Batch::Operation::kDeleteRange:
        status = receiver->del_range(write.key, write.value);
        break;
    }
  });
  return status;
}

}  // namespace ashlar
