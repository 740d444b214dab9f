// The JSON commands that set or remove values of any type.
#include <utility>

#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/json_commands.h"
#include "commands/data/json_document.h"
#include "document/json_merge.h"
#include "document/json_order.h"

namespace ashlar::redis::json_commands {
namespace {

enum class SetMode : unsigned char { kAlways, kIfAbsent, kIfPresent, kMerge };

// For a path that selects nothing. False if its parent is not an object.
Result<bool> add_member(Document* document, const Path& path, JsonValue value, Budget* budget) {
  if (!path.query.is_singular()) return command_error("ERR wrong static path");
  const PathSelector& last = path.query.segments.back().selectors.front();
  if (last.kind != PathSelector::Kind::kName) return command_error("ERR array index out of range");
  Path parent_path = path;
  parent_path.query.segments.pop_back();
  ASHLAR_TRY_ASSIGN(const Matches parents, parent_path.select(document->root(), budget));
  if (parents.empty() || !parents.front()->is_object()) return false;
  parents.front()->as_object().push_back({last.name, std::move(value)});
  return true;
}

Status replace_matches(Document* document, const Matches& matches, JsonValue value,
                       Budget* budget) {
  Matches targets = outermost(document->root(), matches);
  JsonValue* const last = targets.back();
  targets.pop_back();
  const std::size_t bytes = memory_of(value);
  for (JsonValue* target : targets) {
    ASHLAR_TRY(budget->allocate(bytes));
    *target = value;
  }
  *last = std::move(value);
  return {};
}

Status merge_into_matches(Document* document, const Matches& matches, const JsonValue& patch,
                          Budget* budget) {
  const std::size_t bytes = memory_of(patch);
  for (const std::size_t at : innermost_first(*document->root(), matches)) {
    ASHLAR_TRY(budget->allocate(bytes));
    ASHLAR_TRY(pay_for_walk(*matches[at], budget));
    merge_patch(patch, matches[at]);
  }
  return {};
}

// Whether the value was stored.
Result<bool> set_value(const Call& call, std::size_t key_at, SetMode mode, Budget* budget) {
  ASHLAR_TRY_ASSIGN(const Path path, Path::parse(call.args[key_at + 1], budget));
  const std::string_view argument = call.args[key_at + 2];
  Document document(call.store, call.key(key_at), budget);
  ASHLAR_TRY_ASSIGN(const bool exists, document.load());
  if (!exists || (path.is_root() && mode != SetMode::kMerge)) {
    if (exists) ASHLAR_TRY(document.check());
    ASHLAR_TRY_ASSIGN(const std::string json, compact_argument(argument, budget));
    if (mode == (exists ? SetMode::kIfAbsent : SetMode::kIfPresent)) return false;
    if (!path.is_root()) return command_error("ERR new objects must be created at the root");
    ASHLAR_TRY(document.replace(json));
    return true;
  }
  ASHLAR_TRY_ASSIGN(const Matches matches, document.find(path));
  ASHLAR_TRY_ASSIGN(JsonValue value, value_argument(argument, budget));
  if (mode == (matches.empty() ? SetMode::kIfPresent : SetMode::kIfAbsent)) return false;
  if (matches.empty()) {
    ASHLAR_TRY_ASSIGN(const bool added, add_member(&document, path, std::move(value), budget));
    if (!added) return false;
  } else if (mode == SetMode::kMerge) {
    ASHLAR_TRY(merge_into_matches(&document, matches, value, budget));
  } else {
    ASHLAR_TRY(replace_matches(&document, matches, std::move(value), budget));
  }
  ASHLAR_TRY(document.save());
  return true;
}

Status set_and_reply(const Call& call, SetMode mode) {
  Budget budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const bool stored, set_value(call, 1, mode, &budget));
  if (stored) notify(call, kDocumentEvent, call.command.name);
  stored ? call.reply.ok() : call.reply.null();
  return {};
}

Status set(Call& call) {
  if (call.args.size() == 4) return set_and_reply(call, SetMode::kAlways);
  if (call.args.size() > 5) return syntax_error();
  if (is_word(call.args[4], "nx")) return set_and_reply(call, SetMode::kIfAbsent);
  return is_word(call.args[4], "xx") ? set_and_reply(call, SetMode::kIfPresent) : syntax_error();
}

Status merge(Call& call) {
  return call.args.size() == 4 ? set_and_reply(call, SetMode::kMerge) : syntax_error();
}

Status set_many(Call& call) {
  if (call.args.size() % 3 != 1) return arity_error(call.command.name);
  Budget budget(call.allowance());
  auto ahead = keys_ahead(call, call.args.subspan(1), true, 3);
  for (std::size_t at = 1; at < call.args.size(); at += 3) {
    ahead.next();
    const MemoryScope scope(call.allowance());
    ASHLAR_TRY(set_value(call, at, SetMode::kAlways, &budget).status());
    notify(call, kDocumentEvent, call.command.name, call.key(at));
  }
  call.reply.ok();
  return {};
}

Result<std::size_t> delete_selected(const Call& call, Document* document, const Path& path,
                                    Budget* budget) {
  if (path.is_root()) {
    ASHLAR_TRY(document->check());
    ASHLAR_TRY(call.store.erase(call.key(1)));
    return 1;
  }
  ASHLAR_TRY(document->parse(path));
  ASHLAR_TRY_ASSIGN(const Matches matches, path.select(document->root(), budget));
  const Matches removed = outermost(document->root(), matches);
  if (removed.empty()) return 0;
  remove_matches(document->root(), removed);
  ASHLAR_TRY(document->save());
  return removed.size();
}

Status delete_values(Call& call) {
  if (call.args.size() > 3) return arity_error(call.command.name);
  Budget budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, &budget));
  Document document(call.store, call.key(1), &budget);
  ASHLAR_TRY_ASSIGN(const bool exists, document.load());
  std::size_t count = 0;
  if (exists) {
    ASHLAR_TRY_ASSIGN(count, delete_selected(call, &document, path, &budget));
  }
  call.reply.integer(static_cast<int64_t>(count));
  if (count > 0) notify(call, kDocumentEvent, "json.del");
  return {};
}

