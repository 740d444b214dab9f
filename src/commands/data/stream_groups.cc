// XGROUP, and ASH.XRESTORE, with which an import writes consumer groups.
#include <algorithm>
#include <cstdlib>
#include <string>

#include "commands/core/key_events.h"
#include "commands/data/poll_times.h"
#include "commands/data/stream_commands.h"
#include "types/group_elements.h"

namespace ashlar::redis::stream_commands {
namespace {

// A consumer that polls an idle stream causes at most one commit in this time.
constexpr int64_t kSeenTimeResolutionMs = 10'000;

struct GroupOptions {
  bool creates_stream = false;
  int64_t entries_read = StreamGroup::kUnknown;
};

Result<GroupOptions> group_options(const Call& call, bool may_create) {
  GroupOptions options;
  for (std::size_t at = 5; at < call.args.size(); ++at) {
    if (may_create && is_word(call.args[at], "mkstream")) {
      options.creates_stream = true;
      continue;
    }
    if (!is_word(call.args[at], "entriesread") || at + 1 == call.args.size()) {
      return subcommand_syntax_error(call);
    }
    ++at;
    ASHLAR_TRY_ASSIGN(options.entries_read, integer_argument(call.args[at]));
    if (options.entries_read < StreamGroup::kUnknown) {
      return command_error("ERR value for ENTRIESREAD must be positive or -1");
    }
  }
  return options;
}

Result<Stream> open_for_xgroup(Call& call, bool may_be_absent = false) {
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(2)));
  if (stream.exists() || may_be_absent) return stream;
  return command_error(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
}

Result<StreamId> position_argument(const Stream& stream, std::string_view text) {
  if (text == "$") return stream.history().last_id;
  return id_argument(text);
}

Status xgroup_create(Call& call) {
  ASHLAR_TRY_ASSIGN(const GroupOptions options, group_options(call, true));
  ASHLAR_TRY_ASSIGN(Stream stream, open_for_xgroup(call, options.creates_stream));
  if (call.args.size() > 8) return subcommand_syntax_error(call);
  ASHLAR_TRY_ASSIGN(const StreamId id, position_argument(stream, call.args[4]));
  ASHLAR_TRY_ASSIGN(StreamGroup group, StreamGroup::open(stream, call.args[3]));
  if (group.exists()) return command_error("BUSYGROUP Consumer Group name already exists");
  ASHLAR_TRY(group.create());
  group.set_position(id, options.entries_read);
  ASHLAR_TRY(group.save());
  notify(call, kStreamEvent, "xgroup-create", call.key(2));
  call.reply.ok();
  return stream.save();
}

Status xgroup_setid(Call& call) {
  ASHLAR_TRY_ASSIGN(const GroupOptions options, group_options(call, false));
  ASHLAR_TRY_ASSIGN(Stream stream, open_for_xgroup(call));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_subcommand_group(call, stream));
  if (call.args.size() > 7) return subcommand_syntax_error(call);
  const std::string_view text = call.args[4];
  ASHLAR_TRY_ASSIGN(const StreamId id, text == "-" || text == "+"
                                           ? bound_argument(text, true)
                                           : position_argument(stream, text));
  group.set_position(id, options.entries_read);
  notify(call, kStreamEvent, "xgroup-setid", call.key(2));
  call.reply.ok();
  return group.save();
}

Status xgroup_destroy(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_for_xgroup(call));
  ASHLAR_TRY_ASSIGN(StreamGroup group, StreamGroup::open(stream, call.args[3]));
  call.reply.integer(group.exists() ? 1 : 0);
  if (!group.exists()) return {};
  ASHLAR_TRY(group.destroy());
  notify(call, kStreamEvent, "xgroup-destroy", call.key(2));
  return stream.save();
}

Status xgroup_createconsumer(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_for_xgroup(call));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_subcommand_group(call, stream));
  ASHLAR_TRY_ASSIGN(const Consumer* const found, group.find_consumer(call.args[4]));
  call.reply.integer(found == nullptr ? 1 : 0);
  if (found == nullptr) ASHLAR_TRY(attend(call, call.key(2), group, call.args[4]).status());
  return group.save();
}

Status xgroup_delconsumer(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_for_xgroup(call));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_subcommand_group(call, stream));
  ASHLAR_TRY_ASSIGN(Consumer* const consumer, group.find_consumer(call.args[4]));
  call.reply.integer(consumer == nullptr ? 0 : static_cast<int64_t>(consumer->pending.size));
  if (consumer == nullptr) return {};
  ASHLAR_TRY(group.remove_consumer(*consumer));
  notify(call, kStreamEvent, "xgroup-delconsumer", call.key(2));
  return group.save();
}

