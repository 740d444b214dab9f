// The hash commands that take FIELDS: the HEXPIRE family, HGETEX, HSETEX and HGETDEL. Their replies
// and errors are those of Redis 8.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/deadlines.h"
#include "commands/data/hash_commands.h"

namespace ashlar::redis::hash_commands {
namespace {

// The replies for one field.
enum FieldOutcome : int64_t {
  kNoField = -2,
  kNoDeadline = -1,
  kNotAllowed = 0,
  kChanged = 1,
  kDeleted = 2
};

constexpr std::pair<std::string_view, TimeFormat> kTimeOptions[] = {{"ex", kSecondsFromNow},
                                                                    {"px", kMillisecondsFromNow},
                                                                    {"exat", kUnixSeconds},
                                                                    {"pxat", kUnixMilliseconds}};

// A time that has passed becomes the present, and so is never 0.
Result<uint64_t> field_deadline(const Call& call, std::string_view time, TimeFormat format) {
  ASHLAR_TRY_ASSIGN(const int64_t number, integer_argument(time));
  if (number < 0) return command_error("ERR invalid expire time, must be >= 0");
  ASHLAR_TRY_ASSIGN(const int64_t at_ms, deadline_argument(call, time, format, 0));
  if (std::cmp_greater(at_ms, kLatestFieldDeadline)) {
    return command_error("ERR invalid expire time in '" + std::string(call.command.name) +
                         "' command");
  }
  return std::max(static_cast<uint64_t>(at_ms), call.store.now_ms());
}

// For a command without options.
Result<Arguments> listed_fields(const Call& call) {
  if (!is_word(call.args[2], "fields")) {
    return command_error("ERR Mandatory argument FIELDS is missing or not at the right position");
  }
  ASHLAR_TRY_ASSIGN(const int64_t count,
                    integer_argument(call.args[3], 1, INT64_MAX,
                                     "ERR Number of fields must be a positive integer"));
  if (std::cmp_equal(count, call.args.size() - 4)) return call.args.subspan(4);
  return command_error("ERR The `numfields` parameter must match the number of arguments");
}

struct FieldsSyntax {
  std::size_t words_per_field = 1;
  std::string_view bad_count = "ERR invalid number of fields";
  // If no field follows FIELDS and its count. Empty: that is checked later, like any missing field.
  std::string_view too_short{};
};

// Finds FIELDS among options. take_option(rest) returns how many words it has used, or 0.
template <typename TakeOption>
Result<Arguments> fields_among_options(const Call& call, std::size_t first,
                                       const FieldsSyntax& syntax, const TakeOption& take_option) {
  Arguments fields;
  for (Arguments rest = call.args.subspan(first); !rest.empty();) {
    if (!is_word(rest[0], "fields")) {
      ASHLAR_TRY_ASSIGN(const std::size_t used, take_option(rest));
      if (used == 0) return command_error("ERR unknown argument: " + excerpt(rest[0]));
      rest = rest.subspan(used);
      continue;
    }
    if (!fields.empty()) return command_error("ERR FIELDS keyword specified multiple times");
    if (rest.size() < 3 && !syntax.too_short.empty()) return command_error(syntax.too_short);
    if (rest.size() < 2) return arity_error(call.command.name);
    ASHLAR_TRY_ASSIGN(const int64_t count,
                      integer_argument(rest[1], 1, INT32_MAX, syntax.bad_count));
    const std::size_t words = static_cast<std::size_t>(count) * syntax.words_per_field;
    if (words > rest.size() - 2) return command_error("ERR wrong number of arguments");
    fields = rest.subspan(2, words);
    rest = rest.subspan(2 + words);
  }
  if (fields.empty()) return command_error("ERR missing FIELDS argument");
  return fields;
}

// Nullopt for a field that does not exist.
Result<std::optional<uint64_t>> find_deadline(Hash& hash, std::string_view field) {
  ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(field, nullptr));
  if (!found) return std::optional<uint64_t>();
  ASHLAR_TRY_ASSIGN(const uint64_t at_ms, hash.deadline(field));
  return std::optional(at_ms);
}

// Gives fields one deadline: none for 0, and deletion for one that has passed.
class DeadlineChange {
 public:
  DeadlineChange(const Call& call, Hash* hash, uint64_t at_ms)
      : call_(call), hash_(*hash), at_ms_(at_ms) {}

  bool deletes() const { return at_ms_ != 0 && at_ms_ <= call_.store.now_ms(); }
  // The field exists, unless it was named before. Returns whether that counts as a change.
  Result<bool> apply(std::string_view field) {
    ASHLAR_TRY_ASSIGN(const bool differs,
                      deletes() ? hash_.erase_member(field) : hash_.set_deadline(field, at_ms_));
    const bool counts = differs || at_ms_ != 0;
    has_changed_ = has_changed_ || counts;
    return counts;
  }
  Status save() {
    if (!has_changed_) return {};
    return save_removal(call_, hash_, deletes() ? "hdel" : (at_ms_ != 0 ? "hexpire" : "hpersist"));
  }

