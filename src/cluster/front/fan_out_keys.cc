// DBSIZE, KEYS, SCAN and RANDOMKEY for this node's own slots, as in Redis Cluster; FLUSHDB and
// FLUSHALL for all slots; and the keys of one slot.
#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "commands/data/scan_cursors.h"
#include "server/run/client.h"

namespace ashlar::cluster::fan_out_keys {
namespace {

using redis::Call;
using redis::command_error;
using Answers = std::vector<FanOut::Answer>;

Result<Answers> read_own(const ClusterView& view, const Call& call) {
  const FanOut fan_out(&view, &call);
  ASHLAR_TRY_ASSIGN(const FanOut::Ranges own, fan_out.own_slots());
  return fan_out.read(own, with_visible_keys(call, with_arguments({}, call.args)));
}

Status dbsize(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const Answers answers, read_own(view, call));
  call.reply.integer(sum_of_numbers(answers));
  return {};
}

// The names in the shards' arrays, in ascending order.
Status keys(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const Answers answers, read_own(view, call));
  std::vector<std::string_view> names;
  for (const FanOut::Answer& answer : answers) {
    ASHLAR_TRY(call.allowance().charge(answer.reply.items.size() * sizeof(std::string_view)));
    for (const redis::ReplyValue& name : answer.reply.items) names.emplace_back(name.text);
  }
  std::ranges::sort(names);
  call.reply.array(names.size());
  for (const std::string_view name : names) call.reply.bulk(name);
  return {};
}

Status randomkey(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(Answers answers, read_own(view, call));
  std::erase_if(answers, [](const FanOut::Answer& answer) {
    return answer.reply.kind == redis::ReplyValue::Kind::kNull;
  });
  answers.empty() ? call.reply.null()
                  : call.reply.bulk(answers[redis::random_number() % answers.size()].reply.text);
  return {};
}

Status flush(const ClusterView& view, Call& call) {
  const redis::Arguments mode = call.args.subspan(1);
  if (mode.size() > 1 ||
      (mode.size() == 1 && !is_word(mode[0], "sync") && !is_word(mode[0], "async"))) {
    return redis::syntax_error();
  }
  const FanOut fan_out(&view, &call);
  const auto command = [&](const SlotRange&) { return with_arguments({}, call.args); };
  ASHLAR_TRY(fan_out.write({SlotRange::all()}, command).status());
  call.reply.ok();
  return {};
}

// What a scan has left to do. It keeps to the slots that it began with, also if their
// leader changes. The new leader does not know the shard's cursor, and starts that shard again.
struct ScanState {
  struct Part {
    SlotRange slots;
    uint64_t cursor = 0;
  };

  static ScanState decode(std::string_view bytes) {
    ScanState state;
    ByteReader in(bytes);
    for (uint64_t left = in.varint(); in.ok() && left > 0; --left)
      state.covered.push_back(SlotRange::read(&in));
    while (in.ok() && in.left() > 0) state.parts.push_back({SlotRange::read(&in), in.varint()});
    return state;
  }
  std::string encode() const {
    std::string bytes;
    append_varint(&bytes, covered.size());
    for (const SlotRange& slots : covered) slots.append_to(&bytes);
    for (const Part& part : parts) {
      part.slots.append_to(&bytes);
      append_varint(&bytes, part.cursor);
    }
    return bytes;
  }

  // Adds the ranges that are new. Shards are only ever split, so no range is partly new.
  void cover(const FanOut::Ranges& ranges) {
    for (const SlotRange& slots : ranges) {
      const auto overlaps = [&](const SlotRange& other) { return other.overlaps(slots); };
      if (std::ranges::any_of(covered, overlaps)) continue;
      covered.push_back(slots);
      parts.push_back({slots});
    }
  }

  FanOut::Ranges covered;   // done, or among the parts
  std::vector<Part> parts;  // the last one is next
};

// Takes a page of the last part. A cursor stands for a key, so it serves both halves of a split.
Status scan_part(const FanOut& fan_out, const Call& call, redis::Arguments command,
                 ScanState* state, std::vector<std::string>* names) {
  const ScanState::Part part = state->parts.back();
  state->parts.pop_back();
  Words words = with_arguments({}, command);
  words[1] = std::to_string(part.cursor);
  ASHLAR_TRY_ASSIGN(Answers answers,
                    fan_out.read({part.slots}, with_visible_keys(call, std::move(words))));
  for (FanOut::Answer& answer : answers) {
    std::vector<redis::ReplyValue>& page = answer.reply.items;
    if (page.size() != 2) return unexpected_reply();
    ASHLAR_TRY_ASSIGN(const uint64_t cursor, redis::cursor_argument(page[0].text));
    if (cursor != 0) state->parts.push_back({answer.slots, cursor});
    for (redis::ReplyValue& name : page[1].items) names->push_back(std::move(name.text));
  }
  return {};
}

