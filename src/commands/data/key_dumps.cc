// DUMP and RESTORE.
#include <optional>
#include <string>
#include <utility>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/data/deadlines.h"
#include "commands/data/key_commands.h"
#include "types/rdb_payload.h"

namespace ashlar::redis::key_commands {
namespace {

constexpr std::size_t kChecksumBytesPerStep = 32;
// A compressed byte may stand for dozens of elements.
constexpr std::size_t kPayloadBytesPerStep = 2;

Status dump_key(Call& call) {
  Object object;
  ASHLAR_TRY(call.store.load(call.key(1), &object));
  if (!object.exists()) {
    call.reply.null();
    return {};
  }
  ASHLAR_TRY(call.allowance().spend(object.value.size() / kChecksumBytesPerStep));
  ASHLAR_TRY_ASSIGN(const std::string payload, rdb::dump_payload(call.store, call.key(1), object));
  call.reply.bulk(payload);
  return {};
}

struct RestoreOptions {
  bool replaces = false;
  TimeFormat time_format = kMillisecondsFromNow;
};

// IDLETIME and FREQ are checked and ignored, because accesses are not tracked.
Result<RestoreOptions> parse_restore_options(Arguments words) {
  RestoreOptions options;
  bool has_idle_time = false;
  bool has_frequency = false;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (is_word(words[i], "replace")) {
      options.replaces = true;
    } else if (is_word(words[i], "absttl")) {
      options.time_format = kUnixMilliseconds;
    } else if (is_word(words[i], "idletime") && has_value && !has_frequency) {
      ASHLAR_TRY_ASSIGN(const int64_t seconds, integer_argument(words[++i]));
      if (seconds < 0) return command_error("ERR Invalid IDLETIME value, must be >= 0");
      has_idle_time = true;
    } else if (is_word(words[i], "freq") && has_value && !has_idle_time) {
      ASHLAR_TRY_ASSIGN(const int64_t frequency, integer_argument(words[++i]));
      if (frequency < 0 || frequency > UINT8_MAX) {
        return command_error("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
      has_frequency = true;
    } else {
      return syntax_error();
    }
  }
  return options;
}

Status write_payload(const Call& call, uint64_t expires_at_ms) {
  const std::string_view payload = call.args[3];
  ASHLAR_TRY(call.allowance().spend(payload.size() / kPayloadBytesPerStep));
  const std::optional<unsigned> version = rdb::payload_version(payload);
  if (!version) return command_error("ERR DUMP payload version or checksum are wrong");
  Status status = rdb::restore_payload(call.store, call.key(1), payload, *version, expires_at_ms);
  if (status.is(StatusCode::kInvalidArgument)) return command_error("ERR Bad data format");
  if (!status.is(StatusCode::kUnsupported)) return status;
  return command_error("ERR Bad data format: " + std::string(status.message()));
}

Status restore_key(Call& call) {
  ASHLAR_TRY_ASSIGN(const RestoreOptions options, parse_restore_options(call.args.subspan(4)));
  ASHLAR_TRY_ASSIGN(const bool existed, call.store.exists(call.key(1)));
  if (existed && !options.replaces) return command_error("BUSYKEY Target key name already exists.");
  ASHLAR_TRY_ASSIGN(const int64_t time, integer_argument(call.args[2]));
  if (time < 0) return command_error("ERR Invalid TTL value, must be >= 0");
  ASHLAR_TRY_ASSIGN(const int64_t at_ms,
                    deadline_argument(call, call.args[2], options.time_format, 0));
  const bool has_passed = time != 0 && std::cmp_less_equal(at_ms, call.store.now_ms());
  ASHLAR_TRY(write_payload(call, time == 0 || has_passed ? 0 : static_cast<uint64_t>(at_ms)));
  if (has_passed) ASHLAR_TRY(call.store.erase(call.key(1)));
  // All fields of a hash may have expired, too.
  ASHLAR_TRY_ASSIGN(const bool exists, call.store.exists(call.key(1)));
  if (exists || existed) notify(call, kGenericEvent, exists ? "restore" : "del");
  call.reply.ok();
  return {};
}

}  // namespace

void add_dump_commands(CommandTable* table) {
  table->add("generic", {{"dump", 2, kRead | kNondeterministic, "@keyspace", key_at(1, use::kRead),
                          dump_key, "Serializes a value in Redis's format."},
                         {"restore", -4, kWrite, "@keyspace @dangerous", key_at(1, use::kOverwrite),
                          restore_key, "Creates a key from the reply of DUMP."}});
}

}  // namespace ashlar::redis::key_commands