 private:
  const Call& call_;
  Hash& hash_;
  const uint64_t at_ms_;
  bool has_changed_ = false;
};

// `condition` is in lower case, or empty. No deadline counts as later than any.
bool meets(std::string_view condition, uint64_t wanted_ms, uint64_t current_ms) {
  if (condition == "nx") return current_ms == 0;
  if (condition == "xx") return current_ms != 0;
  if (condition == "gt") return current_ms != 0 && wanted_ms > current_ms;
  return condition != "lt" || current_ms == 0 || wanted_ms < current_ms;
}

template <TimeFormat kFormat>
Status hexpire(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  ASHLAR_TRY_ASSIGN(const uint64_t at_ms, field_deadline(call, call.args[2], kFormat));
  std::string_view condition;
  bool has_several = false;
  const auto take_condition = [&](Arguments rest) -> Result<std::size_t> {
    for (const std::string_view word : {"nx", "xx", "gt", "lt"}) {
      if (!is_word(rest[0], word)) continue;
      has_several = has_several || (!condition.empty() && condition != word);
      condition = word;
      return std::size_t{1};
    }
    return std::size_t{0};
  };
  const FieldsSyntax syntax{1, "ERR Parameter `numFields` should be greater than 0",
                            "ERR FIELDS requires at least numfields and one field argument"};
  ASHLAR_TRY_ASSIGN(const Arguments fields, fields_among_options(call, 3, syntax, take_condition));
  if (has_several) return command_error("ERR Multiple condition flags specified");
  DeadlineChange change(call, &hash, at_ms);
  call.reply.array(fields.size());
  auto ahead = members_ahead(hash.collection(), fields);
  for (const std::string_view field : fields) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> current_ms, find_deadline(hash, field));
    if (!current_ms || !meets(condition, at_ms, *current_ms)) {
      call.reply.integer(current_ms ? kNotAllowed : kNoField);
      continue;
    }
    ASHLAR_TRY(change.apply(field).status());
    call.reply.integer(change.deletes() ? kDeleted : kChanged);
  }
  return change.save();
}

Status hpersist(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  ASHLAR_TRY_ASSIGN(const Arguments fields, listed_fields(call));
  DeadlineChange change(call, &hash, 0);
  call.reply.array(fields.size());
  auto ahead = members_ahead(hash.collection(), fields);
  for (const std::string_view field : fields) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(field, nullptr));
    ASHLAR_TRY_ASSIGN(const bool had_deadline, found ? change.apply(field) : false);
    call.reply.integer(had_deadline ? kChanged : (found ? kNoDeadline : kNoField));
  }
  return change.save();
}

template <TimeFormat kFormat>
Status httl(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, Hash::open(call.store, call.key(1)));
  ASHLAR_TRY_ASSIGN(const Arguments fields, listed_fields(call));
  const uint64_t base_ms = kFormat.is_relative ? call.store.now_ms() : 0;
  call.reply.array(fields.size());
  auto ahead = members_ahead(hash.collection(), fields);
  for (const std::string_view field : fields) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> at_ms, find_deadline(hash, field));
    if (!at_ms || *at_ms == 0) {
      call.reply.integer(at_ms ? kNoDeadline : kNoField);
    } else {
      const auto time_ms = static_cast<int64_t>(*at_ms - base_ms);
      call.reply.integer((time_ms + kFormat.unit_ms - 1) / kFormat.unit_ms);
    }
  }
  return {};
}

// Replies with the values, and gives the fields the deadline if there is one.
Status get_and_change(Call& call, Hash& hash, Arguments fields, std::optional<uint64_t> at_ms) {
  DeadlineChange change(call, &hash, at_ms.value_or(0));
  std::string value;
  call.reply.array(fields.size());
  auto ahead = members_ahead(hash.collection(), fields);
  for (const std::string_view field : fields) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(field, &value));
    found ? call.reply.bulk(value) : call.reply.null();
    if (found && at_ms) ASHLAR_TRY(change.apply(field).status());
    ASHLAR_TRY(call.keep_going());
  }
  return change.save();
}

Status hgetdel(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  ASHLAR_TRY_ASSIGN(const Arguments fields, listed_fields(call));
  return get_and_change(call, hash, fields, call.store.now_ms());
}

// EX, PX, EXAT, PXAT, or the word without a time, for which *at_ms becomes 0.
Result<std::size_t> take_time_option(const Call& call, Arguments rest, std::string_view plain_word,
                                     std::optional<uint64_t>* at_ms) {
  const auto* const timed = std::ranges::find_if(
      kTimeOptions, [&](const auto& option) { return is_word(rest[0], option.first); });
  const bool has_time = timed != std::end(kTimeOptions);
  if (!has_time && !is_word(rest[0], plain_word)) return std::size_t{0};
  if (std::exchange(*at_ms, 0)) {
    return command_error("ERR Only one of EX, PX, EXAT, PXAT or " + to_upper(plain_word) +
                         " arguments can be specified");
  }
  if (!has_time) return std::size_t{1};
  if (rest.size() < 2) return command_error("ERR missing expire time");
  ASHLAR_TRY_ASSIGN(*at_ms, field_deadline(call, rest[1], timed->second));
  return std::size_t{2};
}

