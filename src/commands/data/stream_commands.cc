// The commands on streams. Those of consumer groups only answer an error.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "commands/core/call.h"
#include "commands/data/families.h"
#include "types/stream.h"

namespace ashlar::redis {
namespace stream_commands {
namespace {

// Approximate trimming removes whole blocks of this many entries, like Redis's default nodes.
constexpr uint64_t kTrimBlockEntries = 100;
constexpr uint64_t kDefaultTrimLimit = 100 * kTrimBlockEntries;
// Of an XREAD without COUNT that had to wait.
constexpr uint64_t kDefaultWokenCount = 1000;
constexpr uint64_t kDefaultInfoCount = 10;
constexpr uint64_t kAll = UINT64_MAX;

Result<StreamId> id_argument(std::string_view text, uint64_t missing_sequence = 0) {
  if (const std::optional<StreamId> id = parse_stream_id(text, missing_sequence)) return *id;
  return command_error("ERR Invalid stream ID specified as stream command argument");
}

Result<uint64_t> unsigned_argument(std::string_view text, std::string_view error_if_negative) {
  ASHLAR_TRY_ASSIGN(const int64_t value, integer_argument(text));
  if (value < 0) return command_error(error_if_negative);
  return static_cast<uint64_t>(value);
}

Result<Stream> open_existing(Call& call, std::size_t position) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(position)));
  if (!stream.exists()) return command_error("ERR no such key");
  return stream;
}

struct Selection {
  StreamId low{};
  StreamId high = kGreatestStreamId;
  bool reverse = false;
  uint64_t count = kAll;  // not 0
};

