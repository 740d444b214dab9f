// The commands that add, remove and list the entries of a stream.
#include "commands/data/stream_commands.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/data/families.h"
#include "types/stream.h"

namespace ashlar::redis {
namespace stream_commands {
namespace {

constexpr uint64_t kDefaultTrimLimit = 100 * kTrimBlockEntries;

Result<uint64_t> unsigned_argument(std::string_view text, std::string_view error_if_negative) {
  ASHLAR_TRY_ASSIGN(const int64_t value, integer_argument(text));
  if (value < 0) return command_error(error_if_negative);
  return static_cast<uint64_t>(value);
}

// --- Adding and trimming ---

struct Trimming {
  std::optional<uint64_t> maximum_length;
  std::optional<StreamId> minimum_id;
  bool is_approximate = false;
  std::optional<uint64_t> limit;  // 0: none

  bool is_given() const { return maximum_length || minimum_id; }
};

// Takes one trimming option off the front of *rest. False if it begins with none.
Result<bool> take_trimming_option(Arguments* rest, Trimming* trimming) {
  const Arguments option = *rest;
  if (option.size() < 2) return false;
  if (is_word(option[0], "limit")) {
    ASHLAR_TRY_ASSIGN(trimming->limit,
                      unsigned_argument(option[1], "ERR The LIMIT argument must be >= 0."));
    *rest = option.subspan(2);
    return true;
  }
  const bool is_length = is_word(option[0], "maxlen");
  if (!is_length && !is_word(option[0], "minid")) return false;
  if (trimming->is_given()) {
    return command_error(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  const std::size_t at = option.size() > 2 && (option[1] == "~" || option[1] == "=") ? 2 : 1;
  trimming->is_approximate = option[1] == "~";
  if (is_length) {
    ASHLAR_TRY_ASSIGN(trimming->maximum_length,
                      unsigned_argument(option[at], "ERR The MAXLEN argument must be >= 0."));
  } else {
    ASHLAR_TRY_ASSIGN(trimming->minimum_id, id_argument(option[at]));
  }
  *rest = option.subspan(at + 1);
  return true;
}

Status check_trimming(const Trimming& trimming, bool is_required) {
  if (!trimming.is_given() && trimming.limit.value_or(0) != 0) {
    return command_error(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (!trimming.is_given() && is_required) {
    return command_error("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (trimming.limit && !trimming.is_approximate) {
    return command_error("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  return {};
}

// The number of entries that an exact trim would remove, but at most `limit`.
Result<uint64_t> count_excess(Stream& stream, const Trimming& trimming, uint64_t limit) {
  if (trimming.minimum_id) return stream.count_below(*trimming.minimum_id, limit);
  const uint64_t kept = std::min(stream.size(), trimming.maximum_length.value_or(kAll));
  return std::min(stream.size() - kept, limit);
}

Result<uint64_t> count_to_trim(Stream& stream, const Trimming& trimming) {
  if (!trimming.is_approximate) return count_excess(stream, trimming, kAll);
  const uint64_t limit = trimming.limit == 0U ? kAll : trimming.limit.value_or(kDefaultTrimLimit);
  ASHLAR_TRY_ASSIGN(const uint64_t excess,
                    count_excess(stream, trimming, std::max(limit, kTrimBlockEntries)));
  const uint64_t count = std::min(excess, limit);
  if (count == stream.size()) return count;
  // Blocks are counted from the first entry that was ever added.
  const uint64_t partial =
      (stream.history().entries_added - stream.size() + count) % kTrimBlockEntries;
  if (count > partial) return count - partial;
  // A limit of less than a block must not let the stream grow without bound.
  return excess >= kTrimBlockEntries ? count : 0;
}

Result<uint64_t> trim(Call& call, Stream& stream, const Trimming& trimming) {
  ASHLAR_TRY_ASSIGN(const uint64_t count, count_to_trim(stream, trimming));
  ASHLAR_TRY(stream.drop(count));
  if (count > 0) notify(call, kStreamEvent, "xtrim");
  return count;
}

struct Addition {
  Trimming trimming;
  bool creates = true;
  std::optional<StreamId> id;  // nullopt: "*"
  bool has_sequence = true;    // false: "MS-*"
  Arguments fields;
};

Result<Addition> addition_arguments(Arguments rest) {
  Addition addition;
  while (!rest.empty()) {
    ASHLAR_TRY_ASSIGN(const bool taken, take_trimming_option(&rest, &addition.trimming));
    if (taken) continue;
    if (!is_word(rest[0], "nomkstream")) break;
    addition.creates = false;
    rest = rest.subspan(1);
  }
  if (!rest.empty() && rest[0] != "*") {
    std::string_view text = rest[0];
    addition.has_sequence = !text.ends_with("-*") || text.find('-') != text.size() - 2;
    if (!addition.has_sequence) text.remove_suffix(2);
    ASHLAR_TRY_ASSIGN(addition.id, id_argument(text));
  }
  ASHLAR_TRY(check_trimming(addition.trimming, false));
  if (rest.size() < 3 || rest.size() % 2 == 0) return arity_error("xadd");
  if (addition.has_sequence && addition.id == StreamId{}) {
    return command_error("ERR The ID specified in XADD must be greater than 0-0");
  }
  addition.fields = rest.subspan(1);
  return addition;
}

Result<StreamId> choose_id(const Addition& addition, StreamId last, uint64_t now_ms) {
  const std::optional<StreamId> lowest = last.next();
  if (!lowest) {
    return command_error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  if (!addition.id) return std::max(*lowest, StreamId{now_ms, 0});
  if (!addition.has_sequence && addition.id->ms == lowest->ms) return *lowest;
  if (*addition.id >= *lowest) return *addition.id;
  return command_error(
      "ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

Status xadd(Call& call) {
  ASHLAR_TRY_ASSIGN(const Addition addition, addition_arguments(call.args.subspan(2)));
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  if (!stream.exists() && !addition.creates) {
    call.reply.null();
    return {};
  }
  ASHLAR_TRY_ASSIGN(const StreamId id,
                    choose_id(addition, stream.history().last_id, call.store.now_ms()));
  ASHLAR_TRY(stream.append(id, addition.fields));
  notify(call, kStreamEvent, "xadd");
  ASHLAR_TRY(trim(call, stream, addition.trimming).status());
  call.reply.bulk(to_string(id));
  return stream.save();
}

Status xtrim(Call& call) {
  Trimming trimming;
  for (Arguments rest = call.args.subspan(2); !rest.empty();) {
    ASHLAR_TRY_ASSIGN(const bool taken, take_trimming_option(&rest, &trimming));
    if (!taken) return syntax_error();
  }
  ASHLAR_TRY(check_trimming(trimming, true));
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const uint64_t count, trim(call, stream, trimming));
  call.reply.integer(static_cast<int64_t>(count));
  return count > 0 ? stream.save() : Status();
}

Status xdel(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  int64_t count = 0;
  for (const std::string_view text : stream.exists() ? call.args.subspan(2) : Arguments()) {
    ASHLAR_TRY_ASSIGN(const StreamId id, id_argument(text));
    ASHLAR_TRY_ASSIGN(const bool found, stream.erase(id));
    count += found ? 1 : 0;
  }
  call.reply.integer(count);
  if (count > 0) notify(call, kStreamEvent, "xdel");
  return count > 0 ? stream.save() : Status();
}

Status check_new_last_id(Stream& stream, StreamId id) {
  const std::optional<StreamId> above = id.next();
  if (!above) return {};
  return stream.for_each(*above, kGreatestStreamId, false, [](StreamId, Stream::Fields) {
    return command_error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  });
}

Status xsetid(Call& call) {
  ASHLAR_TRY_ASSIGN(const StreamId id, id_argument(call.args[2]));
  std::optional<uint64_t> added;
  StreamId deleted;
  for (Arguments rest = call.args.subspan(3); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() >= 2 && is_word(rest[0], "entriesadded")) {
      ASHLAR_TRY_ASSIGN(added, unsigned_argument(rest[1], "ERR entries_added must be positive"));
      continue;
    }
    if (rest.size() < 2 || !is_word(rest[0], "maxdeletedid")) return syntax_error();
    ASHLAR_TRY_ASSIGN(deleted, id_argument(rest[1]));
    if (id < deleted) {
      return command_error(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    }
  }
  ASHLAR_TRY_ASSIGN(Stream stream, open_existing(call, 1));
  if (id < stream.history().max_deleted_id) {
    return command_error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  ASHLAR_TRY(check_new_last_id(stream, id));
  if (added && *added < stream.size()) {
    return command_error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  const StreamHistory old = stream.history();
  stream.set_history({id, deleted == StreamId{} ? old.max_deleted_id : deleted,
                      added.value_or(old.entries_added)});
  notify(call, kStreamEvent, "xsetid");
  call.reply.ok();
  return stream.save();
}

// --- Reading ---

Status xlen(Call& call) {
  ASHLAR_TRY_ASSIGN(const Stream stream, Stream::open(call.store, call.key(1)));
  call.reply.integer(static_cast<int64_t>(stream.size()));
  return {};
}

template <bool kReverse>
Status xrange(Call& call) {
  ASHLAR_TRY_ASSIGN(const StreamId low, bound_argument(call.args[kReverse ? 3 : 2], true));
  ASHLAR_TRY_ASSIGN(const StreamId high, bound_argument(call.args[kReverse ? 2 : 3], false));
  int64_t count = INT64_MAX;
  for (Arguments rest = call.args.subspan(4); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() < 2 || !is_word(rest[0], "count")) return syntax_error();
    ASHLAR_TRY_ASSIGN(count, integer_argument(rest[1]));
  }
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  if (stream.exists() && count <= 0) {
    call.reply.null_array();
    return {};
  }
  return reply_array(call, stream, {low, high, kReverse, static_cast<uint64_t>(count)}).status();
}

void add_to(CommandTable* table) {
  table->add("stream", {
                           {"xadd", -5, kWrite | kNondeterministic, "@stream @fast",
                            key_at(1, use::kUpdate), xadd, "Appends an entry."},
                           {"xtrim", -4, kWrite | kNondeterministic, "@stream",
                            key_at(1, use::kDelete), xtrim, "Removes the oldest entries."},
                           {"xdel", -3, kWrite, "@stream @fast", key_at(1, use::kDelete), xdel,
                            "Removes entries by id."},
                           {"xsetid", -3, kWrite, "@stream @fast", key_at(1, use::kUpdate), xsetid,
                            "Sets the last id and the counters."},
                           {"xlen", 2, kRead, "@stream @fast", key_at(1, use::kInspect), xlen,
                            "Counts the entries."},
                           {"xrange", -4, kRead, "@stream", key_at(1, use::kRead), xrange<false>,
                            "Reads the entries between two ids."},
                           {"xrevrange", -4, kRead, "@stream", key_at(1, use::kRead), xrange<true>,
                            "XRANGE, newest entry first."},
                       });
  add_read_commands(table);
  add_info_commands(table);
  add_group_commands(table);
  add_pending_commands(table);
}

}  // namespace

Result<StreamId> id_argument(std::string_view text, uint64_t missing_sequence) {
  if (const std::optional<StreamId> id = parse_stream_id(text, missing_sequence)) return *id;
  return command_error("ERR Invalid stream ID specified as stream command argument");
}

Result<StreamId> bound_argument(std::string_view text, bool is_low) {
  if (text == "-") return StreamId{};
  if (text == "+") return kGreatestStreamId;
  const bool excludes = text.starts_with('(');
  ASHLAR_TRY_ASSIGN(const StreamId id,
                    id_argument(text.substr(excludes ? 1 : 0), is_low ? 0 : UINT64_MAX));
  if (!excludes) return id;
  if (const std::optional<StreamId> inner = is_low ? id.next() : id.previous()) return *inner;
  return command_error(is_low ? "ERR invalid start ID for the interval"
                              : "ERR invalid end ID for the interval");
}

Result<Stream> open_existing(Call& call, std::size_t position) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(position)));
  if (!stream.exists()) return command_error("ERR no such key");
  return stream;
}

Status reply_entry(Call& call, StreamId id, Stream::Fields fields) {
  call.reply.array(2);
  call.reply.bulk(to_string(id));
  call.reply.array(fields.size());
  for (const std::string_view text : fields) call.reply.bulk(text);
  return call.keep_going();
}

Result<uint64_t> reply_entries(Call& call, Stream& stream, const Selection& selection) {
  uint64_t count = 0;
  const auto visit = [&](StreamId id, Stream::Fields fields) -> Result<bool> {
    ASHLAR_TRY(reply_entry(call, id, fields));
    return ++count < selection.count;
  };
  ASHLAR_TRY(stream.for_each(selection.low, selection.high, selection.reverse, visit));
  return count;
}

Result<uint64_t> reply_array(Call& call, Stream& stream, const Selection& selection) {
  const std::size_t start = call.reply.position();
  ASHLAR_TRY_ASSIGN(const uint64_t count, reply_entries(call, stream, selection));
  call.reply.insert_array(start, count);
  return count;
}

}  // namespace stream_commands

void add_stream_commands(CommandTable* table) {
  stream_commands::add_to(table);
}

}  // namespace ashlar::redis
