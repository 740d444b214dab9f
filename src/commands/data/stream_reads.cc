// XREAD and XREADGROUP.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "commands/data/stream_commands.h"

namespace ashlar::redis::stream_commands {
namespace {

// Of an XREAD without COUNT that had to wait.
constexpr uint64_t kDefaultWokenCount = 1000;
// An upper bound of what a delivery adds to a commit, without the consumer's name.
constexpr std::size_t kDeliveryBytes = 256;

struct Reading {
  std::optional<uint64_t> timeout_ms;
  uint64_t count = kAll;
  Arguments group_and_consumer;
  bool tracks_pending = true;  // false: NOACK
  Arguments keys;
  Arguments ids;
};

std::size_t option_length(std::string_view name) {
  if (is_word(name, "group")) return 3;
  return is_word(name, "noack") ? 1 : 2;
}

// A group or a consumer may itself be called "streams".
std::size_t find_streams_keyword(Arguments arguments) {
  std::size_t at = 1;
  while (at < arguments.size() && !is_word(arguments[at], "streams")) {
    at += option_length(arguments[at]);
  }
  return at;
}

Status take_reading_option(Arguments option, bool has_group, Reading* reading) {
  if (is_word(option[0], "count")) {
    ASHLAR_TRY_ASSIGN(const int64_t count, integer_argument(option[1]));
    reading->count = count > 0 ? static_cast<uint64_t>(count) : kAll;
  } else if (is_word(option[0], "block")) {
    ASHLAR_TRY_ASSIGN(reading->timeout_ms, timeout_in_milliseconds(option[1]));
  } else if (option.size() == 2) {
    return syntax_error();
  } else if (!has_group) {
    return command_error("ERR The " + to_upper(option[0]) +
                         " option is only supported by XREADGROUP. You called XREAD instead.");
  } else if (option.size() == 1) {
    reading->tracks_pending = false;
  } else {
    reading->group_and_consumer = option.subspan(1);
  }
  return {};
}

Result<Reading> reading_arguments(const Call& call, bool has_group) {
  Arguments rest = call.args.subspan(1);
  Reading reading;
  while (!rest.empty() && !is_word(rest[0], "streams")) {
    const std::size_t length = option_length(rest[0]);
    if (length > rest.size()) return syntax_error();
    ASHLAR_TRY(take_reading_option(rest.first(length), has_group, &reading));
    rest = rest.subspan(length);
  }
  if (rest.size() < 2) return syntax_error();
  if (rest.size() % 2 == 0) {
    return command_error(std::string("ERR Unbalanced ") + (has_group ? "'xreadgroup'" : "XREAD") +
                         " list of streams: for each stream key an ID or " +
                         (has_group ? "'>'" : "'$'") + " must be specified.");
  }
  if (has_group && reading.group_and_consumer.empty()) {
    return command_error("ERR Missing GROUP option for XREADGROUP");
  }
  reading.keys = rest.subspan(1, rest.size() / 2);
  reading.ids = rest.last(rest.size() / 2);
  return reading;
}

// read(index) writes the array of one stream's entries, and returns whether it belongs in the
// reply.
template <typename Read>
Status read_streams(Call& call, const Reading& reading, const Read& read) {
  const std::size_t start = call.reply.position();
  std::size_t served = 0;
  for (std::size_t i = 0; i < reading.keys.size(); ++i) {
    if (call.skips(reading.keys[i])) continue;
    const std::size_t position = call.reply.position();
    if (!call.reply.is_resp3()) call.reply.array(2);
    call.reply.bulk(reading.keys[i]);
    ASHLAR_TRY_ASSIGN(const bool is_served, read(i));
    ASHLAR_TRY(call.keep_going());  // truncate() would hide an overflow
    if (!is_served) call.reply.truncate(position);
    served += is_served ? 1 : 0;
  }
  if (served > 0) {
    call.reply.is_resp3() ? call.reply.insert_map(start, served)
                          : call.reply.insert_array(start, served);
    return {};
  }
  if (reading.timeout_ms) return call.wait_for(reading.keys, KeyType::kStream, *reading.timeout_ms);
  call.reply.null_array();
  return {};
}

// The id after which XREAD reads the stream at `index`. `memo` has those of the first run, if this
// is a later one, so that "$" and "+" keep their meaning.
Result<StreamId> start_of(Stream& stream, std::string_view text, std::string_view memo,
                          std::size_t index) {
  if (!memo.empty()) {
    ByteReader reader(memo.substr(index * sizeof(StreamId)));
    return StreamId{reader.fixed<uint64_t>(), reader.fixed<uint64_t>()};
  }
  if (text == ">") {
    return command_error(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
  }
  if (text != "$" && text != "+") return id_argument(text);
  StreamId start = stream.history().last_id;
  if (text == "$") return start;
  ASHLAR_TRY(stream.for_each({}, kGreatestStreamId, true, [&](StreamId last, Stream::Fields) {
    start = last.previous().value_or(last);
    return false;
  }));
  return start;
}

bool is_woken(const Call& call) {
  return call.wait != nullptr && call.wait->ready_key;
}

Status xread(Call& call) {
  ASHLAR_TRY_ASSIGN(const Reading reading, reading_arguments(call, false));
  const std::string_view memo = call.wait != nullptr ? std::string_view(call.wait->memo) : "";
  const uint64_t count =
      reading.count == kAll && is_woken(call) ? kDefaultWokenCount : reading.count;
  std::string starts;
  ASHLAR_TRY(read_streams(call, reading, [&](std::size_t i) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, {call.database, reading.keys[i]}));
    ASHLAR_TRY_ASSIGN(const StreamId start, start_of(stream, reading.ids[i], memo, i));
    append_fixed(&starts, start.ms);
    append_fixed(&starts, start.sequence);
    const std::optional<StreamId> low = start.next();
    if (!low) return false;
    ASHLAR_TRY_ASSIGN(const uint64_t found,
                      reply_array(call, stream, {.low = *low, .count = count}));
    return found > 0;
  }));
  if (call.wait != nullptr && !call.wait->keys.empty() && memo.empty()) {
    call.wait->memo = std::move(starts);
  }
  return {};
}

