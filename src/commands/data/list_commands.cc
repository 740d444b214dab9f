// The commands on lists, including the blocking ones.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/data/families.h"
#include "types/list.h"

namespace ashlar::redis {
namespace list_commands {
namespace {

using End = List::End;
constexpr End kLeft = List::kLeft;
constexpr End kRight = List::kRight;

Result<End> end_argument(std::string_view text) {
  if (is_word(text, "left")) return kLeft;
  if (is_word(text, "right")) return kRight;
  return syntax_error();
}

std::string_view push_event(End end) {
  return end == kLeft ? "lpush" : "rpush";
}

std::string_view pop_event(End end) {
  return end == kLeft ? "lpop" : "rpop";
}

uint64_t magnitude(int64_t value) {
  return value < 0 ? 0 - static_cast<uint64_t>(value) : static_cast<uint64_t>(value);
}

Status reply_count(Call& call, uint64_t count) {
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

Status reply_null(Call& call) {
  call.reply.null();
  return {};
}

// A negative index counts from the right. Nullopt if it is out of range.
Result<std::optional<uint64_t>> index_argument(std::string_view text, uint64_t size) {
  ASHLAR_TRY_ASSIGN(const int64_t given, integer_argument(text));
  const uint64_t index = static_cast<uint64_t>(given) + (given < 0 ? size : 0);
  return index < size ? std::optional(index) : std::nullopt;
}

struct Span {
  uint64_t offset = 0;
  uint64_t count = 0;
};

// The existing elements from `start` to `stop`, both included.
Span span_of(int64_t start, int64_t stop, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  start = std::max<int64_t>(start < 0 ? start + length : start, 0);
  stop = std::min(stop < 0 ? stop + length : stop, length - 1);
  if (start > stop) return {};
  return {static_cast<uint64_t>(start), static_cast<uint64_t>(stop - start + 1)};
}

Status reply_elements(Call& call, List& list, End end, Span span) {
  return list.for_each(end, span.offset, span.count, [&](std::string_view element) -> Result<bool> {
    call.reply.bulk(element);
    ASHLAR_TRY(call.keep_going());
    return true;
  });
}

// --- Reading and changing in place ---

Status llen(Call& call) {
  ASHLAR_TRY_ASSIGN(const List list, List::open(call.store, call.key(1)));
  return reply_count(call, list.size());
}

Status lindex(Call& call) {
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  if (!list.exists()) return reply_null(call);
  ASHLAR_TRY_ASSIGN(const auto index, index_argument(call.args[2], list.size()));
  return index ? reply_elements(call, list, kLeft, {*index, 1}) : reply_null(call);
}

Status lrange(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t start, integer_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(const int64_t stop, integer_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  const Span span = span_of(start, stop, list.size());
  call.reply.array(span.count);
  return reply_elements(call, list, kLeft, span);
}

struct Search {
  int64_t rank = 1;
  std::optional<int64_t> count;  // 0: all
  int64_t maximum_length = 0;    // 0: all
};

Result<Search> search_arguments(Arguments options) {
  Search search;
  for (; options.size() >= 2; options = options.subspan(2)) {
    if (is_word(options[0], "rank")) {
      ASHLAR_TRY_ASSIGN(search.rank, integer_argument(options[1], -INT64_MAX, INT64_MAX));
      if (search.rank != 0) continue;
      return command_error(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
          "use negative to start from the end of the list");
    }
    if (is_word(options[0], "count")) {
      ASHLAR_TRY_ASSIGN(search.count, count_argument(options[1], "ERR COUNT can't be negative"));
    } else if (is_word(options[0], "maxlen")) {
      ASHLAR_TRY_ASSIGN(search.maximum_length,
                        count_argument(options[1], "ERR MAXLEN can't be negative"));
    } else {
      break;
    }
  }
  if (!options.empty()) return syntax_error();
  return search;
}

Status lpos(Call& call) {
  ASHLAR_TRY_ASSIGN(const Search search, search_arguments(call.args.subspan(3)));
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  const End end = search.rank > 0 ? kLeft : kRight;
  const uint64_t wanted = magnitude(search.count.value_or(1));
  const std::size_t start = call.reply.position();
  uint64_t seen = 0;
  uint64_t matches = 0;
  uint64_t replied = 0;
  const auto visit = [&](std::string_view element) -> Result<bool> {
    ++seen;
    if (element != call.args[2] || ++matches < magnitude(search.rank)) return true;
    ASHLAR_TRY(reply_count(call, end == kLeft ? seen - 1 : list.size() - seen));
    ASHLAR_TRY(call.keep_going());
    return ++replied != wanted;
  };
  const uint64_t length = search.maximum_length > 0 ? magnitude(search.maximum_length) : UINT64_MAX;
  ASHLAR_TRY(list.for_each(end, 0, length, visit));
  if (search.count) {
    call.reply.insert_array(start, replied);
  } else if (replied == 0) {
    call.reply.null();
  }
  return {};
}

Status lset(Call& call) {
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  if (!list.exists()) return command_error("ERR no such key");
  ASHLAR_TRY_ASSIGN(const auto index, index_argument(call.args[2], list.size()));
  if (!index) return command_error("ERR index out of range");
  ASHLAR_TRY(list.set(*index, call.args[3]));
  notify(call, kListEvent, "lset");
  call.reply.ok();
  return list.save();
}

Status linsert(Call& call) {
  const End side = is_word(call.args[2], "after") ? kRight : kLeft;
  if (side == kLeft && !is_word(call.args[2], "before")) return syntax_error();
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  if (!list.exists()) return reply_count(call, 0);
  ASHLAR_TRY_ASSIGN(const bool found, list.insert(side, call.args[3], call.args[4]));
  call.reply.integer(found ? static_cast<int64_t>(list.size()) : -1);
  if (found) notify(call, kListEvent, "linsert");
  return found ? list.save() : Status();
}

Status lrem(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  const uint64_t limit = count == 0 ? UINT64_MAX : magnitude(count);
  ASHLAR_TRY_ASSIGN(const uint64_t removed,
                    list.remove(count < 0 ? kRight : kLeft, call.args[3], limit));
  if (removed > 0) {
    notify_removal(call, kListEvent, "lrem", call.key(1), list.size());
    ASHLAR_TRY(list.save());
  }
  return reply_count(call, removed);
}

Status ltrim(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t start, integer_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(const int64_t stop, integer_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  const Span kept = span_of(start, stop, list.size());
  call.reply.ok();
  if (list.exists()) notify_removal(call, kListEvent, "ltrim", call.key(1), kept.count);
  if (kept.count == list.size()) return {};
  ASHLAR_TRY(list.drop(kLeft, kept.offset));
  ASHLAR_TRY(list.drop(kRight, list.size() - kept.count));
  return list.save();
}

// --- Pushing and popping ---

template <End kEnd, bool kCreates>
Status push(Call& call) {
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  if (!kCreates && !list.exists()) return reply_count(call, 0);
  for (const std::string_view element : call.args.subspan(2)) ASHLAR_TRY(list.push(kEnd, element));
  notify(call, kListEvent, push_event(kEnd));
  ASHLAR_TRY(list.save());
  return reply_count(call, list.size());
}

// Replies with an array of at most `count` elements, or without a count with one element.
Status pop_and_reply(Call& call, Key key, List& list, End end, std::optional<int64_t> count) {
  const uint64_t taken = std::min(magnitude(count.value_or(1)), list.size());
  if (count) call.reply.array(taken);
  if (taken == 0) return {};
  ASHLAR_TRY(reply_elements(call, list, end, {0, taken}));
  ASHLAR_TRY(list.drop(end, taken));
  notify_removal(call, kListEvent, pop_event(end), key, list.size());
  return list.save();
}

template <End kEnd>
Status pop(Call& call) {
  if (call.args.size() > 3) return arity_error(call.command.name);
  std::optional<int64_t> count;
  if (call.args.size() == 3) {
    ASHLAR_TRY_ASSIGN(count, count_argument(call.args[2]));
  }
  ASHLAR_TRY_ASSIGN(List list, List::open(call.store, call.key(1)));
  if (list.exists()) return pop_and_reply(call, call.key(1), list, kEnd, count);
  count ? call.reply.null_array() : call.reply.null();
  return {};
}

// Pops from the first of `keys` that exists. Blocks if there is none and a timeout is given.
Status pop_from_first(Call& call, Arguments keys, End end, std::optional<int64_t> count,
                      std::optional<uint64_t> timeout_ms) {
  for (const std::string_view name : keys) {
    if (call.skips(name)) continue;
    ASHLAR_TRY_ASSIGN(List list, List::open(call.store, {call.database, name}));
    if (!list.exists()) continue;
    call.reply.array(2);
    call.reply.bulk(name);
    return pop_and_reply(call, {call.database, name}, list, end, count);
  }
  if (timeout_ms) return call.wait_for(keys, KeyType::kList, *timeout_ms);
  call.reply.null_array();
  return {};
}

template <End kEnd>
Status blocking_pop(Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t timeout_ms, timeout_in_seconds(call.args.back()));
  const Arguments keys = call.args.subspan(1, call.args.size() - 2);
  return pop_from_first(call, keys, kEnd, std::nullopt, timeout_ms);
}

template <bool kBlocks>
Status multiple_pop(Call& call) {
  const Arguments rest = call.args.subspan(kBlocks ? 3 : 2);
  ASHLAR_TRY_ASSIGN(const int64_t key_count,
                    integer_argument(call.args[kBlocks ? 2 : 1], 1, INT64_MAX,
                                     "ERR numkeys should be greater than 0"));
  if (magnitude(key_count) >= rest.size()) return syntax_error();
  const Arguments keys = rest.first(magnitude(key_count));
  ASHLAR_TRY_ASSIGN(const End end, end_argument(rest[keys.size()]));
  Arguments options = rest.subspan(keys.size() + 1);
  int64_t count = 1;
  if (options.size() >= 2 && is_word(options[0], "count")) {
    ASHLAR_TRY_ASSIGN(
        count, integer_argument(options[1], 1, INT64_MAX, "ERR count should be greater than 0"));
    options = options.subspan(2);
  }
  if (!options.empty()) return syntax_error();
  std::optional<uint64_t> timeout_ms;
  if (kBlocks) {
    ASHLAR_TRY_ASSIGN(timeout_ms, timeout_in_seconds(call.args[1]));
  }
  return pop_from_first(call, keys, end, count, timeout_ms);
}

// --- Moving between lists ---

// Also for the blocking forms, whose last argument is the timeout.
Status move_element(Call& call, End from, End to) {
  const bool blocks = call.command.has(kBlocking);
  uint64_t timeout_ms = 0;
  if (blocks) {
    ASHLAR_TRY_ASSIGN(timeout_ms, timeout_in_seconds(call.args.back()));
  }
  ASHLAR_TRY_ASSIGN(List source, List::open(call.store, call.key(1)));
  if (!source.exists()) {
    if (!blocks || call.wait == nullptr) return reply_null(call);
    return call.wait_for(call.args.subspan(1, 1), KeyType::kList, timeout_ms);
  }
  std::optional<List> other;
  if (call.args[1] != call.args[2]) {
    ASHLAR_TRY_ASSIGN(other, List::open(call.store, call.key(2)));
  }
  ASHLAR_TRY_ASSIGN(const std::string element, source.pop(from));
  ASHLAR_TRY((other ? *other : source).push(to, element));
  notify(call, kListEvent, push_event(to), call.key(2));
  notify_removal(call, kListEvent, pop_event(from), call.key(1), source.size());
  call.reply.bulk(element);
  if (other) ASHLAR_TRY(other->save());
  return source.save();
}

Status lmove(Call& call) {
  ASHLAR_TRY_ASSIGN(const End from, end_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const End to, end_argument(call.args[4]));
  return move_element(call, from, to);
}

Status rpoplpush(Call& call) {
  return move_element(call, kRight, kLeft);
}

void add_to(CommandTable* table) {
  constexpr CommandFlags kWaits = kWrite | kBlocking;
  table->add(
      "list",
      {
          {"lpush", -3, kWrite, "@list @fast", key_at(1, use::kInsert), push<kLeft, true>,
           "Adds elements on the left."},
          {"rpush", -3, kWrite, "@list @fast", key_at(1, use::kInsert), push<kRight, true>,
           "Adds elements on the right."},
          {"lpushx", -3, kWrite, "@list @fast", key_at(1, use::kInsert), push<kLeft, false>,
           "LPUSH, if the list exists."},
          {"rpushx", -3, kWrite, "@list @fast", key_at(1, use::kInsert), push<kRight, false>,
           "RPUSH, if the list exists."},
          {"lpop", -2, kWrite, "@list @fast", key_at(1, use::kReadDelete), pop<kLeft>,
           "Takes elements from the left."},
          {"rpop", -2, kWrite, "@list @fast", key_at(1, use::kReadDelete), pop<kRight>,
           "Takes elements from the right."},
          {"lmpop", -4, kWrite, "@list", keys_counted_at(1, use::kReadDelete), multiple_pop<false>,
           "Pops from one of the keys."},
          {"llen", 2, kRead, "@list @fast", key_at(1, use::kInspect), llen, "Counts the elements."},
          {"lindex", 3, kRead, "@list", key_at(1, use::kRead), lindex,
           "Reads the element at an index."},
          {"lrange", 4, kRead, "@list", key_at(1, use::kRead), lrange,
           "Reads the elements between two indexes."},
          {"lpos", -3, kRead, "@list", key_at(1, use::kRead), lpos,
           "Finds the indexes of an element."},
          {"lset", 4, kWrite, "@list", key_at(1, use::kUpdate), lset,
           "Replaces the element at an index."},
          {"linsert", 5, kWrite, "@list", key_at(1, use::kInsert), linsert,
           "Adds an element next to another."},
          {"lrem", 4, kWrite, "@list", key_at(1, use::kDelete), lrem,
           "Removes occurrences of an element."},
          {"ltrim", 4, kWrite, "@list", key_at(1, use::kDelete), ltrim,
           "Keeps only the elements between two indexes."},
          {"lmove", 5, kWrite, "@list", key_at(1, use::kReadDelete) + key_at(2, use::kInsert),
           lmove, "Moves an element from one list to another."},
          {"rpoplpush", 3, kWrite, "@list", key_at(1, use::kReadDelete) + key_at(2, use::kInsert),
           rpoplpush, "LMOVE from the right to the left."},
          {"blpop", -3, kWaits, "@list", key_range(1, -2, use::kReadDelete), blocking_pop<kLeft>,
           "LPOP that waits."},
          {"brpop", -3, kWaits, "@list", key_range(1, -2, use::kReadDelete), blocking_pop<kRight>,
           "RPOP that waits."},
          {"blmpop", -5, kWaits, "@list", keys_counted_at(2, use::kReadDelete), multiple_pop<true>,
           "LMPOP that waits."},
          {"blmove", 6, kWaits, "@list", key_at(1, use::kReadDelete) + key_at(2, use::kInsert),
           lmove, "LMOVE that waits."},
          {"brpoplpush", 4, kWaits, "@list", key_at(1, use::kReadDelete) + key_at(2, use::kInsert),
           rpoplpush, "RPOPLPUSH that waits."},
      });
}

}  // namespace
}  // namespace list_commands

void add_list_commands(CommandTable* table) {
  list_commands::add_to(table);
}

}  // namespace ashlar::redis
