// A stretch of a pipeline whose requests run concurrently, one part for each shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "server/run/executor.h"

namespace ashlar::redis {

// Each part is a Client of its own, with a copy of the session and the requests of one shard. It is
// routed and travels between threads like any client, so requests for one key keep their order even
// if the shard moves or is split. The replies are merged into the connection's client's output, in
// the order of the requests.
//
// The head is the part whose reply is due next. To bound memory, the other parts pause while many
// replies are buffered, and only the head may produce a large reply. One part at a time uses a
// worker, as a connection does otherwise.
//
// Ownership: the connection's input buffer must not change while any part is away.
// Threads:   the connection's event loop.
class SplitPipeline {
 public:
  using Dispatch = std::function<void(const ClientPointer& part)>;

  // Takes over one of the client's next requests for each of `shards`; see plan_pipeline().
  SplitPipeline(Client* client, std::span<const uint32_t> shards);

  // Gives a turn to each part that is ready.
  void run(Executor& executor, const Dispatch& dispatch);
  // For a part that has come back through the mailbox.
  void receive(const Client& part);
  // Passes the client's `has_hung_up` and `is_cancelled` on to the parts.
  void note_hang_up();
  void drop_reads();

  // Whether run() would make progress.
  bool has_work() const;
  // The same for a part that has to go on although the connection has ended.
  bool must_finish_requests() const;
  bool has_parts_away() const { return away_count_ > 0; }
  // Whether all requests are answered, or the next one never will be because its part is closing.
  bool is_finished() const;
  // Gives the client what the parts have learned. Call it once is_finished().
  void finish();
  std::size_t memory_bytes() const { return request_bytes_ + buffered_bytes_; }

 private:
  struct Part {
    ClientPointer client;
    std::string replies{};
    std::size_t merged_bytes = 0;  // of `replies`
    std::size_t answered_count = 0;
    std::size_t merged_count = 0;
    bool is_away = false;
  };

  // Null once all replies are merged.
  const Part* head() const;
  bool is_ready(const Part& part) const;
  void collect_replies(Part* part);
  void merge_replies();

  Client& client_;
  std::vector<Part> parts_;
  std::vector<std::size_t> order_;  // the part of each request
  std::size_t merged_count_ = 0;
  std::size_t away_count_ = 0;
  const Part* on_worker_ = nullptr;
  std::size_t request_bytes_ = 0;
  std::size_t buffered_bytes_ = 0;
};

}  // namespace ashlar::redis
