// The commands that read and change the expiry time of a key.
#include <algorithm>
#include <utility>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/data/deadlines.h"
#include "commands/data/key_commands.h"
#include "types/string_rewrites.h"

namespace ashlar::redis::key_commands {
namespace {

struct ExpireConditions {
  bool if_none = false;
  bool if_any = false;
  bool if_later = false;
  bool if_earlier = false;

  // A current deadline of 0 is none, which counts as later than any.
  bool allow(int64_t wanted_ms, uint64_t current_ms) const {
    if (current_ms == 0) return !if_any && !if_later;
    const auto current = static_cast<int64_t>(std::min<uint64_t>(current_ms, INT64_MAX));
    return !if_none && (!if_later || wanted_ms > current) && (!if_earlier || wanted_ms < current);
  }
};

Result<ExpireConditions> parse_conditions(Arguments words) {
  ExpireConditions conditions;
  for (const std::string_view word : words) {
    if (is_word(word, "nx")) {
      conditions.if_none = true;
    } else if (is_word(word, "xx")) {
      conditions.if_any = true;
    } else if (is_word(word, "gt")) {
      conditions.if_later = true;
    } else if (is_word(word, "lt")) {
      conditions.if_earlier = true;
    } else {
      return command_error("ERR Unsupported option " + excerpt(word));
    }
  }
  if (conditions.if_none && (conditions.if_any || conditions.if_later || conditions.if_earlier)) {
    return command_error("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (conditions.if_later && conditions.if_earlier) {
    return command_error("ERR GT and LT options at the same time are not compatible");
  }
  return conditions;
}

template <TimeFormat kFormat>
Status expire(Call& call) {
  ASHLAR_TRY_ASSIGN(const ExpireConditions conditions, parse_conditions(call.args.subspan(3)));
  ASHLAR_TRY_ASSIGN(const int64_t at_ms, deadline_argument(call, call.args[2], kFormat, INT64_MIN));
  Object object;
  ASHLAR_TRY(call.store.load_entry(call.key(1), &object));
  const bool applies = object.exists() && conditions.allow(at_ms, object.expires_at_ms);
  call.reply.integer(applies);
  if (!applies) return {};
  const bool has_passed = std::cmp_less_equal(at_ms, call.store.now_ms());
  notify(call, kGenericEvent, has_passed ? "del" : "expire");
  if (has_passed) return call.store.erase(call.key(1));
  return put_with_expiry(call.store, call.key(1), &object, at_ms);
}

Status persist(Call& call) {
  Object object;
  ASHLAR_TRY(call.store.load_entry(call.key(1), &object));
  const bool expires = std::exchange(object.expires_at_ms, 0) != 0;
  call.reply.integer(expires);
  if (expires) notify(call, kGenericEvent, "persist");
  return expires ? call.store.put(call.key(1), object) : Status();
}

template <TimeFormat kFormat>
Status expiry_time(Call& call) {
  Object object;
  ASHLAR_TRY(call.store.describe(call.key(1), &object));
  if (object.expires_at_ms == 0) {
    call.reply.integer(object.exists() ? -1 : -2);
    return {};
  }
  const uint64_t time_ms = object.expires_at_ms - (kFormat.is_relative ? call.store.now_ms() : 0);
  const uint64_t rounded = (time_ms + kFormat.unit_ms / 2) / kFormat.unit_ms;
  call.reply.integer(static_cast<int64_t>(std::min<uint64_t>(rounded, INT64_MAX)));
  return {};
}

}  // namespace

void add_expiry_commands(CommandTable* table) {
  table->add("generic",
             {
                 {"expire", -3, kWrite, "@keyspace @fast", key_at(1, use::kUpdate),
                  expire<kSecondsFromNow>, "Sets a TTL in seconds."},
                 {"pexpire", -3, kWrite, "@keyspace @fast", key_at(1, use::kUpdate),
                  expire<kMillisecondsFromNow>, "Sets a TTL in milliseconds."},
                 {"expireat", -3, kWrite, "@keyspace @fast", key_at(1, use::kUpdate),
                  expire<kUnixSeconds>, "Sets an expiry time in Unix seconds."},
                 {"pexpireat", -3, kWrite, "@keyspace @fast", key_at(1, use::kUpdate),
                  expire<kUnixMilliseconds>, "Sets an expiry time in Unix milliseconds."},
                 {"persist", 2, kWrite, "@keyspace @fast", key_at(1, use::kUpdate), persist,
                  "Removes an expiry time."},
                 {"ttl", 2, kRead | kNondeterministic, "@keyspace @fast", key_at(1, use::kRead),
                  expiry_time<kSecondsFromNow>, "Returns the TTL in seconds."},
                 {"pttl", 2, kRead | kNondeterministic, "@keyspace @fast", key_at(1, use::kRead),
                  expiry_time<kMillisecondsFromNow>, "Returns the TTL in milliseconds."},
                 {"expiretime", 2, kRead, "@keyspace @fast", key_at(1, use::kRead),
                  expiry_time<kUnixSeconds>, "Returns the expiry time in Unix seconds."},
                 {"pexpiretime", 2, kRead, "@keyspace @fast", key_at(1, use::kRead),
                  expiry_time<kUnixMilliseconds>, "Returns the expiry time in Unix milliseconds."},
             });
}

}  // namespace ashlar::redis::key_commands
