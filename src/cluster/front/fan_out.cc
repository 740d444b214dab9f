#include "cluster/front/fan_out.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "cluster/front/roles.h"
#include "server/run/client.h"

namespace ashlar::cluster {
namespace {

// How long a command goes on trying after it has met a split.
constexpr uint64_t kSplitTimeoutNs = 4'000'000'000;
constexpr std::chrono::milliseconds kFanOutPause{20};
constexpr uint64_t kElectionWaitNs = 3'000'000'000;

std::size_t memory_of(const redis::ReplyValue& value) {
  std::size_t bytes = sizeof(value) + value.text.size();
  for (const redis::ReplyValue& item : value.items) bytes += memory_of(item);
  return bytes;
}

bool has_changed(const FanOut::Answer& answer) {
  return answer.reply.kind != redis::ReplyValue::Kind::kInteger || answer.reply.number != 0;
}

// Takes the trace out of a reply to ASH.PART TRACE, and leaves the reply of the command.
std::string take_trace(ShardClient::Reply* reply) {
  if (reply->ok() && (*reply)->items.size() != 2) *reply = unexpected_reply();
  if (!reply->ok()) return {};
  std::vector<redis::ReplyValue> items = std::move((*reply)->items);
  *reply = std::move(items[0]);
  return std::move(items[1].text);
}

}  // namespace

struct FanOut::Part {
  Answer answer;
  SlotRange shard_slots;
  Status outcome{};
};

void FanOut::run(std::span<Part> parts, const WordsOfShard& command,
                 const CallOptions& common) const {
  std::vector<ShardCall> calls;
  const Cut* const cut = route_of(call_).cut;
  for (Part& part : parts) {
    Words words = command(part.answer.slots);
    CallOptions options = common;
    options.slots = part.shard_slots;
    // A write's reply is small, and must not be lost.
    if (common.is_repeatable) options.most_reply_bytes = free_bytes() / parts.size();
    if (cut != nullptr) {
      const Coordinator::Lease& snapshot = *cut->snapshots.at(part.shard_slots.first);
      options.node = snapshot.target.node;
      options.snapshot = snapshot.token;
      options.patience = {};
      if (const auto own = cut->overlays.find(part.shard_slots.first); own != cut->overlays.end())
        options.overlay = own->second;
      if (cut->reads != nullptr) words.insert(words.begin(), {"ASH.PART", "TRACE"});
    }
    calls.push_back({part.answer.group, std::move(words), std::move(options)});
  }
  auto replies =
      view_.client.call_all(calls, call_.allowance().memory_used() + call_.reply.position());
  for (std::size_t at = 0; at < parts.size(); ++at) {
    Part& part = parts[at];
    if (cut != nullptr && cut->reads != nullptr)
      cut->reads->add(part.shard_slots.first, take_trace(&replies[at]));
    part.outcome = replies[at].status();
    // A cancellation ends the wait, but not the shard's write.
    if (!common.is_repeatable && part.outcome.is(StatusCode::kAborted))
      part.outcome = redis::uncertain_error(part.outcome.message());
    if (!part.outcome.ok()) continue;
    part.answer.reply = std::move(*replies[at]);
    if (!common.is_repeatable) continue;
    part.answer.bytes = memory_of(part.answer.reply);
    part.outcome = call_.allowance().charge(part.answer.bytes);
  }
  // A reply that exceeded its share gets what the others have left.
  for (Part& part : parts) {
    if (parts.size() > 1 && common.is_repeatable && part.outcome.is(StatusCode::kTooLarge))
      run({&part, 1}, command, common);
  }
}

Status FanOut::send(Ranges ranges, const WordsOfShard& command, bool is_repeatable,
                    std::vector<Answer>* answers) const {
  const ClientRoute& route = route_of(call_);
  const Cut* const cut = route.cut;
  CallOptions options = repeatable_options();
  options.is_repeatable = is_repeatable;
  options.database = call_.database;
  // A command that is still running at its deadline may wait again.
  const uint64_t begun_ns = redis::steady_ns();
  options.deadline_ns =
      route.found.deadline_ns > begun_ns ? route.found.deadline_ns : begun_ns + kRequestTimeoutNs;
  uint64_t end_ns = options.deadline_ns;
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
    run(parts, command, options);
    Status failure;
    Status delay = redis::command_error("CLUSTERDOWN Hash slot not served");
    for (Part& part : parts) {
      if (part.outcome.ok()) {
        answers->push_back(std::move(part.answer));
      } else if (redis::is_try_again(part.outcome)) {
        ranges.push_back(part.answer.slots);
        delay = part.outcome;
      } else if (failure.ok() || redis::is_uncertain(part.outcome)) {
        failure = part.outcome;
      }
    }
    if (!failure.ok() || ranges.empty()) return failure;
    // A cut keeps its topology, and its snapshots outlast a split.
    if (cut != nullptr && !redis::is_try_again(delay)) return delay;
    end_ns = std::min(end_ns, redis::steady_ns() + kSplitTimeoutNs);
    if (redis::steady_ns() > end_ns) return delay;
    ASHLAR_TRY(call_.allowance().spend(0));
    pause_request(kFanOutPause);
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
  // A shard that is down already then leaves the others unchanged. A connection that was dropped is
  // replaced.
  ASHLAR_TRY(read(ranges, {"ASH.PART", "READY"}).status());
  std::vector<Answer> answers;
  const Status status = send(ranges, command, false, &answers);
  if (status.ok()) return answers;
  const auto changed = std::ranges::count_if(answers, has_changed);
  if (changed == 0) return Status(status);
  return redis::command_error(
      "UNCERTAIN the write took effect on " + std::to_string(changed) +
      " of the shards, and failed on another: " + redis::error_text(status));
}

MatchProbe FanOut::probe() const {
  return
      [this](std::string_view prefix, std::string_view filter, uint64_t limit) -> Result<uint64_t> {
        const Words count{"ASH.COUNT", std::string(prefix), std::string(filter), "LIMIT",
                          std::to_string(limit)};
        ASHLAR_TRY_ASSIGN(const auto answers, read({slots_of_prefix(prefix)}, count));
        return static_cast<uint64_t>(sum_of_numbers(answers));
      };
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
  if (redis::client_of(call_).route.is_gateway()) return Ranges{SlotRange::all()};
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
      const bool is_replica_read = followed != 0 && route_of(call_).reads_stale;
      return roles.slots_of(is_replica_read ? followed : view_.self());
    }
    ASHLAR_TRY(call_.allowance().spend(0));
    pause_request(kFanOutPause);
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

int64_t sum_of_numbers(const std::vector<FanOut::Answer>& answers) {
  int64_t sum = 0;
  for (const FanOut::Answer& answer : answers) sum += answer.reply.number;
  return sum;
}

Status unexpected_reply() {
  return redis::command_error("ERR a shard's reply has an unexpected form");
}

}  // namespace ashlar::cluster
