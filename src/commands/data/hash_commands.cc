// The hash commands, except those of hash_deadlines.cc.
#include "commands/data/hash_commands.h"

#include <cmath>
#include <optional>
#include <string>

#include "commands/core/call.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/families.h"
#include "commands/data/member_walks.h"
#include "resp/numbers.h"

namespace ashlar::redis::hash_commands {
namespace {

// Of the expired fields that a write removes, so that they cannot pile up under a steady load.
constexpr std::size_t kReclaimedBytes = 8192;

Result<Hash> open_hash(const Call& call) {
  return Hash::open(call.store, call.key(1));
}

// Sets the field that the second argument names. It keeps its deadline.
Status save_field(const Call& call, Hash& hash, std::string_view value) {
  ASHLAR_TRY(hash.put_member(call.args[2], value, true).status());
  return hash.save();
}

// Returns the number of new fields.
Result<int64_t> set_fields(const Call& call) {
  if (call.args.size() % 2 != 0) return arity_error(call.command.name);
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  int64_t added = 0;
  auto ahead = members_ahead(hash.collection(), call.args.subspan(2), 2);
  for (std::size_t at = 2; at < call.args.size(); at += 2) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool is_new, hash.put_member(call.args[at], call.args[at + 1]));
    added += is_new ? 1 : 0;
  }
  ASHLAR_TRY(hash.save());
  notify(call, kHashEvent, "hset");
  return added;
}

Status hset(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t added, set_fields(call));
  call.reply.integer(added);
  return {};
}

Status hmset(Call& call) {
  call.reply.ok();
  return set_fields(call).status();
}

Status hsetnx(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(call.args[2], nullptr));
  call.reply.integer(found ? 0 : 1);
  if (!found) notify(call, kHashEvent, "hset");
  return found ? Status() : save_field(call, hash, call.args[3]);
}

Status hget(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  std::string value;
  auto ahead = members_ahead(hash.collection(), call.args.subspan(2));
  for (const std::string_view field : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(field, &value));
    found ? call.reply.bulk(value) : call.reply.null();
    ASHLAR_TRY(call.keep_going());
  }
  return {};
}

Status hmget(Call& call) {
  call.reply.array(call.args.size() - 2);
  return hget(call);
}

Status hdel(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  int64_t removed = 0;
  auto ahead = members_ahead(hash.collection(), call.args.subspan(2));
  for (const std::string_view field : call.args.subspan(2)) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool existed, hash.erase_member(field));
    removed += existed ? 1 : 0;
  }
  call.reply.integer(removed);
  return removed == 0 ? Status() : save_removal(call, hash, "hdel");
}

Status hexists(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(call.args[2], nullptr));
  call.reply.integer(found ? 1 : 0);
  return {};
}

Status hlen(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  ASHLAR_TRY(hash.count_expired());
  call.reply.integer(static_cast<int64_t>(hash.size()));
  return {};
}

Status hstrlen(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(call.args[2], &value));
  call.reply.integer(found ? static_cast<int64_t>(value.size()) : 0);
  return {};
}

Status hincrby(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t increment, integer_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  std::string text;
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(call.args[2], &text));
  const std::optional<int64_t> old = found ? parse_integer(text) : 0;
  if (!old) return command_error("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*old, increment, &sum)) {
    return command_error("ERR increment or decrement would overflow");
  }
  notify(call, kHashEvent, "hincrby");
  call.reply.integer(sum);
  return save_field(call, hash, std::to_string(sum));
}

Status hincrbyfloat(Call& call) {
  const std::optional<long double> increment = parse_long_double(call.args[3]);
  if (!increment) return command_error("ERR value is not a valid float");
  if (!std::isfinite(*increment)) return command_error("ERR value is NaN or Infinity");
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  std::string text;
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(call.args[2], &text));
  const std::optional<long double> old = found ? parse_long_double(text) : 0.0L;
  if (!old) return command_error("ERR hash value is not a float");
  const long double sum = *old + *increment;
  if (!std::isfinite(sum)) return command_error("ERR increment would produce NaN or Infinity");
  text = format_long_double(sum);
  notify(call, kHashEvent, "hincrbyfloat");
  call.reply.bulk(text);
  return save_field(call, hash, text);
}

Status list_hash(Call& call, bool with_fields, bool with_values) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  ASHLAR_TRY(hash.count_expired());
  const bool is_map = with_fields && with_values;
  is_map ? call.reply.map(hash.size()) : call.reply.array(hash.size());
  return member_walks::visit_all(call, hash, [&](std::string_view field, std::string_view value) {
    if (with_fields) call.reply.bulk(field);
    if (with_values) call.reply.bulk(value);
    return Status();
  });
}

