// XINFO.
#include "commands/data/poll_times.h"
#include "commands/data/stream_commands.h"

namespace ashlar::redis::stream_commands {
namespace {

constexpr uint64_t kDefaultInfoCount = 10;

void text_field(Reply& reply, std::string_view name, std::string_view value) {
  reply.bulk(name);
  reply.bulk(value);
}

template <typename Integer>
void number_field(Reply& reply, std::string_view name, Integer value) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(value));
}

// The seven fields that both forms of XINFO STREAM begin with.
void reply_summary(Reply& reply, const Stream& stream) {
  // There is no radix tree, but clients expect its two fields.
  const uint64_t blocks = (stream.size() + kTrimBlockEntries - 1) / kTrimBlockEntries;
  number_field(reply, "length", stream.size());
  number_field(reply, "radix-tree-keys", blocks);
  number_field(reply, "radix-tree-nodes", blocks + 1);
  text_field(reply, "last-generated-id", to_string(stream.history().last_id));
  text_field(reply, "max-deleted-entry-id", to_string(stream.history().max_deleted_id));
  number_field(reply, "entries-added", stream.history().entries_added);
  text_field(reply, "recorded-first-entry-id", to_string(stream.first_id()));
}

// Three fields.
void reply_position(Reply& reply, const StreamGroup& group) {
  const auto count_field = [&](std::string_view name, int64_t count) {
    reply.bulk(name);
    count == StreamGroup::kUnknown ? reply.null() : reply.integer(count);
  };
  text_field(reply, "last-delivered-id", to_string(group.last_id()));
  count_field("entries-read", group.entries_read());
  count_field("lag", group.lag());
}

// These two write an array with what show() writes for each.
template <typename Show>
Status reply_groups(Call& call, Stream& stream, const Show& show) {
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  ASHLAR_TRY(StreamGroup::for_each(stream, [&](StreamGroup& group) {
    ++count;
    return show(group);
  }));
  call.reply.insert_array(start, count);
  return {};
}

template <typename Show>
Status reply_consumers(Call& call, StreamGroup& group, const Show& show) {
  const std::size_t start = call.reply.position();
  std::size_t count = 0;
  ASHLAR_TRY(group.for_each_consumer([&](const Consumer& consumer) {
    ++count;
    return show(consumer);
  }));
  call.reply.insert_array(start, count);
  return {};
}

// Two fields, of the consumer or else of the whole group.
Status reply_pending(Call& call, StreamGroup& group, const Consumer* consumer, uint64_t limit) {
  Reply& reply = call.reply;
  number_field(reply, "pel-count",
               consumer != nullptr ? consumer->pending.size : group.pending_count());
  reply.bulk("pending");
  const std::size_t start = reply.position();
  uint64_t count = 0;
  ASHLAR_TRY(
      group.for_each_pending(consumer, {}, kGreatestStreamId, [&](const PendingEntry& entry) {
        reply.array(consumer != nullptr ? 3 : 4);
        reply.bulk(to_string(entry.id));
        if (consumer == nullptr) reply.bulk(entry.consumer);
        reply.integer(entry.delivered_ms);
        reply.integer(entry.deliveries);
        return ++count < limit && !reply.overflowed();
      }));
  reply.insert_array(start, count);
  return call.keep_going();
}

Status reply_full_group(Call& call, StreamGroup& group, uint64_t limit) {
  call.reply.map(7);
  text_field(call.reply, "name", group.name());
  reply_position(call.reply, group);
  ASHLAR_TRY(reply_pending(call, group, nullptr, limit));
  call.reply.bulk("consumers");
  return reply_consumers(call, group, [&](const Consumer& consumer) {
    call.reply.map(5);
    text_field(call.reply, "name", consumer.name);
    number_field(call.reply, "seen-time", poll_times().seen_ms(group, consumer));
    number_field(call.reply, "active-time", consumer.active_ms);
    return reply_pending(call, group, &consumer, limit);
  });
}

Status reply_full_info(Call& call, Stream& stream, Arguments options) {
  const bool has_count = options.size() == 3 && is_word(options[1], "count");
  if (!is_word(options[0], "full") || (options.size() > 1 && !has_count)) {
    return subcommand_syntax_error(call);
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
  return reply_groups(call, stream,
                      [&](StreamGroup& group) { return reply_full_group(call, group, count); });
}

Status xinfo_stream(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_existing(call, 2));
  if (call.args.size() > 3) return reply_full_info(call, stream, call.args.subspan(3));
  call.reply.map(10);
  reply_summary(call.reply, stream);
  number_field(call.reply, "groups", stream.group_count());
  for (const bool reverse : {false, true}) {
    call.reply.bulk(reverse ? "last-entry" : "first-entry");
    ASHLAR_TRY_ASSIGN(const uint64_t found,
                      reply_entries(call, stream, {.reverse = reverse, .count = 1}));
    if (found == 0) call.reply.null();
  }
  return {};
}

Status xinfo_groups(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_existing(call, 2));
  return reply_groups(call, stream, [&](const StreamGroup& group) {
    call.reply.map(6);
    text_field(call.reply, "name", group.name());
    number_field(call.reply, "consumers", group.consumer_count());
    number_field(call.reply, "pending", group.pending_count());
    reply_position(call.reply, group);
    return call.keep_going();
  });
}

Status xinfo_consumers(Call& call) {
  ASHLAR_TRY_ASSIGN(Stream stream, open_existing(call, 2));
  ASHLAR_TRY_ASSIGN(StreamGroup group, open_subcommand_group(call, stream));
  return reply_consumers(call, group, [&](const Consumer& consumer) {
    call.reply.map(4);
    text_field(call.reply, "name", consumer.name);
    number_field(call.reply, "pending", consumer.pending.size);
    number_field(call.reply, "idle", idle_ms(call, poll_times().seen_ms(group, consumer)));
    number_field(call.reply, "inactive",
                 consumer.active_ms < 0 ? -1 : idle_ms(call, consumer.active_ms));
    return call.keep_going();
  });
}

}  // namespace

void add_info_commands(CommandTable* table) {
  table->add("stream",
             {{"xinfo|stream", -3, kRead, "@stream", key_at(2, use::kRead), xinfo_stream,
               "Describes a stream."},
              {"xinfo|groups", 3, kRead, "@stream", key_at(2, use::kRead), xinfo_groups,
               "Describes a stream's consumer groups."},
              {"xinfo|consumers", 4, kRead | kNondeterministic, "@stream", key_at(2, use::kRead),
               xinfo_consumers, "Describes a group's consumers."}});
}

}  // namespace ashlar::redis::stream_commands
