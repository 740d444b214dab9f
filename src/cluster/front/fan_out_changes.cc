// ASH.UPDATE and ASH.DELETE over all shards. Each shard changes all of its matches or none.
#include <map>
#include <utility>

#include "base/hex.h"
#include "cluster/front/command_families.h"
#include "cluster/front/query_rows.h"
#include "commands/data/query_steps.h"
#include "query/query_spec.h"
#include "query/upsert.h"

namespace ashlar::cluster::fan_out_changes {
namespace {

using redis::Call;
namespace steps = redis::query_commands;

// How often a change with LIMIT chooses again after others have changed all that it chose.
constexpr int kMostChoices = 100;

// For each slot its keys, each with its length.
using KeysBySlot = std::map<int, std::string>;

// The matches that SORTBY, SKIP and LIMIT select among those of all shards.
Result<KeysBySlot> choose_keys(const ClusterView& view, const Call& call,
                               const steps::Query& query) {
  const QueryOptions& options = query.query;
  const uint64_t count = rows_to_read(options.skip, options.limit);
  QueryRows rows(&view, &call,
                 {command_for_shards(call, options),
                  slots_of_prefix(query.prefix),
                  {},
                  count,
                  !options.sort.empty(),
                  !options.collation.empty()});
  ASHLAR_TRY(rows.start());
  KeysBySlot keys;
  for (uint64_t number = 0; number < count; ++number, rows.pop()) {
    ASHLAR_TRY_ASSIGN(const auto row, rows.peek());
    if (!row) break;
    if (number < options.skip) continue;
    // It is copied into a command, and again to be sent.
    ASHLAR_TRY(call.allowance().charge(3 * (row->first.size() + sizeof(uint32_t))));
    append_prefixed(&keys[slot_of(row->first)], row->first);
  }
  return keys;
}

// With RETURNING it also replies, unless nothing matches.
Result<int64_t> change_chosen(const ClusterView& view, const Call& call,
                              const steps::Query& query) {
  const std::size_t memory_used = call.allowance().memory_used();
  for (int choice = 0; choice < kMostChoices; ++choice) {
    call.allowance().restore_memory_used(memory_used);
    ASHLAR_TRY_ASSIGN(const KeysBySlot keys, choose_keys(view, call, query));
    if (keys.empty()) return int64_t{0};
    const auto command = [&](const SlotRange& slots) {
      std::string own;
      for (auto at = keys.lower_bound(slots.first); at != keys.upper_bound(slots.last); ++at)
        own += at->second;
      return with_arguments({"ASH.PART", "CHANGE", std::move(own)}, call.args);
    };
    const SlotRange slots{keys.begin()->first, keys.rbegin()->first};
    ASHLAR_TRY_ASSIGN(const auto answers, FanOut(&view, &call).write({slots}, command));
    if (query.wants_document && !answers.front().reply.items.empty()) {
      answers.front().reply.write_to(call.reply);
      return int64_t{1};
    }
    if (const int64_t changed = sum_of_numbers(answers); changed > 0) return changed;
  }
  return redis::try_again("other clients keep changing the matching documents");
}

// Without the upsert.
Result<int64_t> change_matches(const ClusterView& view, const Call& call, const steps::Query& query,
                               std::size_t operands) {
  if (query.has_limit() || query.query.skip != 0) return change_chosen(view, call, query);
  // The order of the changes is of no account, but a wrong SORTBY is an error.
  ASHLAR_TRY(QuerySpec::make(query.prefix, query.filter, query.query).status());
  Words words = with_arguments({}, call.args.first(3 + operands));
  if (!query.query.plan.empty()) words.insert(words.end(), {"PLAN", query.query.plan});
  ASHLAR_TRY_ASSIGN(
      const auto answers,
      FanOut(&view, &call).write({slots_of_prefix(query.prefix)}, [&](const SlotRange&) {
        return words;
      }));
  return sum_of_numbers(answers);
}

// A generated key gets a slot that depends only on the prefix and the filter. Concurrent upserts
// with the same filter then meet on one shard, even across a split, and only the first inserts.
Result<std::string> choose_upsert_key(const ClusterView& view, const steps::Query& query,
                                      const JsonUpdate& update) {
  constexpr std::size_t kRandomDigits = 8;  // at the end of a generated key
  constexpr int kMostKeysTried = 1 << 20;
  const auto compose = [&] {
    return compose_upsert(view.context.env, query.prefix, query.filter, update, query.query);
  };
  ASHLAR_TRY_ASSIGN(UpsertedDocument document, compose());
  ASHLAR_TRY_ASSIGN(const UpsertedDocument second, compose());
  std::string& key = document.key;
  const bool is_generated = key != second.key;
  if (!is_generated) return std::move(key);
  ASHLAR_TRY_ASSIGN(const QuerySpec spec, QuerySpec::make(query.prefix, query.filter, {}));
  const int home = static_cast<int>(spec.fingerprint() % kSlotCount);
  for (int tried = 0; tried < kMostKeysTried && slot_of(key) != home; ++tried) {
    uint64_t random = redis::random_number();
    for (std::size_t at = key.size() - kRandomDigits; at < key.size(); ++at, random /= 16) {
      key[at] = kHexadecimalDigits[random % 16];
    }
  }
  return std::move(key);
}

// Runs an ordinary command on the shard of one slot, and passes on its reply.
Status forward(const ClusterView& view, const Call& call, int slot, const Words& words) {
  ASHLAR_TRY_ASSIGN(
      const auto answers,
      FanOut(&view, &call).write({{slot, slot}}, [&](const SlotRange&) { return words; }));
  answers.front().reply.write_to(call.reply);
  return {};
}

Status update(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  Words words = command_for_shards(call, query.query);
  if (const SlotRange slots = slots_of_prefix(query.prefix); slots.size() == 1)
    return forward(view, call, slots.first, words);
  ASHLAR_TRY_ASSIGN(const JsonUpdate changes, steps::parse_query_update(call, query));
  ASHLAR_TRY_ASSIGN(const int64_t changed, change_matches(view, call, query, 1));
  if (query.query.upsert && changed == 0) {
    ASHLAR_TRY_ASSIGN(const std::string key, choose_upsert_key(view, query, changes));
    words.insert(words.end(), {"UPSERT", "KEY", key});
    return forward(view, call, slot_of(key), words);
  }
  if (query.wants_document) {
    if (changed == 0) call.reply.null();
    return {};
  }
  if (query.query.upsert) call.reply.array(2);
  call.reply.integer(changed);
  if (query.query.upsert) call.reply.null();
  return {};
}

Status erase(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const steps::Query query, checked_query(view, call));
  if (const SlotRange slots = slots_of_prefix(query.prefix); slots.size() == 1) {
    return forward(view, call, slots.first, command_for_shards(call, query.query));
  }
  ASHLAR_TRY_ASSIGN(const int64_t changed, change_matches(view, call, query, 0));
  call.reply.integer(changed);
  return {};
}

Status erase_range(const ClusterView& view, Call& call) {
  const auto command = [&](const SlotRange&) { return with_arguments({}, call.args); };
  ASHLAR_TRY(FanOut(&view, &call).write({SlotRange::all()}, command).status());
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::fan_out_changes

namespace ashlar::cluster {

Result<std::vector<std::string>> choose_matches(const ClusterView& view, const redis::Call& call) {
  ASHLAR_TRY_ASSIGN(const auto query, checked_query(view, call));
  ASHLAR_TRY_ASSIGN(const auto by_slot, fan_out_changes::choose_keys(view, call, query));
  std::vector<std::string> keys;
  for (const auto& [slot, own] : by_slot) {
    for (ByteReader in(own); in.left() > 0;) keys.emplace_back(in.prefixed());
  }
  return keys;
}

void add_fan_out_changes(redis::CommandTable* table) {
  namespace run = fan_out_changes;
  table->handlers_of(ClusterRole::kUpdate).coordinator = with_view(run::update);
  table->handlers_of(ClusterRole::kDelete).coordinator = with_view(run::erase);
  table->handlers_of(ClusterRole::kDeleteRange).coordinator = with_view(run::erase_range);
}

}  // namespace ashlar::cluster