// The words are kind, group, consumer, id, time and number, as in GroupRecord.
Result<Element> record_arguments(Arguments words) {
  ASHLAR_TRY_ASSIGN(const StreamId id, id_argument(words[3]));
  ASHLAR_TRY_ASSIGN(const int64_t time_ms, integer_argument(words[4]));
  ASHLAR_TRY_ASSIGN(const int64_t number, integer_argument(words[5]));
  if (is_word(words[0], "group")) return group_element(words[1], id, number);
  if (is_word(words[0], "consumer")) return consumer_element(words[1], words[2], time_ms, number);
  if (is_word(words[0], "pending")) return pending_element(words[1], words[2], id, time_ms, number);
  return syntax_error();
}

Status xrestore(Call& call) {
  constexpr std::size_t kRecordWords = 6;
  Arguments rest = call.args.subspan(2);
  if (rest.size() % kRecordWords != 0) return syntax_error();
  call.reply.ok();
  if (rest.empty()) return {};
  ASHLAR_TRY_ASSIGN(Stream stream, Stream::open(call.store, call.key(1)));
  for (; !rest.empty(); rest = rest.subspan(kRecordWords)) {
    ASHLAR_TRY_ASSIGN(const Element element, record_arguments(rest));
    ASHLAR_TRY(add_group_element(stream, element));
  }
  return stream.save();
}

}  // namespace

Status subcommand_syntax_error(const Call& call) {
  return command_error("ERR unknown subcommand or wrong number of arguments for '" +
                       excerpt(call.args[1]) + "'. Try " + to_upper(call.args[0]) + " HELP.");
}

Result<StreamGroup> open_group(Stream& stream, std::string_view key, std::string_view name,
                               std::string_view context) {
  Result<StreamGroup> group = StreamGroup::open(stream, name);
  if (!group.ok() || group->exists()) return group;
  return command_error("NOGROUP No such key '" + excerpt(key) + "' or consumer group '" +
                       excerpt(name) + "'" + std::string(context));
}

Result<StreamGroup> open_subcommand_group(const Call& call, Stream& stream) {
  Result<StreamGroup> group = StreamGroup::open(stream, call.args[3]);
  if (!group.ok() || group->exists()) return group;
  return command_error("NOGROUP No such consumer group '" + excerpt(call.args[3]) +
                       "' for key name '" + excerpt(call.args[2]) + "'");
}

Result<Consumer*> attend(Call& call, Key key, StreamGroup& group, std::string_view name) {
  const uint64_t before = group.consumer_count();
  ASHLAR_TRY_ASSIGN(Consumer* const consumer, group.add_consumer(name));
  if (group.consumer_count() > before) notify(call, kStreamEvent, "xgroup-createconsumer", key);
  if (std::abs(current_ms(call) - consumer->seen_ms) >= kSeenTimeResolutionMs) {
    consumer->seen_ms = current_ms(call);
  } else if (current_ms(call) != consumer->seen_ms) {
    poll_times().note(group, *consumer, current_ms(call));
  }
  return consumer;
}

void add_group_commands(CommandTable* table) {
  table->add("stream",
             {{"xgroup|create", -5, kWrite, "@stream", key_at(2, use::kInsert), xgroup_create,
               "Creates a consumer group.", ClusterPolicy(), kStreamGroupFormat},
              {"xgroup|setid", -5, kWrite, "@stream", key_at(2, use::kUpdate), xgroup_setid,
               "Sets a group's last delivered id."},
              {"xgroup|destroy", 4, kWrite, "@stream", key_at(2, use::kDelete), xgroup_destroy,
               "Removes a consumer group."},
              {"xgroup|createconsumer", 5, kWrite, "@stream", key_at(2, use::kInsert),
               xgroup_createconsumer, "Adds a consumer to a group."},
              {"xgroup|delconsumer", 5, kWrite, "@stream", key_at(2, use::kDelete),
               xgroup_delconsumer, "Removes a consumer and its pending entries."},
              {"ash.xrestore", -2, kWrite, "@stream", key_at(1, use::kUpdate), xrestore,
               "Writes records of consumer groups.", ClusterPolicy(), kStreamGroupFormat}});
}

}  // namespace ashlar::redis::stream_commands
