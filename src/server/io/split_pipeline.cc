#include "server/io/split_pipeline.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace ashlar::redis {
namespace {

// With this many bytes of replies that are not due yet, only the head runs.
constexpr std::size_t kMaximumBufferedReplyBytes = std::size_t{1} << 20;
// Each may return with a reply of a 64th of the client memory.
constexpr std::size_t kMaximumPartsAway = 32;

void copy_login(const Client& from, Client* to) {
  to->user = from.user;
  to->users_version = from.users_version;
  to->access = from.access;
  to->is_authenticated = from.is_authenticated;
  to->is_restricted = from.is_restricted;
  to->hides_keys = from.hides_keys;
}

ClientPointer new_part_of(const Client& client) {
  auto part = std::make_shared<Client>();
  part->is_part = true;
  part->id = client.id;
  part->record = client.record;
  part->home = client.home;
  part->guard = client.guard;
  part->protocol = client.protocol;
  part->database = client.database;
  part->route.port = client.route.port;
  part->route.session = client.route.session->fork();
  part->shard = client.shard;
  copy_login(client, part.get());
  return part;
}

bool needs_worker(const Client& client) {
  return client.destination == Place::kReader || client.destination == Place::kScanner;
}

}  // namespace

SplitPipeline::SplitPipeline(Client* client, std::span<const uint32_t> shards) : client_(*client) {
  std::vector<uint32_t> distinct;
  order_.reserve(shards.size());
  for (const uint32_t shard : shards) {
    order_.push_back(
        static_cast<std::size_t>(std::ranges::find(distinct, shard) - distinct.begin()));
    if (order_.back() == parts_.size()) {
      distinct.push_back(shard);
      parts_.push_back({new_part_of(client_)});
      request_bytes_ += sizeof(Client);
    }
    Client& part = *parts_[order_.back()].client;
    Request& request = part.requests.emplace_back(client_.requests[client_.next_request++]);
    const Arguments arguments = client_.arguments_of(request);
    request.first_argument = static_cast<uint32_t>(part.arguments.size());
    part.arguments.insert(part.arguments.end(), arguments.begin(), arguments.end());
    request_bytes_ += sizeof(Request) + arguments.size_bytes();
  }
  // The first request may be the EXEC of an open MULTI.
  request_bytes_ += client_.queued_bytes;
  std::swap<BatchState>(client_, *parts_.front().client);
  parts_.front().client->nested_calls = client_.nested_calls;
  parts_.front().client->log_lines = client_.log_lines;
  client_.destination = Place::kLoop;
  client_.route.session->end_request();
  client_.drop_reads();
  client_.retries = {};
  client_.end_request();
  note_hang_up();
}

void SplitPipeline::drop_reads() {
  for (const Part& part : parts_) {
    if (!part.is_away) part.client->drop_reads();
  }
}

void SplitPipeline::note_hang_up() {
  for (const Part& part : parts_) {
    if (client_.has_hung_up) part.client->has_hung_up = true;
    if (client_.is_cancelled) part.client->is_cancelled = true;
  }
}

const SplitPipeline::Part* SplitPipeline::head() const {
  return merged_count_ < order_.size() ? &parts_[order_[merged_count_]] : nullptr;
}

bool SplitPipeline::is_ready(const Part& part) const {
  const Client& client = *part.client;
  if (part.is_away || !client.has_request() || client.is_closing) return false;
  if (needs_worker(client) && on_worker_ != nullptr) return false;
  if (&part == head()) return true;
  return client.destination != Place::kScanner && !client.needs_all_memory &&
         buffered_bytes_ < kMaximumBufferedReplyBytes && away_count_ < kMaximumPartsAway;
}

bool SplitPipeline::has_work() const {
  return std::ranges::any_of(parts_, [this](const Part& part) { return is_ready(part); });
}

bool SplitPipeline::must_finish_requests() const {
  return std::ranges::any_of(parts_, [this](const Part& part) {
    return is_ready(part) && part.client->must_finish_requests();
  });
}

void SplitPipeline::run(Executor& executor, const Dispatch& dispatch) {
  for (Part& part : parts_) {
    Client& client = *part.client;
    if (is_ready(part) && client.destination == Place::kLoop) {
      executor.run(client, Place::kLoop);
      collect_replies(&part);
    }
    if (!is_ready(part) || client.destination == Place::kLoop) continue;
    if (needs_worker(client)) {
      on_worker_ = &part;
      client.record->shard.store(client.shard.get(), std::memory_order_relaxed);
    }
    part.is_away = true;
    ++away_count_;
    dispatch(part.client);
  }
}

void SplitPipeline::receive(const Client& part) {
  Part& returned =
      *std::ranges::find_if(parts_, [&](const Part& each) { return each.client.get() == &part; });
  returned.is_away = false;
  --away_count_;
  if (on_worker_ == &returned) on_worker_ = nullptr;
  collect_replies(&returned);
}

void SplitPipeline::collect_replies(Part* part) {
  std::string output = std::exchange(part->client->output, {});
  buffered_bytes_ += output.size();
  if (part->replies.empty()) {
    part->replies = std::move(output);
  } else {
    part->replies += output;
  }
  part->answered_count = part->client->next_request;
  merge_replies();
}

// The holder of a part that is away changes only the requests that are not answered yet.
void SplitPipeline::merge_replies() {
  for (; merged_count_ < order_.size(); ++merged_count_) {
    Part& part = parts_[order_[merged_count_]];
    if (part.merged_count == part.answered_count) return;
    const std::size_t bytes = part.client->requests[part.merged_count++].reply_bytes;
    if (bytes == part.replies.size() && client_.output.empty()) {
      client_.output.swap(part.replies);  // a large reply is not copied
    } else {
      client_.output.append(part.replies, part.merged_bytes, bytes);
    }
    part.merged_bytes += bytes;
    if (part.merged_count < part.answered_count) continue;
    buffered_bytes_ -= std::exchange(part.merged_bytes, 0);
    std::string().swap(part.replies);
  }
}

bool SplitPipeline::is_finished() const {
  return !has_parts_away() && (head() == nullptr || head()->client->is_closing);
}

void SplitPipeline::finish() {
  for (const Part& part : parts_) {
    const Client& from = *part.client;
    if (from.users_version > client_.users_version) copy_login(from, &client_);
    client_.lookups.add(from.lookups);
    client_.is_closing = client_.is_closing || from.is_closing;
    client_.route.session->join(*from.route.session);
  }
}

}  // namespace ashlar::redis