// These two write entries without an array around them, and return their number.
Result<uint64_t> deliver_new(Call& call, const Reading& reading, StreamGroup& group,
                             Consumer& consumer) {
  uint64_t count = 0;
  const std::optional<StreamId> low = group.last_id().next();
  if (!low) return count;
  const auto deliver = [&](StreamId id, Stream::Fields fields) -> Result<bool> {
    ASHLAR_TRY(reply_entry(call, id, fields));
    group.advance(id);
    consumer.seen_ms = current_ms(call);
    if (reading.tracks_pending) {
      consumer.active_ms = consumer.seen_ms;
      ASHLAR_TRY(group.assign(id, consumer, consumer.active_ms, 1));
    }
    return ++count < reading.count;
  };
  // Entries of one millisecond have consecutive ids, and a lookup costs less than a seek.
  if (reading.count == 1) ASHLAR_TRY(group.stream().for_each(*low, *low, false, deliver));
  if (count == 0) ASHLAR_TRY(group.stream().for_each(*low, kGreatestStreamId, false, deliver));
  return count;
}

Result<uint64_t> deliver_again(Call& call, uint64_t limit, std::string_view after,
                               StreamGroup& group, Consumer& consumer) {
  if (after == "$" || after == "+") {
    const std::string id = "The " + std::string(after) + " ID";
    return command_error(
        "ERR " + id + " is meaningless in the context of XREADGROUP: you want to " +
        "read the history of this consumer by specifying a proper ID, or use the " +
        "> ID to get new messages. " + id + " would just return an empty result set.");
  }
  ASHLAR_TRY_ASSIGN(const StreamId start, id_argument(after));
  uint64_t count = 0;
  const std::optional<StreamId> low = start.next();
  if (!low) return count;
  const auto deliver = [&](const PendingEntry& entry) -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const uint64_t found,
                      reply_entries(call, group.stream(), {entry.id, entry.id}));
    if (found > 0) {
      consumer.seen_ms = current_ms(call);
      ASHLAR_TRY(group.assign(entry.id, consumer, current_ms(call), next_delivery(entry)));
    } else {
      call.reply.array(2);
      call.reply.bulk(to_string(entry.id));
      call.reply.null_array();
    }
    return ++count < limit;
  };
  ASHLAR_TRY(group.for_each_pending(&consumer, *low, kGreatestStreamId, deliver));
  return count;
}

Result<bool> read_as_group(Call& call, const Reading& reading, std::size_t index) {
  const Key key{call.database, reading.keys[index]};
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, key));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_group(stream, key.name, reading.group_and_consumer[0],
                                                  " in XREADGROUP with GROUP option"));
  // An entry wakes all of a group's readers, and those that come too late write nothing.
  if (is_woken(call) && group.last_id() >= stream.history().last_id) return false;
  ASHLAR_TRY_ASSIGN(Consumer* const consumer,
                    attend(call, key, group, reading.group_and_consumer[1]));
  const std::string_view id = reading.ids[index];
  const std::size_t start = call.reply.position();
  ASHLAR_TRY_ASSIGN(const uint64_t count,
                    id == ">" ? deliver_new(call, reading, group, *consumer)
                              : deliver_again(call, reading.count, id, group, *consumer));
  call.reply.insert_array(start, count);
  ASHLAR_TRY(group.save());
  return count > 0 || id != ">";
}

Status xreadgroup(Call& call) {
  ASHLAR_TRY_ASSIGN(Reading reading, reading_arguments(call, true));
  // A reader without COUNT must get through a backlog that one commit cannot hold.
  const std::size_t fitting = call.store.commit_limit() / reading.keys.size() /
                              (kDeliveryBytes + 2 * reading.group_and_consumer[1].size());
  if (reading.count == kAll) reading.count = std::max<std::size_t>(fitting, 1);
  if (call.wait != nullptr) call.wait->ends_with_key = true;
  return read_streams(call, reading,
                      [&](std::size_t i) { return read_as_group(call, reading, i); });
}

}  // namespace

void add_read_commands(CommandTable* table) {
  KeySpecs group_keys = keys_after("streams", 4, use::kRead);
  group_keys[0].find_position = find_streams_keyword;
  table->add("stream",
             {{"xread", -4, kRead | kBlocking | kBlocksByOption, "@stream",
               keys_after("streams", 1, use::kRead), xread, "Reads or waits for newer entries."},
              {"xreadgroup", -7, kWrite | kBlocking | kBlocksByOption, "@stream", group_keys,
               xreadgroup, "Delivers new or pending entries to a consumer."}});
}

}  // namespace ashlar::redis::stream_commands
