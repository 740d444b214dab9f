// The commands on strings.
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/head_mark.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/deadlines.h"
#include "commands/data/families.h"
#include "commands/data/string_values.h"
#include "resp/numbers.h"
#include "types/string_rewrites.h"

namespace ashlar::redis::string_commands {
namespace {

void reply_value(const Call& call, const Object& object) {
  object.type == KeyType::kString ? call.reply.bulk(object.value) : call.reply.null();
}

void reply_length(const Call& call, const StringValue& string) {
  call.reply.integer(static_cast<int64_t>(string.size()));
}

// --- Reading ---

Status get(Call& call) {
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  reply_value(call, *object);
  return {};
}

template <bool kRefusesCollections>
Status mget(Call& call) {
  const ScratchObject object;
  call.reply.array(call.args.size() - 1);
  auto ahead = keys_ahead(call, call.args.subspan(1), true);
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY(kRefusesCollections ? load_string(call, i, object.get())
                                   : call.store.load(call.key(i), object.get()));
    reply_value(call, *object);
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

Status length(Call& call) {
  ASHLAR_TRY_ASSIGN(const StringValue string, StringValue::open(call.store, call.key(1)));
  reply_length(call, string);
  return {};
}

Status getrange(Call& call) {
  Positions asked;
  ASHLAR_TRY_ASSIGN(asked.first, integer_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(asked.last, integer_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  const Positions range = asked.within(static_cast<int64_t>(string.size()));
  std::string part;
  if (!asked.is_backward_from_end() && !range.empty()) {
    const int64_t bytes = range.last - range.first + 1;
    ASHLAR_TRY(call.allowance().charge(bytes));
    part.resize(bytes);
    ASHLAR_TRY(string.read(range.first, part));
  }
  call.reply.bulk(part);
  return {};
}

// --- SET, GETEX and their relatives ---

struct SetOptions {
  bool if_absent = false;
  bool if_present = false;
  bool replies_old_value = false;
  bool keeps_deadline = false;
  bool persists = false;
  std::optional<TimeFormat> format{};
  std::string_view time{};
  std::optional<std::string_view> if_equal{};

  bool reads_value() const { return replies_old_value || if_equal; }
  bool reads() const { return if_absent || if_present || keeps_deadline || reads_value(); }
};

std::optional<TimeFormat> time_format_of(std::string_view option) {
  if (is_word(option, "ex")) return kSecondsFromNow;
  if (is_word(option, "px")) return kMillisecondsFromNow;
  if (is_word(option, "exat")) return kUnixSeconds;
  if (is_word(option, "pxat")) return kUnixMilliseconds;
  return std::nullopt;
}

// The options of SET, or else of GETEX. An option may be repeated.
Result<SetOptions> parse_set_options(Arguments words, bool is_set) {
  SetOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (const auto format = time_format_of(words[i])) {
      if (++i == words.size() || options.format.value_or(*format) != *format) return syntax_error();
      options.format = format;
      options.time = words[i];
    } else if (is_set && is_word(words[i], "nx")) {
      options.if_absent = true;
    } else if (is_set && is_word(words[i], "xx")) {
      options.if_present = true;
    } else if (is_set && is_word(words[i], "ifeq")) {
      if (++i == words.size() || options.if_equal) return syntax_error();
      options.if_equal = words[i];
    } else if (is_set && is_word(words[i], "get")) {
      options.replies_old_value = true;
    } else if (is_set && is_word(words[i], "keepttl")) {
      options.keeps_deadline = true;
    } else if (!is_set && is_word(words[i], "persist")) {
      options.persists = true;
    } else {
      return syntax_error();
    }
  }
  if (options.if_absent && options.if_present) return syntax_error();
  if (options.if_equal && (options.if_absent || options.if_present)) return syntax_error();
  if (options.format && (options.keeps_deadline || options.persists)) return syntax_error();
  return options;
}

// 0 if the options give none.
Result<uint64_t> deadline_in(const Call& call, const SetOptions& options) {
  if (!options.format) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(const int64_t at_ms, deadline_argument(call, options.time, *options.format, 1));
  return static_cast<uint64_t>(at_ms);
}

// False if the options' condition does not hold. Replies only with the old value.
Result<bool> set_value(const Call& call, std::string_view value, const SetOptions& options) {
  ASHLAR_TRY_ASSIGN(uint64_t deadline_ms, deadline_in(call, options));
  if (options.reads()) {
    const ScratchObject old;
    ASHLAR_TRY(options.reads_value() ? load_string(call, 1, old.get())
                                     : call.store.describe(call.key(1), old.get()));
    if (options.replies_old_value) reply_value(call, *old);
    if (options.if_equal && (!old->exists() || old->value != *options.if_equal)) return false;
    if (old->exists() ? options.if_absent : options.if_present) return false;
    if (options.keeps_deadline) deadline_ms = old->expires_at_ms;
  }
  ASHLAR_TRY(call.store.put_string(call.key(1), value, deadline_ms));
  notify(call, kStringEvent, "set");
  if (options.format) notify(call, kGenericEvent, "expire");
  return true;
}

Status set(Call& call) {
  if (call.args.size() == 3) {
    call.reply.ok();
    notify(call, kStringEvent, "set");
    return call.store.put_string(call.key(1), call.args[2]);
  }
  ASHLAR_TRY_ASSIGN(const SetOptions options, parse_set_options(call.args.subspan(3), true));
  ASHLAR_TRY_ASSIGN(const bool written, set_value(call, call.args[2], options));
  if (!options.replies_old_value) written ? call.reply.ok() : call.reply.null();
  return {};
}

Status setnx(Call& call) {
  ASHLAR_TRY_ASSIGN(const bool written, set_value(call, call.args[2], {.if_absent = true}));
  call.reply.integer(written);
  return {};
}

template <TimeFormat kFormat>
Status setex(Call& call) {
  call.reply.ok();
  return set_value(call, call.args[3], {.format = kFormat, .time = call.args[2]}).status();
}

Status getset(Call& call) {
  return set_value(call, call.args[2], {.replies_old_value = true}).status();
}

Status getdel(Call& call) {
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  reply_value(call, *object);
  if (object->exists()) notify(call, kGenericEvent, "del");
  return object->exists() ? call.store.erase(call.key(1)) : Status();
}

Status delifeq(Call& call) {
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  const bool is_equal = object->exists() && object->value == call.args[2];
  call.reply.integer(is_equal ? 1 : 0);
  if (is_equal) notify(call, kGenericEvent, "del");
  return is_equal ? call.store.erase(call.key(1)) : Status();
}

Status getex(Call& call) {
  ASHLAR_TRY_ASSIGN(const SetOptions options, parse_set_options(call.args.subspan(2), false));
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  reply_value(call, *object);
  if (!object->exists()) return {};
  if (!options.format && !(options.persists && object->expires_at_ms != 0)) return {};
  ASHLAR_TRY_ASSIGN(const uint64_t deadline_ms, deadline_in(call, options));
  if (options.format && deadline_ms <= call.store.now_ms()) {
    notify(call, kGenericEvent, "del");
    return call.store.erase(call.key(1));
  }
  notify(call, kGenericEvent, options.format ? "expire" : "persist");
  if (object->value.size() > kStringChunkBytes && deadline_ms <= kLatestHeadDeadline) {
    ASHLAR_TRY(call.store.load_entry(call.key(1), object.get()));  // it may have a head
  }
  return put_with_expiry(call.store, call.key(1), object.get(), deadline_ms);
}

Status put_pairs(const Call& call) {
  ReadAhead ahead(call.args.size() / 2, [&](std::size_t pair) {
    call.store.probe_put(call.key(1 + 2 * pair), call.args[2 + 2 * pair]);
  });
  for (std::size_t i = 1; i < call.args.size(); i += 2) {
    ahead.next();
    ASHLAR_TRY(call.store.put_string(call.key(i), call.args[i + 1]));
    notify(call, kStringEvent, "set", call.key(i));
  }
  return {};
}

Status mset(Call& call) {
  if (call.args.size() % 2 == 0) return arity_error("mset");
  call.reply.ok();
  return put_pairs(call);
}

Status msetnx(Call& call) {
  if (call.args.size() % 2 == 0) return arity_error("msetnx");
  bool any_exists = false;
  auto ahead = keys_ahead(call, call.args.subspan(1), false, 2);
  for (std::size_t i = 1; i < call.args.size() && !any_exists; i += 2) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(any_exists, call.store.exists(call.key(i)));
  }
  call.reply.integer(!any_exists);
  return any_exists ? Status() : put_pairs(call);
}

// --- Changing a value. The expiry time is kept. ---

Status append(Call& call) {
  notify(call, kStringEvent, "append");
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  if (!string.exists() || !call.args[2].empty()) {
    ASHLAR_TRY(write_string(string, string.size(), call.args[2]));
    ASHLAR_TRY(string.save());
  }
  reply_length(call, string);
  return {};
}

Status setrange(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t offset, integer_argument(call.args[2]));
  if (offset < 0) return command_error("ERR offset is out of range");
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  if (!call.args[3].empty()) {
    ASHLAR_TRY(write_string(string, offset, call.args[3]));
    ASHLAR_TRY(string.save());
    notify(call, kStringEvent, "setrange");
  }
  reply_length(call, string);
  return {};
}

Status add(const Call& call, int64_t increment) {
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  int64_t number = 0;
  if (object->exists()) {
    ASHLAR_TRY_ASSIGN(number, integer_argument(object->value));
  }
  if (__builtin_add_overflow(number, increment, &number)) {
    return command_error("ERR increment or decrement would overflow");
  }
  call.reply.integer(number);
  notify(call, kStringEvent, "incrby");
  std::array<char, 20> digits{};
  const char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  return call.store.put_string(call.key(1), {digits.data(), end}, object->expires_at_ms);
}

Status incrby(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t increment, integer_argument(call.args[2]));
  return add(call, increment);
}

Status decrby(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t decrement, integer_argument(call.args[2]));
  if (decrement == INT64_MIN) return command_error("ERR decrement would overflow");
  return add(call, -decrement);
}

