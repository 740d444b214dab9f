#include "server/run/command_batch.h"

#include <algorithm>
#include <new>
#include <ranges>
#include <utility>

namespace ashlar::redis {
namespace {

// A batch takes no further request after this time, or with this many bytes of writes and replies.
constexpr uint64_t kBatchNs = 4'000'000;
constexpr std::size_t kBatchBytes = std::size_t{1} << 20;
// The rest of a commit's limit is left for the batch's last command.
constexpr std::size_t kBatchShareOfCommit = 8;
constexpr std::size_t kShortPipeline = 4;  // requests

class ProposingRelay final : public CommitRelay {
 public:
  ProposingRelay(Proposer* proposer, const Proposer::Done* done)
      : proposer_(*proposer), done_(*done) {}

  Status commit(CommitGate* gate, Commit* commit) override {
    return proposer_.propose(gate, commit, done_);
  }

 private:
  Proposer& proposer_;
  const Proposer::Done& done_;
};

Status propose_writes(TransactionState& transaction, Proposer* proposer,
                      const Proposer::Done& done) {
  try {
    ProposingRelay relay(proposer, &done);
    return transaction.commit_to(&relay);
  } catch (const std::bad_alloc&) {
    return Status::out_of_memory("the server ran out of memory");
  }
}

// [TRACK-2]
void tell_tracker(const Client& client, Notice::Kind kind) {
  if (client.tracker == nullptr) return;
  client.home->put({client.id, kind});
  client.home->ring();
}

}  // namespace

CommandBatch::CommandBatch(Executor* executor, Shard* shard, WriterState* state, Place place,
                           std::size_t most_requests)
    : executor_(*executor),
      state_(*state),
      venue_(*shard, place, true),
      most_requests_(most_requests),
      most_bytes_(std::min(place == Place::kWriter ? kBatchBytes : kMaximumLoopBatchBytes,
                           venue_.transaction.commit_limit() / kBatchShareOfCommit)),
      number_(++state->batch_count),
      earlier_moves_(shard->erasure_counts.moves()) {}

// After a collection has moved, no later command of the batch could stage (types/staging.h).
bool CommandBatch::is_full() const {
  return request_count_ >= most_requests_ || venue_.now_ns - venue_.begun_ns > kBatchNs ||
         has_much_data() || venue_.shard.erasure_counts.moves() != earlier_moves_;
}

bool CommandBatch::has_much_data() const {
  const std::size_t bytes = venue_.transaction.held_bytes() + venue_.effects.bytes + reply_bytes_;
  if (venue_.place == Place::kWriter || bytes <= kLoopBatchBytes) return bytes > most_bytes_;
  return bytes > most_bytes_ || venue_.shard.proposer != nullptr ||
         request_count_ > kShortPipeline * participants_.size();
}

void CommandBatch::join(const ClientPointer& client) {
  client->batch_number = number_;
  Participant& joined = participants_.emplace_back();
  joined.client = client;
  joined.state = *client;
  joined.reply_mode = client->reply_mode;
  joined.next_request = client->next_request;
  joined.output_bytes = client->output.size();
  joined.wait = client->wait;
  joined.wait_ticket = client->wait_ticket;
  joined.wait_deadline_ns = client->wait_deadline_ns;
  joined.was_waiting = client->is_waiting;
  joined.had_optimistic_run = client->optimistic_run != nullptr;
  if (client->is_waiting) tell_tracker(*client, Notice::Kind::kServing);
}

Executor::Step CommandBatch::step(Client& client) {
  const Command* const command = client.request().command;
  const bool uses_data =
      command != nullptr &&
      (client.is_in_multi() ? command->has(kRunsQueue)
                            : command->has(kRead | kWrite | kWriterThread | kPubSub | kOwnCommit));
  const std::size_t begin = client.output.size();
  const Executor::Step result = executor_.step(client, venue_);
  if (uses_data && client.output.size() > begin) {
    data_replies_.push_back({&client, client.next_request - 1, begin});
    reply_bytes_ += client.output.size() - begin;
  }
  if (client.committing != nullptr)
    transactions_.emplace_back(&client, std::move(client.committing));
  if (client.optimistic_run != nullptr)
    optimistic_runs_.push_back(std::move(client.optimistic_run));
  state_.note_writes(venue_.transaction, write_count_);
  if (client.tracker != nullptr) [[unlikely]]
    state_.keys.note_writer(client, write_count_, venue_.transaction.writes().size());
  write_count_ = venue_.transaction.writes().size();
  return result;
}

bool CommandBatch::run_partner() {
  const BatchPartner::Share share =
      venue_.shard.partner->begin_batch(venue_.transaction, state_.watches);
  venue_.needs_confirmation = share.needs_confirmation;
  state_.note_writes(venue_.transaction, 0);
  write_count_ = venue_.transaction.writes().size();
  // A failure may be the partner's, and must not be taken for that of a single command.
  if (write_count_ > 0) ++request_count_;
  venue_.now_ns = steady_ns();
  return !share.excludes_commands && !has_much_data();
}

void CommandBatch::run(const ClientPointer& client) {
  join(client);
  do {
    const Executor::Step result = step(*client);
    if (result == Executor::Step::kMoved) return;
    ++request_count_;
    if (result == Executor::Step::kWaits) return state_.waiters.add(client);
    serve_waiters();
  } while (client->has_request() && !client->is_closing &&
           client->output.size() <= Executor::kOutputPerTurn && !is_full());
}

void CommandBatch::serve_waiters() {
  // Serving a BLMOVE makes another key ready.
  while (!state_.ready_keys.empty() && serve(state_.ready_keys.front()))
    state_.ready_keys.pop_front();
}

bool CommandBatch::serve(const std::string& key) {
  const std::optional<Key> ready = key_of_stored(key);
  if (!ready) return true;
  Object object;
  uint64_t ticket = 0;
  while (const ClientPointer client = state_.waiters.next_for(key, ticket)) {
    ticket = client->wait_ticket;
    venue_.store.allowance() = Allowance();
    // If the key cannot be read, the waiter runs and gets that error.
    const bool is_known = venue_.store.describe(*ready, &object).ok();
    if (is_known && !object.exists() && !state_.waiters.required_keys().contains(key)) return true;
    const bool has_other_type = is_known && object.type != client->wait.type;
    if (client->has_hung_up || (has_other_type && !client->wait.ends_with_key)) continue;
    if (has_much_data()) return false;
    if (client->batch_number != number_) join(client);
    state_.waiters.remove(*client);
    client->wait.ready_key = *std::ranges::find(client->wait.keys, ready->name);
    const Executor::Step result = step(*client);
    if (result == Executor::Step::kWaits) state_.waiters.add(client);
    if (result == Executor::Step::kMoved) client->wait.ready_key.reset();
  }
  return true;
}

// A range deletion may wait for a compaction, and a new format is written to the manifest.
bool CommandBatch::is_slow_to_propose() const {
  const bool has_collections = venue_.shard.engine().has_collection_format();
  const auto may_wait = [&](const WriteSet::Write& write) {
    return write.kind == EntryKind::kDeleteRange || write.key == kFormatKey ||
           (!has_collections && needs_collection_format(write.key, write.expires_at_ms));
  };
  return venue_.transaction.held_bytes() > 2 * kLoopBatchBytes ||
         std::ranges::any_of(venue_.transaction.writes().journal(), may_wait);
}

void CommandBatch::begin_commit(const Proposer::Done& done) {
  state_.keys.begin_commit(venue_.transaction);
  Proposer* const proposer = venue_.shard.proposer;
  if (proposer == nullptr) return done(state_.commit(venue_.transaction));
  // Without a commit, nothing else shows that what it has read is current.
  if (write_count() == 0) return venue_.needs_confirmation ? proposer->confirm(done) : done({});
  Status proposed = propose_writes(venue_.transaction, proposer, done);
  venue_.transaction.release_writes();  // the proposal is a copy
  if (!proposed.ok()) done(std::move(proposed));
}

void CommandBatch::complete_commit(const Status& outcome) {
  const uint64_t sequence = venue_.shard.engine().last_visible();
  for (const Participant& participant : participants_) {
    participant.client->written_sequence = sequence;
  }
  state_.keys.end_commit(venue_.transaction, venue_.effects, outcome.ok() || is_uncertain(outcome));
  if (outcome.ok()) return;
  venue_.effects = {};
  is_uncertain(outcome) ? replace_data_replies(outcome) : roll_back();
}

void CommandBatch::roll_back() {
  for (auto& [client, transaction] : transactions_) client->transaction = std::move(transaction);
  for (Participant& participant : participants_) {
    Client& client = *participant.client;
    if (client.is_waiting) state_.waiters.remove(client);
    static_cast<BatchState&>(client) = std::move(participant.state);
    if (client.is_in_multi()) client.queue->resize(client.queued_count);
    client.suspension.is_over = nullptr;
    client.reply_mode = participant.reply_mode;
    client.next_request = participant.next_request;
    client.destination = Place::kWriter;
    // Only a batch of its own shows whether the failure was this request's.
    client.retries = {.may_hold_writer = participant.had_optimistic_run};
    client.nested_calls = client.log_lines = {};
    client.output.resize(participant.output_bytes);
    client.wait = std::move(participant.wait);
    client.wait_ticket = participant.wait_ticket;
    client.wait_deadline_ns = participant.wait_deadline_ns;
    if (participant.was_waiting) state_.waiters.add(participant.client);
    if (participant.was_waiting) tell_tracker(client, Notice::Kind::kWaiting);
  }
}

void CommandBatch::replace_data_replies(const Status& error) {
  std::string frame;
  Reply(&frame, Protocol::kResp2).error(error_text(error));
  // From the last, so that the positions of the earlier ones stay valid.
  for (const DataReply& reply : std::views::reverse(data_replies_)) {
    std::size_t& bytes = reply.client->requests[reply.request].reply_bytes;
    reply.client->output.replace(reply.begin, std::exchange(bytes, frame.size()), frame);
  }
}

std::vector<ClientPointer> CommandBatch::clients() const {
  std::vector<ClientPointer> clients;
  clients.reserve(participants_.size());
  for (const Participant& participant : participants_) clients.push_back(participant.client);
  return clients;
}

}  // namespace ashlar::redis