// A scan takes the node's slots at its start, and again at its end: a client that goes from master
// to master would otherwise miss a shard that has come here meanwhile.
Status refill(const FanOut& fan_out, ScanState* state) {
  if (!state->parts.empty()) return {};
  ASHLAR_TRY_ASSIGN(const FanOut::Ranges own, fan_out.own_slots());
  state->cover(own);
  return {};
}

Status scan(const ClusterView& view, redis::ScanCursors& cursors, Call& call) {
  // The other options come in pairs.
  const bool asks_for_all = call.args.size() % 2 == 1 && is_word(call.args.back(), "allshards");
  const redis::Arguments command = call.args.first(call.args.size() - (asks_for_all ? 1 : 0));
  ASHLAR_TRY_ASSIGN(const redis::ScanArguments asked,
                    redis::scan_arguments(command.subspan(1), true));
  const FanOut fan_out(&view, &call);
  ScanState state = ScanState::decode(cursors.position_of(asked.cursor));
  // The admin port hides the nodes from its clients.
  if (asks_for_all || redis::client_of(call).record->local_address == redis::kAdminPortAddress)
    state.cover({SlotRange::all()});
  ASHLAR_TRY(refill(fan_out, &state));
  std::vector<std::string> names;
  // A page goes on into the next shard while it is short.
  for (bool goes_on = !state.parts.empty(); goes_on;) {
    ASHLAR_TRY(scan_part(fan_out, call, command, &state, &names));
    ASHLAR_TRY(refill(fan_out, &state));
    goes_on = !state.parts.empty() && state.parts.back().cursor == 0 &&
              names.size() < asked.count &&
              call.allowance().memory_used() < call.allowance().memory_limit() / 4;
  }
  if (state.parts.empty()) cursors.finish(asked.cursor);
  call.reply.array(2);
  call.reply.bulk(
      std::to_string(state.parts.empty() ? 0 : cursors.add(asked.cursor, state.encode())));
  call.reply.array(names.size());
  for (const std::string& name : names) call.reply.bulk(name);
  return {};
}

// COUNTKEYSINSLOT and GETKEYSINSLOT. Keys are not stored by slot, so the shard scans all of its
// own.
Status keys_in_slot(const ClusterView& view, Call& call) {
  const bool lists = call.args.size() == 4;
  ASHLAR_TRY_ASSIGN(const int64_t slot, redis::integer_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(const int64_t most, lists ? redis::integer_argument(call.args[3]) : int64_t{0});
  if (slot < 0 || slot >= kSlotCount || most < 0) {
    return command_error(lists ? "ERR Invalid slot or number of keys" : "ERR Invalid slot");
  }
  const SlotRange wanted{static_cast<int>(slot), static_cast<int>(slot)};
  const FanOut fan_out(&view, &call);
  ASHLAR_TRY_ASSIGN(const FanOut::Ranges own, fan_out.own_slots());
  if (std::ranges::none_of(own, [&](const SlotRange& slots) { return slots.overlaps(wanted); })) {
    lists ? call.reply.array(0) : call.reply.integer(0);
    return {};
  }
  ASHLAR_TRY_ASSIGN(
      const Answers answers,
      fan_out.read({wanted}, with_arguments({"ASH.PART", "SLOT"}, call.args.subspan(2))));
  answers.front().reply.write_to(call.reply);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_keys

namespace ashlar::cluster {

void add_fan_out_keys(redis::CommandTable* table) {
  namespace run = fan_out_keys;
  using redis::kNoKeys;
  const auto scan = [cursors = std::make_shared<redis::ScanCursors>()](redis::Call& call) {
    return run::scan(view_of(call), *cursors, call);
  };
  table->handlers_of(ClusterRole::kListKeys).coordinator = with_view(run::keys);
  table->handlers_of(ClusterRole::kScanKeys).coordinator = scan;
  table->handlers_of(ClusterRole::kRandomKey).coordinator = with_view(run::randomkey);
  table->handlers_of(ClusterRole::kCountKeys).coordinator = with_view(run::dbsize);
  table->handlers_of(ClusterRole::kFlushKeys).coordinator = with_view(run::flush);
  table->add("cluster", {{"cluster|countkeysinslot", 3, kCoordinatorFlags | redis::kNotOnGateway,
                          "", redis::all_keys(redis::use::kRead), with_view(run::keys_in_slot),
                          "Counts the keys of a slot by scanning its shard."},
                         {"cluster|getkeysinslot", 4,
                          kCoordinatorFlags | redis::kNondeterministic | redis::kNotOnGateway, "",
                          redis::all_keys(redis::use::kRead), with_view(run::keys_in_slot),
                          "Lists keys of a slot by scanning its shard."}});
}

}  // namespace ashlar::cluster