Status hgetex(Call& call) {
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  std::optional<uint64_t> at_ms;
  const auto take_option = [&](Arguments rest) {
    return take_time_option(call, rest, "persist", &at_ms);
  };
  ASHLAR_TRY_ASSIGN(const Arguments fields, fields_among_options(call, 2, {}, take_option));
  return get_and_change(call, hash, fields, at_ms);
}

Status hsetex(Call& call) {
  std::optional<uint64_t> at_ms;  // 0: KEEPTTL
  std::optional<bool> must_exist;
  const auto take_option = [&](Arguments rest) -> Result<std::size_t> {
    const bool is_fxx = is_word(rest[0], "fxx");
    if (!is_fxx && !is_word(rest[0], "fnx")) return take_time_option(call, rest, "keepttl", &at_ms);
    if (!std::exchange(must_exist, is_fxx)) return std::size_t{1};
    return command_error("ERR Only one of FXX or FNX arguments can be specified");
  };
  ASHLAR_TRY_ASSIGN(const Arguments pairs,
                    fields_among_options(call, 2, {.words_per_field = 2}, take_option));
  ASHLAR_TRY_ASSIGN(Hash hash, open_for_writing(call));
  for (std::size_t at = 0; must_exist && at < pairs.size(); at += 2) {
    ASHLAR_TRY_ASSIGN(const bool found, hash.get_member(pairs[at], nullptr));
    if (found == *must_exist) continue;
    call.reply.integer(0);
    return {};
  }
  const bool sets_deadline = at_ms.value_or(0) != 0;
  DeadlineChange change(call, &hash, at_ms.value_or(0));
  auto ahead = members_ahead(hash.collection(), pairs, 2);
  for (std::size_t at = 0; at < pairs.size(); at += 2) {
    ahead.next();
    ASHLAR_TRY(hash.put_member(pairs[at], pairs[at + 1], at_ms.has_value()).status());
    if (sets_deadline) ASHLAR_TRY(change.apply(pairs[at]).status());
  }
  notify(call, kHashEvent, "hset");
  call.reply.integer(1);
  return sets_deadline ? change.save() : hash.save();
}

CommandSpec with_deadline_format(CommandSpec spec) {
  spec.format_version = kFieldDeadlineFormat;
  return spec;
}

CommandSpec expiry_spec(std::string_view name, Handler handler, std::string_view summary) {
  return with_deadline_format(
      {name, -6, kWrite, "@hash @fast", key_at(1, use::kUpdate), std::move(handler), summary});
}

}  // namespace

void add_deadline_commands(CommandTable* table) {
  table->add(
      "hash",
      {
          expiry_spec("hexpire", hexpire<kSecondsFromNow>, "Sets the TTL of fields in seconds."),
          expiry_spec("hpexpire", hexpire<kMillisecondsFromNow>,
                      "Sets the TTL of fields in milliseconds."),
          expiry_spec("hexpireat", hexpire<kUnixSeconds>,
                      "Sets the expiry time of fields in Unix seconds."),
          expiry_spec("hpexpireat", hexpire<kUnixMilliseconds>,
                      "Sets the expiry time of fields in Unix milliseconds."),
          expiry_spec("hsetex", hsetex, "Sets fields and their expiry time."),
          with_deadline_format({"hgetex", -5, kWrite, "@hash @fast", key_at(1, use::kReadUpdate),
                                hgetex, "Reads fields and changes their expiry time."}),
          {"hgetdel", -5, kWrite, "@hash @fast", key_at(1, use::kReadDelete), hgetdel,
           "Reads fields and removes them."},
          {"hpersist", -5, kWrite, "@hash @fast", key_at(1, use::kUpdate), hpersist,
           "Removes the expiry time of fields."},
          {"httl", -5, kRead | kNondeterministic, "@hash @fast", key_at(1, use::kRead),
           httl<kSecondsFromNow>, "Returns the TTL of fields in seconds."},
          {"hpttl", -5, kRead | kNondeterministic, "@hash @fast", key_at(1, use::kRead),
           httl<kMillisecondsFromNow>, "Returns the TTL of fields in milliseconds."},
          {"hexpiretime", -5, kRead, "@hash @fast", key_at(1, use::kRead), httl<kUnixSeconds>,
           "Returns the expiry time of fields in Unix seconds."},
          {"hpexpiretime", -5, kRead, "@hash @fast", key_at(1, use::kRead), httl<kUnixMilliseconds>,
           "Returns the expiry time of fields in Unix milliseconds."},
      });
}

}  // namespace ashlar::redis::hash_commands
