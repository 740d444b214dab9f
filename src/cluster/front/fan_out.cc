#include "cluster/front/fan_out.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "cluster/front/roles.h"
#include "server/run/client.h"

namespace ashlar::cluster {
namespace {

constexpr std::size_t kMostParallelParts = 8;
// How long a command goes on trying after it has met a split.
constexpr std::chrono::seconds kSplitPatience{4};
constexpr std::chrono::milliseconds kFanOutPause{20};
constexpr uint64_t kElectionWaitNs = 3'000'000'000;

std::size_t memory_of(const redis::ReplyValue& value) {
  std::size_t bytes = sizeof(value) + value.text.size();
  for (const redis::ReplyValue& item : value.items) bytes += memory_of(item);
  return bytes;
}

// Null unless the call reads at one.
const Cut* cut_of(const redis::Call& call) {
  return static_cast<const Cut*>(redis::client_of(call).route.cut);
}

bool has_changed(const FanOut::Answer& answer) {
  return answer.reply.kind != redis::ReplyValue::Kind::kInteger || answer.reply.number != 0;
}

}  // namespace

struct FanOut::Part {
  Answer answer;
  SlotRange shard_slots;
  std::optional<Status> outcome{};  // nullopt: not sent, since another part had failed
};

void FanOut::ask(Part& part, const Words& command, bool is_repeatable,
                 std::size_t most_bytes) const {
  // Each thread has a copy of the allowance, from which it learns of a cancellation.
  const auto keep_going = [allowance = call_.allowance()]() mutable { return allowance.spend(0); };
  CallOptions options{.slots = part.shard_slots,
                      .is_repeatable = is_repeatable,
                      .most_reply_bytes = most_bytes,
                      .keep_going = keep_going,
                      .database = call_.database};
  if (const Cut* const cut = cut_of(call_)) {
    const Coordinator::Lease& snapshot = *cut->snapshots.at(part.shard_slots.first);
    options.node = snapshot.target.node;
    options.snapshot = snapshot.token;
    options.patience = {};
  }
  Result<redis::ReplyValue> reply = view_.client.call(part.answer.group, command, options);
  // A cancellation ends the wait, but not the shard's write.
  const bool may_go_on = !is_repeatable && reply.status().is(StatusCode::kAborted);
  part.outcome = may_go_on ? redis::uncertain_error(reply.status().message()) : reply.status();
  if (reply.ok()) part.answer.reply = std::move(*reply);
}

void FanOut::run(std::vector<Part>& parts, const WordsOfShard& command, bool is_repeatable) const {
  if (parts.empty()) return;
  // A write's reply is small, and must not be lost.
  const std::size_t share =
      is_repeatable ? free_bytes() / parts.size() : CallOptions().most_reply_bytes;
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t at = next++; at < parts.size(); at = next++) {
      ask(parts[at], command(parts[at].answer.slots), is_repeatable, share);
      const Status status = parts[at].outcome.value_or(Status());
      if (!status.ok() && !redis::is_try_again(status) && !status.is(StatusCode::kTooLarge))
        next = parts.size();
    }
  };
  std::vector<std::future<void>> threads;
  while (threads.size() + 1 < std::min(parts.size(), kMostParallelParts))
    threads.push_back(std::async(work));
  work();
  for (std::future<void>& thread : threads) thread.get();

  const auto charge = [&](Part& part) {
    if (!is_repeatable || !part.outcome || !part.outcome->ok()) return;
    part.answer.bytes = memory_of(part.answer.reply);
    part.outcome = call_.allowance().charge(part.answer.bytes);
  };
  std::ranges::for_each(parts, charge);
  // A reply that exceeded its share gets what the others have left.
  for (Part& part : parts) {
    if (parts.size() == 1 || !is_repeatable || !part.outcome ||
        !part.outcome->is(StatusCode::kTooLarge))
      continue;
    ask(part, command(part.answer.slots), true, free_bytes());
    charge(part);
  }
}

Status FanOut::send(Ranges ranges, const WordsOfShard& command, bool is_repeatable,
                    std::vector<Answer>* answers) const {
  std::optional<std::chrono::steady_clock::time_point> deadline;
  const Cut* const cut = cut_of(call_);
  while (true) {
    const auto topology = cut != nullptr ? cut->topology : view_.context.directory.topology();
    std::vector<Part> parts;
    for (SlotRange rest : std::exchange(ranges, {})) {
      while (const ShardView* const shard =
                 rest.empty() ? nullptr : topology->of_slot(rest.first)) {
        const SlotRange& slots = shard->shape.slots;
        parts.push_back({{shard->group, {rest.first, std::min(rest.last, slots.last)}}, slots});
        rest.first = slots.last + 1;
      }
      if (!rest.empty()) ranges.push_back(rest);
    }
    run(parts, command, is_repeatable);
    Status failure;
    Status delay = redis::command_error("CLUSTERDOWN Hash slot not served");
    for (Part& part : parts) {
      if (!part.outcome) continue;
      if (part.outcome->ok()) {
        answers->push_back(std::move(part.answer));
      } else if (redis::is_try_again(*part.outcome)) {
        ranges.push_back(part.answer.slots);
        delay = *part.outcome;
      } else if (failure.ok() || redis::is_uncertain(*part.outcome)) {
        failure = *part.outcome;
      }
    }
    if (!failure.ok() || ranges.empty()) return failure;
    if (cut != nullptr) return delay;
    if (!deadline) deadline = std::chrono::steady_clock::now() + kSplitPatience;
    if (std::chrono::steady_clock::now() > *deadline) return delay;
    ASHLAR_TRY(call_.allowance().spend(0));
    std::this_thread::sleep_for(kFanOutPause);
  }
}

