// For programs that queue or interrupt their calls on a database from connect(), as an asynchronous
// interface or a shell does.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/arguments.h"
#include "ashlar/result.h"

#pragma GCC visibility push(default)
namespace ashlar {

class Database;

// Applies to the calls that its thread makes during its life. Scopes nest, and the innermost
// counts.
class CallScope {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `keep_waiting` may be null. It is asked several times a second while a holder or server is
  // silent. False ends the call with kAborted, or with kUncertain if it has sent a write.
  //
  // `queued_at` is when the application made the call. If another call has timed out since then,
  // ConnectOptions::timeout counts from that time.
  explicit CallScope(bool (*keep_waiting)(), Time queued_at = Time::max());
  ~CallScope();
  CallScope(const CallScope&) = delete;
  CallScope& operator=(const CallScope&) = delete;

  // Of the calling thread's scope. Without one they return false and Time::max().
  static bool is_interrupted();
  static Time queued_at();

 private:
  bool (*const keep_waiting_)();
  const Time queued_at_;
  const CallScope* const outer_;
};

// Runs unrelated gets in one round trip. Unlike get_many(), it may read each key at another moment,
// so a cluster's shards need not agree on one. It fails if any of the gets does.
Result<std::vector<std::optional<std::string>>> get_each(const Database& database,
                                                         const argument_internal::Keys& keys);

}  // namespace ashlar
#pragma GCC visibility pop
