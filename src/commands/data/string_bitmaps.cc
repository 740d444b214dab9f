// The commands that treat a string as an array of bits. Bit 0 is the highest of the first byte.
#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include "base/coding.h"
#include "commands/core/key_events.h"
#include "commands/core/probes.h"
#include "commands/data/string_values.h"

namespace ashlar::redis::string_commands {
namespace {

constexpr std::size_t kBitmapBytesPerStep = 256;
constexpr int64_t kMaximumBlockBytes = 256 << 10;

unsigned mask_of(int64_t bit) {
  return 0x80U >> (bit % 8);
}

bool bit_at(std::string_view bytes, int64_t bit) {
  return bit / 8 < std::ssize(bytes) &&
         (static_cast<unsigned char>(bytes[bit / 8]) & mask_of(bit)) != 0;
}

// Whether the 64 bits from `bit` on begin at a byte and are all in the range.
bool has_word_at(Positions bits, int64_t bit) {
  return bit % 8 == 0 && bits.last - bit >= 63;
}

int64_t count_bits(std::string_view bytes, Positions bits) {
  int64_t count = 0;
  for (int64_t bit = bits.first; bit <= bits.last;) {
    const bool is_word = has_word_at(bits, bit);
    count += is_word ? std::popcount(load<uint64_t>(&bytes[bit / 8])) : bit_at(bytes, bit);
    bit += is_word ? 64 : 1;
  }
  return count;
}

// -1 if there is none.
int64_t find_bit(std::string_view bytes, Positions bits, bool wanted) {
  const uint64_t unwanted_word = wanted ? 0 : UINT64_MAX;
  for (int64_t bit = bits.first; bit <= bits.last;) {
    if (bit_at(bytes, bit) == wanted) return bit;
    bit += has_word_at(bits, bit) && load<uint64_t>(&bytes[bit / 8]) == unwanted_word ? 64 : 1;
  }
  return -1;
}

// The bits in the unit that the argument at `position` names, or in a byte if there is none.
Result<int64_t> unit_argument(const Call& call, std::size_t position) {
  if (position >= call.args.size() || is_word(call.args[position], "byte")) return 8;
  if (is_word(call.args[position], "bit")) return 1;
  return syntax_error();
}

// The bits of the string that a range of such units covers.
Positions bits_of(const StringValue& string, Positions asked, int64_t unit) {
  const Positions range = asked.within(static_cast<int64_t>(string.size()) * 8 / unit);
  return range.empty() ? range : Positions{range.first * unit, (range.last + 1) * unit - 1};
}

// Reads `bits` in blocks of growing size. Calls visit(bytes, its bits among them, the position of
// its bit 0) for each, until that returns false.
template <typename Visit>
Status for_each_block(const Call& call, StringValue& string, Positions bits, const Visit& visit) {
  std::string block;
  for (int64_t bytes = kStringChunkBytes; !bits.empty();
       bytes = std::min(2 * bytes, kMaximumBlockBytes)) {
    const int64_t origin = bits.first / 8 * 8;
    const Positions inside{bits.first - origin, std::min(bits.last - origin, bytes * 8 - 1)};
    block.resize(inside.last / 8 + 1);
    ASHLAR_TRY(call.allowance().spend(block.size() / kBitmapBytesPerStep));
    ASHLAR_TRY(string.read(origin / 8, block));
    if (!visit(block, inside, origin)) break;
    bits.first = origin + inside.last + 1;
  }
  return {};
}

Status getbit(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t bit, bit_offset_argument(call.args[2]));
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  char byte = 0;
  ASHLAR_TRY(string.read(bit / 8, {&byte, 1}));
  call.reply.integer(bit_at({&byte, 1}, bit % 8));
  return {};
}

Status setbit(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t bit, bit_offset_argument(call.args[2]));
  constexpr std::string_view kError = "ERR bit is not an integer or out of range";
  ASHLAR_TRY_ASSIGN(const int64_t wanted, integer_argument(call.args[3], 0, 1, kError));
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  char byte = 0;
  ASHLAR_TRY(string.read(bit / 8, {&byte, 1}));
  const int64_t old = bit_at({&byte, 1}, bit % 8);
  call.reply.integer(old);
  if (old == wanted && std::cmp_less(bit / 8, string.size())) return {};
  notify(call, kStringEvent, "setbit");
  if (old != wanted) byte = static_cast<char>(byte ^ mask_of(bit));
  ASHLAR_TRY(string.write(bit / 8, {&byte, 1}));
  return string.save();
}

Result<int64_t> count_asked_bits(const Call& call) {
  if (call.args.size() == 3 || call.args.size() > 5) return syntax_error();
  Positions asked;
  if (call.args.size() > 2) {
    ASHLAR_TRY_ASSIGN(asked.first, integer_argument(call.args[2]));
    ASHLAR_TRY_ASSIGN(asked.last, integer_argument(call.args[3]));
  }
  ASHLAR_TRY_ASSIGN(const int64_t unit, asked.is_backward_from_end() ? 1 : unit_argument(call, 4));
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  if (!string.exists() || asked.is_backward_from_end()) return 0;
  int64_t count = 0;
  const auto add = [&](std::string_view block, Positions inside, int64_t /*origin*/) {
    count += count_bits(block, inside);
    return true;
  };
  ASHLAR_TRY(for_each_block(call, string, bits_of(string, asked, unit), add));
  return count;
}