Result<std::vector<FanOut::Answer>> FanOut::read(const Ranges& ranges, const Words& command) const {
  return read_each(ranges, [&](const SlotRange&) { return command; });
}

Result<std::vector<FanOut::Answer>> FanOut::read_each(const Ranges& ranges,
                                                      const WordsOfShard& command) const {
  std::vector<Answer> answers;
  ASHLAR_TRY(send(ranges, command, true, &answers));
  std::ranges::sort(answers, {}, [](const Answer& answer) { return answer.slots.first; });
  return answers;
}

Result<std::vector<FanOut::Answer>> FanOut::write(const Ranges& ranges,
                                                  const WordsOfShard& command) const {
  // A shard that is down already then leaves the others unchanged.
  if (ranges.size() > 1 || (ranges.size() == 1 && count_shards(ranges.front()) > 1)) {
    ASHLAR_TRY(read(ranges, {"ASH.PART", "READY"}).status());
  }
  std::vector<Answer> answers;
  const Status status = send(ranges, command, false, &answers);
  if (status.ok()) return answers;
  const auto changed = std::ranges::count_if(answers, has_changed);
  if (changed == 0) return Status(status);
  return redis::command_error(
      "UNCERTAIN the write took effect on " + std::to_string(changed) +
      " of the shards, and failed on another: " + redis::error_text(status));
}

void FanOut::release(const Answer& answer) const {
  call_.allowance().restore_memory_used(call_.allowance().memory_used() - answer.bytes);
}

std::size_t FanOut::free_bytes() const {
  return call_.allowance().memory_limit() - call_.allowance().memory_used();
}

std::size_t FanOut::count_shards(const SlotRange& range) const {
  const auto topology = view_.context.directory.topology();
  const auto overlaps = [&](const ShardView& shard) { return shard.shape.slots.overlaps(range); };
  return std::max<std::size_t>(1, std::ranges::count_if(topology->shards, overlaps));
}

Result<FanOut::Ranges> FanOut::own_slots() const {
  if (redis::client_of(call_).route.is_gateway) return Ranges{SlotRange::all()};
  while (true) {
    const auto topology = view_.context.directory.topology();
    const uint64_t now_ns = redis::steady_ns();
    bool waits = !topology->is_complete() && now_ns < topology->built_ns + kElectionWaitNs;
    for (const ShardView& shard : topology->shards) {
      waits = waits || (shard.leader == 0 && view_.find(shard.group) != nullptr &&
                        now_ns < shard.leaderless_since_ns + kElectionWaitNs);
    }
    if (!waits) {
      const Roles roles(*topology);
      const NodeId followed = roles.followed_by(view_.self());
      const bool is_replica_read = followed != 0 && redis::client_of(call_).route.reads_stale;
      return roles.slots_of(is_replica_read ? followed : view_.self());
    }
    ASHLAR_TRY(call_.allowance().spend(0));
    std::this_thread::sleep_for(kFanOutPause);
  }
}

CallOptions FanOut::repeatable_options() const {
  return {.is_repeatable = true,
          .keep_going = [&call = call_] { return call.allowance().spend(0); }};
}

Words with_arguments(Words words, redis::Arguments arguments) {
  for (const std::string_view argument : arguments) words.emplace_back(argument);
  return words;
}

Words with_visible_keys(const redis::Call& call, Words command) {
  const redis::KeyFilter filter = call.visible_keys();
  if (!filter.shows_all())
    command.insert(command.begin(), {"ASH.PART", "VISIBLE", filter.encode()});
  return command;
}

SlotRange slots_of_prefix(std::string_view prefix) {
  const std::size_t open = prefix.find('{');
  const std::size_t close = prefix.find('}', open);
  if (close == std::string_view::npos || close == open + 1) return SlotRange::all();
  return {slot_of(prefix), slot_of(prefix)};
}

int64_t sum_of_numbers(const std::vector<FanOut::Answer>& answers) {
  int64_t sum = 0;
  for (const FanOut::Answer& answer : answers) sum += answer.reply.number;
  return sum;
}

Status unexpected_reply() {
  return redis::command_error("ERR a shard's reply has an unexpected form");
}

}  // namespace ashlar::cluster
