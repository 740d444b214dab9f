// The commands of many clients, run one after another and committed together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "server/run/executor.h"
#include "server/run/writer_state.h"

namespace ashlar::redis {

// [SRV-2] Replies stay in the clients' buffers, and messages in the batch, until the commit has
//         ended. No client learns anything from writes that are not yet as durable as promised.
//
// Ownership: the caller holds the commit turn (index/index_catalogue.h) while it is open.
// Threads:   the writer.
class CommandBatch {
 public:
  // An event loop's batch of pipelines is full at this size, so that the writer's thread works
  // while the loop parses more. For short requests the hand-over costs more than it saves.
  static constexpr std::size_t kLoopBatchBytes = std::size_t{16} << 10;
  static constexpr std::size_t kMaximumLoopBatchBytes = std::size_t{64} << 10;

  CommandBatch(Executor* executor, Shard* shard, WriterState* state, Place place,
               std::size_t most_requests);

  bool is_full() const;
  // Lets the shard's BatchPartner go first. False if no command may follow.
  bool run_partner();
  // Runs the client's requests until one must move or waits, or the batch is full. After each, the
  // clients that wait for what it has written are served.
  void run(const ClientPointer& client);
  // Leaves keys in the state's `ready_keys` if the batch becomes full.
  void serve_waiters();

  // Whether begin_commit() may wait for the disk, or copy much, even on a shard with a Proposer.
  bool is_slow_to_propose() const;
  // Calls `done` once with the outcome, which is as for WriterState::commit(). On a shard with a
  // Proposer that may happen later, on another thread.
  void begin_commit(const Proposer::Done& done);
  // After an uncertain commit, the replies that depend on the data are replaced by the error. After
  // any other failure, every client is as it was before the batch.
  void complete_commit(const Status& outcome);

  // Of run(); served waiters do not count.
  std::size_t request_count() const { return request_count_; }
  std::size_t write_count() const { return write_count_; }
  // Those given to run() and those served, each once.
  std::vector<ClientPointer> clients() const;
  Effects& effects() { return venue_.effects; }

 private:
  // A client, and how it was before the batch.
  struct Participant {
    ClientPointer client;
    BatchState state;
    ReplyMode reply_mode = ReplyMode::kOn;
    std::size_t next_request = 0;
    std::size_t output_bytes = 0;
    Wait wait;
    uint64_t wait_ticket = 0;
    uint64_t wait_deadline_ns = 0;
    bool was_waiting = false;
    bool had_optimistic_run = false;
  };
  // A reply that depends on the data.
  struct DataReply {
    Client* client;
    std::size_t request;
    std::size_t begin;
  };

  void join(const ClientPointer& client);
  Executor::Step step(Client& client);
  // False if the batch became full first.
  bool serve(const std::string& key);
  bool has_much_data() const;
  void roll_back();
  void replace_data_replies(const Status& error);

  Executor& executor_;
  WriterState& state_;
  // Those that ASH.COMMIT has ended. The batch's writes refer to their bytes.
  std::vector<std::pair<Client*, std::unique_ptr<OpenTransaction>>> transactions_;
  std::vector<LentRun> optimistic_runs_;  // the same
  Venue venue_;
  const std::size_t most_requests_;
  const std::size_t most_bytes_;
  const uint64_t number_;
  const uint64_t earlier_moves_;
  std::size_t request_count_ = 0;
  std::size_t write_count_ = 0;
  std::size_t reply_bytes_ = 0;
  std::vector<Participant> participants_;
  std::vector<DataReply> data_replies_;
};

}  // namespace ashlar::redis