Status hrandfield(Call& call) {
  const bool has_count = call.args.size() > 2;
  ASHLAR_TRY_ASSIGN(const int64_t count,
                    has_count ? member_walks::sample_count_argument(call.args[2]) : int64_t{1});
  const bool with_values = call.args.size() > 3;
  if (with_values && (call.args.size() > 4 || !is_word(call.args[3], "withvalues"))) {
    return syntax_error();
  }
  if (with_values && (count < -INT64_MAX / 2 || count > INT64_MAX / 2)) {
    return command_error("ERR value is out of range");
  }
  ASHLAR_TRY_ASSIGN(Hash hash, open_hash(call));
  ASHLAR_TRY(hash.count_expired());
  if (!has_count) return member_walks::reply_random_member(call, hash);
  const bool nests_pairs = with_values && call.reply.is_resp3();
  const uint64_t size = member_walks::sample_size(hash, count);
  call.reply.array(with_values && !nests_pairs ? 2 * size : size);
  const auto reply_field = [&](std::string_view field, std::string_view value) {
    if (nests_pairs) call.reply.array(2);
    call.reply.bulk(field);
    if (with_values) call.reply.bulk(value);
    return Status();
  };
  return member_walks::visit_sample(call, hash, count, with_values, reply_field);
}

Status hgetall(Call& call) {
  return list_hash(call, true, true);
}
Status hkeys(Call& call) {
  return list_hash(call, true, false);
}
Status hvals(Call& call) {
  return list_hash(call, false, true);
}

Status hscan(Call& call) {
  return member_walks::scan_page(call, KeyType::kHash);
}

std::vector<CommandSpec> specs() {
  return {
      {"hset", -4, kWrite, "@hash @fast", key_at(1, use::kUpdate), hset,
       "Sets fields, and counts the new ones."},
      {"hmset", -4, kWrite, "@hash @fast", key_at(1, use::kUpdate), hmset, "Sets fields."},
      {"hsetnx", 4, kWrite, "@hash @fast", key_at(1, use::kInsert), hsetnx,
       "Sets a field unless it exists."},
      {"hdel", -3, kWrite, "@hash @fast", key_at(1, use::kDelete), hdel, "Removes fields."},
      {"hincrby", 4, kWrite, "@hash @fast", key_at(1, use::kReadUpdate), hincrby,
       "Adds an integer to a field."},
      {"hincrbyfloat", 4, kWrite, "@hash @fast", key_at(1, use::kReadUpdate), hincrbyfloat,
       "Adds a real number to a field."},
      {"hget", 3, kRead, "@hash @fast", key_at(1, use::kRead), hget, "Reads one field."},
      {"hmget", -3, kRead, "@hash @fast", key_at(1, use::kRead), hmget, "Reads several fields."},
      {"hstrlen", 3, kRead, "@hash @fast", key_at(1, use::kInspect), hstrlen,
       "Counts the bytes of a field's value."},
      {"hexists", 3, kRead, "@hash @fast", key_at(1, use::kInspect), hexists, "Tests for a field."},
      {"hlen", 2, kRead, "@hash @fast", key_at(1, use::kInspect), hlen, "Counts the fields."},
      {"hgetall", 2, kRead | kUnordered, "@hash", key_at(1, use::kRead), hgetall,
       "Lists the fields with their values."},
      {"hkeys", 2, kRead | kUnordered, "@hash", key_at(1, use::kRead), hkeys, "Lists the fields."},
      {"hvals", 2, kRead | kUnordered, "@hash", key_at(1, use::kRead), hvals, "Lists the values."},
      {"hrandfield", -2, kRead | kNondeterministic, "@hash", key_at(1, use::kRead), hrandfield,
       "Picks fields at random."},
      {"hscan", -3, kRead | kNondeterministic, "@hash", key_at(1, use::kRead), hscan,
       "Lists fields and values page by page."},
  };
}

}  // namespace

Result<Hash> open_for_writing(const Call& call) {
  Result<Hash> hash = open_hash(call);
  if (!hash.ok() || !hash->may_have_expired()) return hash;
  ASHLAR_TRY_ASSIGN(const uint64_t removed, hash->reclaim(kReclaimedBytes));
  if (removed == 0) return hash;
  call.session.lookups.expired_fields += static_cast<uint32_t>(removed);
  ASHLAR_TRY(save_removal(call, *hash, "hexpired"));
  return open_hash(call);
}

Status save_removal(const Call& call, Hash& hash, std::string_view event) {
  ASHLAR_TRY(hash.save());
  notify_removal(call, kHashEvent, event, call.key(1), hash.size());
  return {};
}

}  // namespace ashlar::redis::hash_commands

namespace ashlar::redis {

void add_hash_commands(CommandTable* table) {
  table->add("hash", hash_commands::specs());
  hash_commands::add_deadline_commands(table);
}

}  // namespace ashlar::redis