// An empty array or object for one that has content, and 0 for any other number.
bool clear_value(JsonValue* value) {
  if (value->is_array() && !value->as_array().empty()) {
    *value = JsonValue::array();
  } else if (value->is_object() && !value->as_object().empty()) {
    *value = JsonValue::object();
  } else if (value->is_number() && compare_json(*value, JsonValue::integer(0)) != 0) {
    *value = JsonValue::integer(0);
  } else {
    return false;
  }
  return true;
}

Status clear(Call& call) {
  if (call.args.size() > 3) return arity_error(call.command.name);
  Budget budget(call.allowance());
  ASHLAR_TRY_ASSIGN(const Path path, path_argument(call, 2, &budget));
  Document document(call.store, call.key(1), &budget);
  ASHLAR_TRY_ASSIGN(const bool exists, document.load());
  if (!exists) return no_such_key();
  ASHLAR_TRY_ASSIGN(const Matches matches, document.find(path));
  int64_t count = 0;
  for (JsonValue* match : outermost(document.root(), matches)) count += clear_value(match) ? 1 : 0;
  call.reply.integer(count);
  if (count > 0) notify(call, kDocumentEvent, "json.clear");
  return count > 0 ? document.save() : Status();
}

}  // namespace

std::vector<CommandSpec> write_specs() {
  return {
      {"json.set", -4, kWrite, "@json", key_at(1, use::kReadUpdate), set,
       "Sets the values at a path."},
      {"json.mset", -4, kWrite, "@json", key_range(1, -1, use::kReadUpdate, 3), set_many,
       "Sets values in several keys, all or none."},
      {"json.merge", -4, kWrite, "@json", key_at(1, use::kReadUpdate), merge,
       "Applies a merge patch to the values at a path."},
      {"json.del", -2, kWrite, "@json", key_at(1, use::kReadDelete), delete_values,
       "Removes the values at a path."},
      {"json.forget", -2, kWrite, "@json", key_at(1, use::kReadDelete), delete_values,
       "Another name for JSON.DEL."},
      {"json.clear", -2, kWrite, "@json", key_at(1, use::kReadDelete), clear,
       "Empties the arrays and objects at a path, and sets numbers to 0."},
  };
}

}  // namespace ashlar::redis::json_commands
