#include "web/tree_command.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "web/key_tree.h"

namespace ashlar::web::tree_command {
namespace {

using redis::Call;
using redis::ReplyValue;

Result<KeyTreePlace> parse_place(redis::Arguments arguments) {
  const bool has_separator = arguments.size() == 4 && is_word(arguments[2], "separator");
  if (arguments.size() > 2 && !has_separator) return redis::syntax_error();
  if (has_separator && arguments[3].size() != 1)
    return redis::command_error("ERR the separator must be one byte");
  if (arguments[1].size() > kMaximumKeyBytes)
    return redis::command_error("ERR the prefix is longer than any key");
  KeyTreePlace place{arguments[1]};
  if (has_separator) place.separator = arguments[3][0];
  return place;
}

Status reply_level(Call& call, const KeyLevel& level) {
  redis::Reply& reply = call.reply;
  reply.map(2);
  reply.bulk("by_byte");
  reply.boolean(level.is_by_byte);
  reply.bulk("branches");
  reply.array(level.branches.size());
  for (const KeyBranch& branch : level.branches) {
    reply.map(4);
    reply.bulk("name");
    reply.bulk(branch.name);
    reply.bulk("keys");
    reply.integer(static_cast<int64_t>(branch.keys));
    reply.bulk("exact");
    reply.boolean(branch.is_exact);
    reply.bulk("nested");
    reply.boolean(branch.is_nested);
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

Result<KeyLevel> parse_level(const ReplyValue& reply) {
  const ReplyValue* const by_byte = reply.find("by_byte");
  const ReplyValue* const branches = reply.find("branches");
  if (by_byte == nullptr || branches == nullptr) return cluster::unexpected_reply();
  KeyLevel level{.is_by_byte = by_byte->number != 0};
  for (const ReplyValue& branch : branches->items) {
    const ReplyValue* const name = branch.find("name");
    const ReplyValue* const keys = branch.find("keys");
    const ReplyValue* const exact = branch.find("exact");
    const ReplyValue* const nested = branch.find("nested");
    if (name == nullptr || keys == nullptr || exact == nullptr || nested == nullptr)
      return cluster::unexpected_reply();
    level.branches.push_back(
        {name->text, static_cast<uint64_t>(keys->number), exact->number != 0, nested->number != 0});
  }
  return level;
}

Status tree(Call& call) {
  ASHLAR_TRY_ASSIGN(const KeyTreePlace place, parse_place(call.args));
  ASHLAR_TRY_ASSIGN(const KeyLevel level, read_key_level(call, place));
  return reply_level(call, level);
}

Status tree_of_all_shards(const cluster::ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const KeyTreePlace place, parse_place(call.args));
  const auto command = cluster::with_visible_keys(call, cluster::with_arguments({}, call.args));
  ASHLAR_TRY_ASSIGN(
      const auto answers,
      cluster::FanOut(&view, &call).read({cluster::slots_of_prefix(place.prefix)}, command));
  std::vector<KeyLevel> levels;
  for (const cluster::FanOut::Answer& answer : answers) {
    ASHLAR_TRY_ASSIGN(KeyLevel level, parse_level(answer.reply));
    levels.push_back(std::move(level));
  }
  return reply_level(call, merge_key_levels(std::move(levels), place));
}

}  // namespace
}  // namespace ashlar::web::tree_command

namespace ashlar::web {

void add_tree_command(redis::CommandTable* table) {
  constexpr redis::CommandFlags kFlags = redis::kRead | redis::kSlow | redis::kNondeterministic;
  table->add("ashlar", {{"ash.tree", -2, kFlags, "@keyspace @ashlar", redis::kNoKeys,
                         tree_command::tree, "Counts the keys with a prefix by their next part.",
                         redis::cluster_role(redis::ClusterRole::kKeyTree)}});
  table->handlers_of(redis::ClusterRole::kKeyTree).coordinator =
      cluster::with_view(tree_command::tree_of_all_shards);
}

}  // namespace ashlar::web
