// BITFIELD and BITFIELD_RO: integers of any width at any bit of a string, highest bit first.
#include <algorithm>
#include <optional>
#include <vector>

#include "commands/core/key_events.h"
#include "commands/data/string_values.h"
#include "resp/numbers.h"

namespace ashlar::redis::string_commands {
namespace {

// Holds the sum of any two fields, and the nine bytes that a field can touch.
__extension__ using WideInteger = __int128;

struct BitField {
  bool is_signed = false;
  int width = 0;
  uint64_t first_bit = 0;

  uint64_t first_byte() const { return first_bit / 8; }
  uint64_t end_byte() const { return (first_bit + width + 7) / 8; }
  // The bits that follow it in its last byte.
  uint64_t padding() const { return end_byte() * 8 - first_bit - width; }
  WideInteger mask() const { return (WideInteger{1} << width) - 1; }
  WideInteger minimum() const { return is_signed ? -(WideInteger{1} << (width - 1)) : 0; }
  WideInteger maximum() const { return minimum() + mask(); }
  int64_t wrap(WideInteger value) const {
    return static_cast<int64_t>(((value - minimum()) & mask()) + minimum());
  }
};

struct FieldOperation {
  enum class Kind : unsigned char { kGet, kSet, kIncrement };
  enum class Overflow : unsigned char { kWrap, kSaturate, kFail };

  Kind kind = Kind::kGet;
  Overflow overflow = Overflow::kWrap;
  BitField field;
  int64_t operand = 0;
};

Result<BitField> bit_field_argument(std::string_view type, std::string_view offset) {
  BitField field{.is_signed = type.starts_with('i')};
  const bool has_letter = field.is_signed || type.starts_with('u');
  const int64_t width = has_letter ? parse_integer(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (field.is_signed ? 64 : 63)) {
    return command_error(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  field.width = static_cast<int>(width);
  const bool counts_fields = offset.starts_with('#');
  ASHLAR_TRY_ASSIGN(field.first_bit, bit_offset_argument(offset.substr(counts_fields ? 1 : 0),
                                                         counts_fields ? width : 1));
  return field;
}

Result<FieldOperation::Overflow> overflow_argument(std::string_view word) {
  if (is_word(word, "wrap")) return FieldOperation::Overflow::kWrap;
  if (is_word(word, "sat")) return FieldOperation::Overflow::kSaturate;
  if (is_word(word, "fail")) return FieldOperation::Overflow::kFail;
  return command_error("ERR Invalid OVERFLOW type specified");
}

Result<std::vector<FieldOperation>> parse_field_operations(Arguments words) {
  using enum FieldOperation::Kind;
  std::vector<FieldOperation> operations;
  FieldOperation next;
  while (!words.empty()) {
    if (is_word(words[0], "overflow") && words.size() > 1) {
      ASHLAR_TRY_ASSIGN(next.overflow, overflow_argument(words[1]));
      words = words.subspan(2);
      continue;
    }
    next.kind = is_word(words[0], "get") ? kGet : is_word(words[0], "set") ? kSet : kIncrement;
    const std::size_t count = next.kind == kGet ? 3 : 4;
    if (words.size() < count || (next.kind == kIncrement && !is_word(words[0], "incrby"))) {
      return syntax_error();
    }
    ASHLAR_TRY_ASSIGN(next.field, bit_field_argument(words[1], words[2]));
    if (next.kind != kGet) {
      ASHLAR_TRY_ASSIGN(next.operand, integer_argument(words[3]));
    }
    operations.push_back(next);
    words = words.subspan(count);
  }
  return operations;
}

// The field's next value, or nullopt if it must not overflow and would.
std::optional<int64_t> next_field_value(const FieldOperation& operation, int64_t old) {
  const BitField& field = operation.field;
  WideInteger value = operation.operand;
  if (operation.kind == FieldOperation::Kind::kIncrement) {
    value += old;
  } else if (!field.is_signed) {
    value = static_cast<uint64_t>(operation.operand);  // as in Redis, -1 is too large
  }
  const WideInteger nearest = std::clamp(value, field.minimum(), field.maximum());
  if (nearest != value && operation.overflow == FieldOperation::Overflow::kFail) return {};
  return field.wrap(operation.overflow == FieldOperation::Overflow::kSaturate ? nearest : value);
}

// Replies with its result. True if the string has changed.
Result<bool> apply_to_field(const FieldOperation& operation, Reply& reply, StringValue& string) {
  const BitField& field = operation.field;
  std::string bytes(field.end_byte() - field.first_byte(), '\0');
  ASHLAR_TRY(string.read(field.first_byte(), bytes));
  WideInteger window = 0;
  for (const char byte : bytes) window = window << 8 | static_cast<unsigned char>(byte);
  const int64_t old = field.wrap(window >> field.padding());
  const std::optional<int64_t> next =
      operation.kind == FieldOperation::Kind::kGet ? old : next_field_value(operation, old);
  next ? reply.integer(operation.kind == FieldOperation::Kind::kSet ? old : *next) : reply.null();
  if (!next || *next == old) return false;
  window ^= ((old ^ *next) & field.mask()) << field.padding();
  for (std::size_t at = bytes.size(); at > 0; window >>= 8) bytes[--at] = static_cast<char>(window);
  ASHLAR_TRY(string.write(field.first_byte(), bytes));
  return true;
}

Status bitfield(Call& call) {
  ASHLAR_TRY_ASSIGN(const auto operations, parse_field_operations(call.args.subspan(2)));
  uint64_t written_end = 0;
  for (const FieldOperation& operation : operations) {
    if (operation.kind == FieldOperation::Kind::kGet) continue;
    written_end = std::max(written_end, operation.field.end_byte());
  }
  if (written_end > 0 && !call.command.has(kWrite)) {
    return command_error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  // The string grows even for an operation that fails.
  bool has_changed = written_end > string.size();
  if (has_changed) ASHLAR_TRY(write_string(string, written_end, ""));
  call.reply.array(operations.size());
  for (const FieldOperation& operation : operations) {
    ASHLAR_TRY_ASSIGN(const bool is_changed, apply_to_field(operation, call.reply, string));
    has_changed = has_changed || is_changed;
  }
  if (!has_changed) return {};
  notify(call, kStringEvent, "setbit");
  return string.save();
}

KeyFlags key_flags_of_bitfield(Arguments args) {
  std::size_t at = 2;
  while (at < args.size()) {
    if (!is_word(args[at], "get") && !is_word(args[at], "overflow")) break;
    at += is_word(args[at], "get") ? 3 : 2;
  }
  return at == args.size() ? use::kRead : use::kReadUpdate;
}

}  // namespace

void add_bitfield_commands(CommandTable* table) {
  table->add("bitmap", {{"bitfield", -2, kWrite, "@bitmap",
                         key_at(1, use::kReadUpdate, key_flags_of_bitfield), bitfield,
                         "Reads, sets and increments integers of any width in a string."},
                        {"bitfield_ro", -2, kRead, "@bitmap @fast", key_at(1, use::kRead), bitfield,
                         "Reads integers of any width in a string."}});
}

}  // namespace ashlar::redis::string_commands
