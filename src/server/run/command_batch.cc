#include "server/run/command_batch.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace ashlar::redis {
namespace {

// A batch takes no further request after this time, or with this many bytes of writes and replies.
constexpr uint64_t kBatchNs = 4'000'000;
constexpr std::size_t kBatchBytes = std::size_t{1} << 20;
// The rest of a commit's limit is left for the batch's last command.
constexpr std::size_t kBatchShareOfCommit = 8;

}  // namespace

CommandBatch::CommandBatch(Executor* executor, Shard* shard, WriterState* state, Place place,
                           std::size_t most_requests)
    : executor_(*executor),
      state_(*state),
      venue_(*shard, place, true),
      most_requests_(most_requests),
      most_bytes_(std::min(place == Place::kWriter ? kBatchBytes : kLoopBatchBytes,
                           venue_.transaction.commit_limit() / kBatchShareOfCommit)),
      number_(++state->batch_count) {}

bool CommandBatch::is_full() const {
  return request_count_ >= most_requests_ || venue_.now_ns - venue_.begun_ns > kBatchNs ||
         has_much_data();
}

bool CommandBatch::has_much_data() const {
  return venue_.transaction.held_bytes() + venue_.effects.bytes + reply_bytes_ > most_bytes_;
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
}

Executor::Step CommandBatch::step(Client& client) {
  const Command* const command = client.request().command;
  const bool uses_data =
      command != nullptr &&
      (client.is_in_multi() ? command->has(kRunsQueue)
                            : command->has(kRead | kWrite | kWriterThread | kPubSub));
  const std::size_t first_write = write_count();
  const std::size_t begin = client.output.size();
  const Executor::Step result = executor_.step(client, venue_);
  if (uses_data && client.output.size() > begin) {
    data_replies_.push_back({&client, begin, client.output.size()});
    reply_bytes_ += client.output.size() - begin;
  }
  state_.note_writes(venue_.transaction, first_write);
  return result;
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
    if (is_known && !object.exists()) return true;
    if (client->has_hung_up || (is_known && object.type != client->wait.type)) continue;
    if (has_much_data()) return false;
    if (client->batch_number != number_) join(client);
    state_.waiters.remove(*client);
    client->wait.ready_key = *std::ranges::find(client->wait.keys, ready->name);
    if (step(*client) == Executor::Step::kWaits) state_.waiters.add(client);
  }
  return true;
}

Status CommandBatch::commit() {
  // Without a commit, nothing else shows that what it has read is current.
  const bool confirms = venue_.needs_confirmation && venue_.transaction.writes().empty();
  Status status = confirms ? venue_.shard.confirm_lead() : Status();
  if (status.ok()) status = state_.commit(venue_.transaction);
  const uint64_t sequence = venue_.shard.engine().last_visible();
  for (const Participant& participant : participants_) {
    participant.client->written_sequence = sequence;
  }
  if (status.ok()) return status;
  venue_.effects = {};
  is_uncertain(status) ? replace_data_replies(status) : roll_back();
  return status;
}

void CommandBatch::roll_back() {
  for (Participant& participant : participants_) {
    Client& client = *participant.client;
    if (client.is_waiting) state_.waiters.remove(client);
    static_cast<BatchState&>(client) = std::move(participant.state);
    if (client.is_in_multi()) client.queue->resize(client.queued_count);
    client.suspension.is_over = nullptr;
    client.reply_mode = participant.reply_mode;
    client.next_request = participant.next_request;
    client.destination = Place::kWriter;
    client.output.resize(participant.output_bytes);
    client.wait = std::move(participant.wait);
    client.wait_ticket = participant.wait_ticket;
    client.wait_deadline_ns = participant.wait_deadline_ns;
    if (participant.was_waiting) state_.waiters.add(participant.client);
  }
}

void CommandBatch::replace_data_replies(const Status& error) {
  std::string frame;
  Reply(&frame, Protocol::kResp2).error(error_text(error));
  // From the last, so that the positions of the earlier ones stay valid.
  for (const DataReply& reply : std::views::reverse(data_replies_)) {
    reply.client->output.replace(reply.begin, reply.end - reply.begin, frame);
  }
}

std::vector<ClientPointer> CommandBatch::clients() const {
  std::vector<ClientPointer> clients;
  clients.reserve(participants_.size());
  for (const Participant& participant : participants_) clients.push_back(participant.client);
  return clients;
}

}  // namespace ashlar::redis