Status bitcount(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t count, count_asked_bits(call));
  call.reply.integer(count);
  return {};
}

Result<int64_t> find_asked_bit(const Call& call, bool wanted) {
  if (call.args.size() > 6) return syntax_error();
  Positions asked;
  if (call.args.size() > 3) {
    ASHLAR_TRY_ASSIGN(asked.first, integer_argument(call.args[3]));
  }
  ASHLAR_TRY_ASSIGN(const int64_t unit, unit_argument(call, 5));
  const bool has_end = call.args.size() > 4;
  if (has_end) {
    ASHLAR_TRY_ASSIGN(asked.last, integer_argument(call.args[4]));
  }
  ASHLAR_TRY_ASSIGN(StringValue string, StringValue::open(call.store, call.key(1)));
  if (!string.exists()) return wanted ? -1 : 0;
  const Positions bits = bits_of(string, asked, unit);
  int64_t found = -1;
  const auto search = [&](std::string_view block, Positions inside, int64_t origin) {
    if (const int64_t bit = find_bit(block, inside, wanted); bit >= 0) found = origin + bit;
    return found < 0;
  };
  ASHLAR_TRY(for_each_block(call, string, bits, search));
  // Without an end, the string counts as followed by zeros.
  return found < 0 && !wanted && !has_end && !bits.empty() ? bits.last + 1 : found;
}

Status bitpos(Call& call) {
  ASHLAR_TRY_ASSIGN(const int64_t wanted, integer_argument(call.args[2]));
  if (wanted != 0 && wanted != 1) return command_error("ERR The bit argument must be 1 or 0.");
  ASHLAR_TRY_ASSIGN(const int64_t found, find_asked_bit(call, wanted == 1));
  call.reply.integer(found);
  return {};
}

// Folds the source strings of BITOP, padded with zeros to the same length.
template <typename Operation>
Result<std::string> combine(const Call& call, Operation operation) {
  std::string result;
  const ScratchObject source;
  auto ahead = keys_ahead(call, call.args.subspan(3), true);
  for (std::size_t i = 3; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY(load_string(call, i, source.get()));
    const std::size_t bytes = std::max(result.size(), source->value.size());
    ASHLAR_TRY(call.allowance().charge(bytes - result.size()));
    ASHLAR_TRY(call.allowance().spend(bytes / kBitmapBytesPerStep));
    if (i == 3) {
      result = source->value;
      continue;
    }
    result.resize(bytes);
    source->value.resize(bytes);
    std::ranges::transform(result, source->value, result.begin(), operation);
  }
  return result;
}

Result<std::string> bitop_result(const Call& call) {
  const std::string_view name = call.args[1];
  if (is_word(name, "and")) return combine(call, std::bit_and<char>());
  if (is_word(name, "or")) return combine(call, std::bit_or<char>());
  if (is_word(name, "xor")) return combine(call, std::bit_xor<char>());
  if (!is_word(name, "not")) return syntax_error();
  if (call.args.size() != 4) {
    return command_error("ERR BITOP NOT must be called with a single source key.");
  }
  ASHLAR_TRY_ASSIGN(std::string result, combine(call, std::bit_or<char>()));
  std::ranges::transform(result, result.begin(), std::bit_not<char>());
  return result;
}

Status bitop(Call& call) {
  ASHLAR_TRY_ASSIGN(const std::string result, bitop_result(call));
  call.reply.integer(std::ssize(result));
  ASHLAR_TRY(notify_replacement(call, kStringEvent, "set", call.key(2), result.size()));
  if (!result.empty()) return call.store.put_string(call.key(2), result);
  ASHLAR_TRY_ASSIGN(const bool exists, call.store.exists(call.key(2)));
  return exists ? call.store.erase(call.key(2)) : Status();
}

}  // namespace

void add_bitmap_commands(CommandTable* table) {
  table->add("bitmap", {
                           {"getbit", 3, kRead, "@bitmap @fast", key_at(1, use::kRead), getbit,
                            "Returns one bit of a string."},
                           {"setbit", 4, kWrite, "@bitmap", key_at(1, use::kReadUpdate), setbit,
                            "Changes one bit of a string."},
                           {"bitcount", -2, kRead, "@bitmap", key_at(1, use::kRead), bitcount,
                            "Counts the 1 bits of a string."},
                           {"bitpos", -3, kRead, "@bitmap", key_at(1, use::kRead), bitpos,
                            "Finds the first 0 or 1 bit of a string."},
                           {"bitop", -4, kWrite, "@bitmap",
                            key_at(2, use::kOverwrite) + key_range(3, -1, use::kRead), bitop,
                            "Stores the bitwise combination of strings."},
                       });
}

}  // namespace ashlar::redis::string_commands