Status incrbyfloat(Call& call) {
  const ScratchObject object;
  ASHLAR_TRY(load_string(call, 1, object.get()));
  const auto number = parse_long_double(object->exists() ? std::string_view(object->value) : "0");
  const auto increment = parse_long_double(call.args[2]);
  if (!number || !increment) return command_error("ERR value is not a valid float");
  const long double sum = *number + *increment;
  if (!std::isfinite(sum)) return command_error("ERR increment would produce NaN or Infinity");
  const std::string text = format_long_double(sum);
  call.reply.bulk(text);
  notify(call, kStringEvent, "incrbyfloat");
  return call.store.put_string(call.key(1), text, object->expires_at_ms);
}

// SET with GET or IFEQ also reads. A time that is spelled like them is an error anyway.
KeyFlags key_flags_of_set(Arguments args) {
  for (std::size_t i = 3; i < args.size(); ++i) {
    if (is_word(args[i], "get") || is_word(args[i], "ifeq")) return use::kReadUpdate;
  }
  return use::kOverwrite;
}

std::vector<CommandSpec> specs() {
  return {
      {"get", 2, kRead, "@string @fast", key_at(1, use::kRead), get, "Returns a string."},
      {"mget", -2, kRead, "@string @fast", key_range(1, -1, use::kRead), mget<false>,
       "Returns several strings.", cluster_tips(RequestPolicy::kMultiShard)},
      {"ash.mget", -2, kRead, "@string @fast @ashlar", key_range(1, -1, use::kRead), mget<true>,
       "Returns several strings, or fails if a key has another type.",
       cluster_tips(RequestPolicy::kMultiShard)},
      {"strlen", 2, kRead, "@string @fast", key_at(1, use::kInspect), length,
       "Returns the length of a string."},
      {"getrange", 4, kRead, "@string", key_at(1, use::kRead), getrange,
       "Returns part of a string."},
      {"substr", 4, kRead, "@string", key_at(1, use::kRead), getrange, "Returns part of a string."},
      {"lcs", -3, kRead, "@string", key_range(1, 2, use::kRead), lcs,
       "Finds the longest common subsequence of two strings."},
      {"set", -3, kWrite | kBlindWrite, "@string", key_at(1, use::kReadUpdate, key_flags_of_set),
       set, "Stores a string, replacing a value of any type."},
      {"setnx", 3, kWrite, "@string @fast", key_at(1, use::kCreate), setnx,
       "Stores a string if the key is absent."},
      {"setex", 4, kWrite, "@string", key_at(1, use::kOverwrite), setex<kSecondsFromNow>,
       "Stores a string with a TTL in seconds."},
      {"psetex", 4, kWrite, "@string", key_at(1, use::kOverwrite), setex<kMillisecondsFromNow>,
       "Stores a string with a TTL in milliseconds."},
      {"getset", 3, kWrite, "@string @fast", key_at(1, use::kReadUpdate), getset,
       "Stores a string and returns the old one."},
      {"getdel", 2, kWrite, "@string @fast", key_at(1, use::kReadDelete), getdel,
       "Returns a string and deletes it."},
      {"delifeq", 3, kWrite, "@string @fast", key_at(1, use::kReadDelete), delifeq,
       "Deletes a string if it has a given value."},
      {"getex", -2, kWrite, "@string @fast", key_at(1, use::kReadUpdate), getex,
       "Returns a string and changes its expiry time."},
      {"mset", -3, kWrite, "@string", key_range(1, -1, use::kOverwrite, 2), mset,
       "Stores several strings atomically.",
       cluster_tips(RequestPolicy::kMultiShard, ResponsePolicy::kAllSucceeded)},
      // It has no tips, because a client that split it by slot would break its condition.
      {"msetnx", -3, kWrite, "@string", key_range(1, -1, use::kCreate, 2), msetnx,
       "Stores several strings if all keys are absent."},
      {"append", 3, kWrite, "@string @fast", key_at(1, use::kInsert), append,
       "Appends bytes to a string."},
      {"setrange", 4, kWrite, "@string", key_at(1, use::kUpdate), setrange,
       "Overwrites part of a string."},
      {"incr", 2, kWrite, "@string @fast", key_at(1, use::kReadUpdate),
       [](Call& call) { return add(call, 1); }, "Adds 1 to an integer."},
      {"decr", 2, kWrite, "@string @fast", key_at(1, use::kReadUpdate),
       [](Call& call) { return add(call, -1); }, "Subtracts 1 from an integer."},
      {"incrby", 3, kWrite, "@string @fast", key_at(1, use::kReadUpdate), incrby,
       "Adds to an integer."},
      {"decrby", 3, kWrite, "@string @fast", key_at(1, use::kReadUpdate), decrby,
       "Subtracts from an integer."},
      {"incrbyfloat", 3, kWrite, "@string @fast", key_at(1, use::kReadUpdate), incrbyfloat,
       "Adds to a floating-point number."},
  };
}

}  // namespace
}  // namespace ashlar::redis::string_commands

namespace ashlar::redis {

void add_string_commands(CommandTable* table) {
  table->add("string", string_commands::specs());
  string_commands::add_bitmap_commands(table);
  string_commands::add_bitfield_commands(table);
  string_commands::add_hyperloglog_commands(table);
}

}  // namespace ashlar::redis
