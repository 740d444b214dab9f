// What the files of the stream commands share.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/core/call.h"
#include "commands/core/command_table.h"
#include "types/stream_group.h"

namespace ashlar::redis::stream_commands {

// Approximate trimming removes whole blocks of this many entries, like Redis's default nodes.
inline constexpr uint64_t kTrimBlockEntries = 100;
inline constexpr uint64_t kAll = UINT64_MAX;

Result<StreamId> id_argument(std::string_view text, uint64_t missing_sequence = 0);
// The first or last id that a bound of XRANGE includes.
Result<StreamId> bound_argument(std::string_view text, bool is_low);
// For the options of a subcommand of XGROUP or XINFO.
Status subcommand_syntax_error(const Call& call);

Result<Stream> open_existing(Call& call, std::size_t position);
// NOGROUP unless it exists. `context` ends the error's text.
Result<StreamGroup> open_group(Stream& stream, std::string_view key, std::string_view name,
                               std::string_view context = {});
// The group that a subcommand of XGROUP or XINFO names.
Result<StreamGroup> open_subcommand_group(const Call& call, Stream& stream);
// Finds or creates the consumer, and notes that it was seen.
Result<Consumer*> attend(Call& call, Key key, StreamGroup& group, std::string_view name);

inline int64_t current_ms(const Call& call) {
  return static_cast<int64_t>(call.store.now_ms());
}

// Never negative, although clocks can go back.
inline int64_t idle_ms(const Call& call, int64_t since_ms) {
  return std::max<int64_t>(0, current_ms(call) - since_ms);
}

inline int64_t next_delivery(const PendingEntry& entry) {
  return std::min(entry.deliveries, INT64_MAX - 1) + 1;
}

struct Selection {
  StreamId low{};
  StreamId high = kGreatestStreamId;
  bool reverse = false;
  uint64_t count = kAll;  // not 0
};

Status reply_entry(Call& call, StreamId id, Stream::Fields fields);
// Writes the entries without an array around them, and returns their number.
Result<uint64_t> reply_entries(Call& call, Stream& stream, const Selection& selection);
Result<uint64_t> reply_array(Call& call, Stream& stream, const Selection& selection);

void add_read_commands(CommandTable* table);
void add_info_commands(CommandTable* table);
void add_group_commands(CommandTable* table);
void add_pending_commands(CommandTable* table);

}  // namespace ashlar::redis::stream_commands