// Writes the entries without an array around them, and returns their number.
Result<uint64_t> reply_entries(Call& call, Stream& stream, const Selection& selection) {
  uint64_t count = 0;
  const auto visit = [&](StreamId id, Stream::Fields fields) -> Result<bool> {
    call.reply.array(2);
    call.reply.bulk(to_string(id));
    call.reply.array(fields.size());
    for (const std::string_view text : fields) call.reply.bulk(text);
    ASHLAR_TRY(call.keep_going());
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

Result<uint64_t> trim(Stream& stream, const Trimming& trimming) {
  ASHLAR_TRY_ASSIGN(const uint64_t count, count_to_trim(stream, trimming));
  ASHLAR_TRY(stream.drop(count));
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
  ASHLAR_TRY(trim(stream, addition.trimming).status());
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
  ASHLAR_TRY_ASSIGN(const uint64_t count, trim(stream, trimming));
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
  ASHLAR_TRY(check_new_last_id(stream, id));
  if (added && *added < stream.size()) {
    return command_error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  const StreamHistory old = stream.history();
  stream.set_history({id, deleted == StreamId{} ? old.max_deleted_id : deleted,
                      added.value_or(old.entries_added)});
  call.reply.ok();
  return stream.save();
}

// --- Reading ---

Status xlen(Call& call) {
  ASHLAR_TRY_ASSIGN(const Stream stream, Stream::open(call.store, call.key(1)));
  call.reply.integer(static_cast<int64_t>(stream.size()));
  return {};
}

// The first or last id that a bound of XRANGE includes.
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

struct Reading {
  std::optional<uint64_t> timeout_ms;
  int64_t count = 0;  // 0 or less: not given
  Arguments keys;
  Arguments ids;
};

Status refuse_reading_option(Arguments rest) {
  const bool is_group = rest.size() > 2 && is_word(rest[0], "group");
  if (!is_group && (rest.empty() || !is_word(rest[0], "noack"))) return syntax_error();
  return command_error(std::string("ERR The ") + (is_group ? "GROUP" : "NOACK") +
                       " option is only supported by XREADGROUP. You called XREAD instead.");
}

Result<Reading> reading_arguments(const Call& call) {
  Arguments rest = call.args.subspan(1);
  Reading reading;
  for (; rest.size() >= 2; rest = rest.subspan(2)) {
    if (is_word(rest[0], "count")) {
      ASHLAR_TRY_ASSIGN(reading.count, integer_argument(rest[1]));
    } else if (is_word(rest[0], "block")) {
      if (call.is_in_script) {
        return command_error("ERR " + std::string(call.command.name) +
                             " command is not allowed with BLOCK option from scripts");
      }
      ASHLAR_TRY_ASSIGN(reading.timeout_ms, timeout_in_milliseconds(rest[1]));
    } else {
      break;
    }
  }
  if (rest.size() < 2 || !is_word(rest[0], "streams")) return refuse_reading_option(rest);
  if (rest.size() % 2 == 0) {
    return command_error(
        "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
  }
  reading.keys = rest.subspan(1, rest.size() / 2);
  reading.ids = rest.last(rest.size() / 2);
  return reading;
}

// The id after which XREAD reads the stream at `index`. `memo` has those of the first run, if this
// is a later one, so that "$" keeps its meaning.
Result<StreamId> start_of(const Stream& stream, std::string_view text, std::string_view memo,
                          std::size_t index) {
  if (!memo.empty()) {
    ByteReader reader(memo.substr(index * sizeof(StreamId)));
    return StreamId{reader.fixed<uint64_t>(), reader.fixed<uint64_t>()};
  }
  if (text == "$") return stream.history().last_id;
  if (text != ">") return id_argument(text);
  return command_error(
      "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
      "<consumer> option.");
}

// Writes nothing, and returns false, if the stream has no entry after `start`.
Result<bool> reply_news(Call& call, std::string_view name, Stream& stream, StreamId start,
                        uint64_t count) {
  const std::optional<StreamId> low = start.next();
  if (!low) return false;
  const std::size_t position = call.reply.position();
  if (!call.reply.is_resp3()) call.reply.array(2);
  call.reply.bulk(name);
  ASHLAR_TRY_ASSIGN(const uint64_t found, reply_array(call, stream, {.low = *low, .count = count}));
  ASHLAR_TRY(call.keep_going());  // truncate() would hide an overflow
  if (found == 0) call.reply.truncate(position);
  return found > 0;
}

Status xread(Call& call) {
  ASHLAR_TRY_ASSIGN(const Reading reading, reading_arguments(call));
  const std::string_view memo = call.wait != nullptr ? std::string_view(call.wait->memo) : "";
  const uint64_t usual = call.wait != nullptr && call.wait->ready_key ? kDefaultWokenCount : kAll;
  const uint64_t count = reading.count > 0 ? static_cast<uint64_t>(reading.count) : usual;
  const std::size_t position = call.reply.position();
  std::string starts;
  std::size_t served = 0;
  for (std::size_t i = 0; i < reading.keys.size(); ++i) {
    const std::string_view name = reading.keys[i];
    if (call.skips(name)) continue;
    ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, {call.database, name}));
    ASHLAR_TRY_ASSIGN(const StreamId start, start_of(stream, reading.ids[i], memo, i));
    append_fixed(&starts, start.ms);
    append_fixed(&starts, start.sequence);
    ASHLAR_TRY_ASSIGN(const bool found, reply_news(call, name, stream, start, count));
    served += found ? 1 : 0;
  }
  if (served > 0) {
    call.reply.is_resp3() ? call.reply.insert_map(position, served)
                          : call.reply.insert_array(position, served);
    return {};
  }
  if (!reading.timeout_ms) {
    call.reply.null_array();
    return {};
  }
  if (call.wait != nullptr && memo.empty()) call.wait->memo = std::move(starts);
  return call.wait_for(reading.keys, KeyType::kStream, *reading.timeout_ms);
}

// --- XINFO ---

// The fields that both forms of XINFO STREAM begin with.
void reply_summary(Reply& reply, const Stream& stream) {
  const auto number = [&](std::string_view name, uint64_t value) {
    reply.bulk(name);
    reply.integer(static_cast<int64_t>(value));
  };
  const auto id = [&](std::string_view name, StreamId value) {
    reply.bulk(name);
    reply.bulk(to_string(value));
  };
  // There is no radix tree, but clients expect its two fields.
  const uint64_t blocks = (stream.size() + kTrimBlockEntries - 1) / kTrimBlockEntries;
  number("length", stream.size());
  number("radix-tree-keys", blocks);
  number("radix-tree-nodes", blocks + 1);
  id("last-generated-id", stream.history().last_id);
  id("max-deleted-entry-id", stream.history().max_deleted_id);
  number("entries-added", stream.history().entries_added);
  id("recorded-first-entry-id", stream.first_id());
}

Status reply_full_info(Call& call, Stream& stream, Arguments options) {
  const bool has_count = options.size() == 3 && is_word(options[1], "count");
  if (!is_word(options[0], "full") || (options.size() > 1 && !has_count)) {
    return command_error("ERR unknown subcommand or wrong number of arguments for '" +
                         excerpt(call.args[1]) + "'. Try XINFO HELP.");
  }
  uint64_t count = kDefaultInfoCount;
  if (has_count) {
    ASHLAR_TRY_ASSIGN(const int64_t given, integer_argument(options[2]));
    if (given >= 0) count = given == 0 ? kAll : static_cast<uint64_t>(given);
  }
  call.reply.map(9);
  reply_summary(call.reply, stream);
  call.reply.bulk("entries");
  ASHLAR_TRY(reply_array(call, stream, {.count = count}).status());
  call.reply.bulk("groups");
  call.reply.array(0);
  return {};
}

Status xinfo_stream(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_existing(call, 2));
  if (call.args.size() > 3) return reply_full_info(call, stream, call.args.subspan(3));
  call.reply.map(10);
  reply_summary(call.reply, stream);
  call.reply.bulk("groups");
  call.reply.integer(0);
  for (const bool reverse : {false, true}) {
    call.reply.bulk(reverse ? "last-entry" : "first-entry");
    ASHLAR_TRY_ASSIGN(const uint64_t found,
                      reply_entries(call, stream, {.reverse = reverse, .count = 1}));
    if (found == 0) call.reply.null();
  }
  return {};
}

Status xinfo_groups(Call& call) {
  ASHLAR_TRY(open_existing(call, 2).status());
  call.reply.array(0);
  return {};
}

Status refuse_groups(Call& /*call*/) {
  return command_error("ERR consumer groups are not supported; read the stream with XREAD");
}

void add_to(CommandTable* table) {
  table->add(
      "stream",
      {
          {"xadd", -5, kWrite | kNondeterministic, "@stream @fast", key_at(1, use::kUpdate), xadd,
           "Appends an entry."},
          {"xtrim", -4, kWrite | kNondeterministic, "@stream", key_at(1, use::kDelete), xtrim,
           "Removes the oldest entries."},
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
          {"xread", -4, kRead | kBlocking | kBlocksByOption, "@stream",
           keys_after("streams", 1, use::kRead), xread, "Reads or waits for newer entries."},
          {"xinfo|stream", -3, kRead, "@stream", key_at(2, use::kRead), xinfo_stream,
           "Describes a stream."},
          {"xinfo|groups", 3, kRead, "@stream", key_at(2, use::kRead), xinfo_groups,
           "Answers an empty array."},
          {"xinfo|consumers", 4, kUnsupported | kNondeterministic, "@read @stream", kNoKeys,
           refuse_groups},
          {"xgroup", -2, kUnsupported, "", kNoKeys, refuse_groups},
          {"xreadgroup", -2, kUnsupported, "@write @stream @blocking", kNoKeys, refuse_groups},
          {"xack", -2, kUnsupported, "@write @stream @fast", kNoKeys, refuse_groups},
          {"xpending", -2, kUnsupported, "@read @stream", kNoKeys, refuse_groups},
          {"xclaim", -2, kUnsupported, "@write @stream @fast", kNoKeys, refuse_groups},
          {"xautoclaim", -2, kUnsupported, "@write @stream @fast", kNoKeys, refuse_groups},
      });
  table->reserve(
      "xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid");
}

}  // namespace
}  // namespace stream_commands

void add_stream_commands(CommandTable* table) {
  stream_commands::add_to(table);
}

}  // namespace ashlar::redis
