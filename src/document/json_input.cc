// The reading half of ashlar/json_stream.h.
//
// The usual text has a struct's members in their declared order, and is checked as it is read. At
// the first sign of anything else the parser checks the whole text, so both accept the same texts.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <limits>
#include <optional>
#include <utility>

#include "ashlar/arguments.h"
#include "ashlar/json_stream.h"
#include "base/base64.h"
#include "document/json_number.h"
#include "document/json_order.h"
#include "document/json_place_text.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "document/json_walker.h"
#include "document/timestamp.h"
#include "document/utf8.h"

namespace ashlar::json_stream {

class Input : public JsonWalker {
 public:
  Input(std::string_view key, std::string_view text) : JsonWalker(text), key_(key), text_(text) {}

  using JsonWalker::advance;
  using JsonWalker::at_end;
  using JsonWalker::NumberText;
  using JsonWalker::pass_blanks;
  using JsonWalker::take;
  using JsonWalker::take_word;

  std::size_t offset() const { return static_cast<std::size_t>(position() - text_.data()); }

  Token token_at(std::size_t at) const {
    switch (at < text_.size() ? text_[at] : '0') {
      case '"':
        return Token::kString;
      case '[':
        return Token::kArray;
      case '{':
        return Token::kObject;
      case 'n':
        return Token::kNull;
      case 't':
      case 'f':
        return Token::kBool;
      default:
        at = text_.find_first_not_of("-0123456789", at);
        return at != std::string_view::npos && std::string_view(".eE").contains(text_[at])
                   ? Token::kReal
                   : Token::kInteger;
    }
  }

  // As take_word(), without a call of memcmp(), which costs more than a label's few bytes.
  [[gnu::always_inline]] bool take_label(std::string_view label) {
    constexpr std::size_t kPiece = 4;
    if (label.size() < kPiece || text_.size() - offset() < label.size()) return take_word(label);
    const auto differs = [&](std::size_t at) {
      return std::memcmp(position() + at, label.data() + at, kPiece) != 0;
    };
    for (std::size_t at = 0; at + kPiece < label.size(); at += kPiece) {
      if (differs(at)) return false;
    }
    if (differs(label.size() - kPiece)) return false;
    advance(label.size());
    return true;
  }

  // Throws unless the whole text is a document.
  void check() {
    if (std::exchange(is_checked_, true)) return;
    if (const Status status = check_json_document(text_); !status.ok()) fail(status.message());
  }

  [[noreturn, gnu::cold]] void refuse(std::size_t at, std::string_view need,
                                      std::string_view path = {}, std::string_view type = {}) {
    constexpr std::array kTypes{"null", "boolean", "number", "number", "string", "array", "object"};
    check();
    fail("the " + std::string(type.empty() ? kTypes[std::to_underlying(token_at(at))] : type) +
         " at " + path_after(text_.substr(0, at)) + std::string(path) +
         " does not fit its C++ type" + (need.empty() ? "" : ", which needs ") + std::string(need));
  }

  [[gnu::always_inline]] NumberText number(std::string_view need) {
    const std::size_t start = offset();
    NumberText found;
    if (!take_number(&found)) refuse(start, need);
    return found;
  }

  // The next value and the length of its text, if it is an integer of up to 18 digits. Otherwise
  // the length is 0.
  [[gnu::always_inline]] std::pair<int64_t, std::size_t> short_integer() const {
    const char* const end = text_.end();
    const bool is_negative = position() != end && *position() == '-';
    const char* const first = position() + (is_negative ? 1 : 0);
    const char* at = first;
    uint64_t value = 0;
    for (; at != end && json_walker_internal::is_digit(*at); ++at)
      value = value * 10 + static_cast<unsigned>(*at - '0');
    if (at == first || at - first > std::numeric_limits<int64_t>::digits10 ||
        (*first == '0' && at - first > 1) ||
        (at != end && (*at == '.' || *at == 'e' || *at == 'E')))
      return {};
    return {static_cast<int64_t>(is_negative ? 0 - value : value), at - position()};
  }

  [[gnu::always_inline]] std::string_view string(std::string_view need) {
    const std::size_t start = offset();
    if (!take('"')) refuse(start, need);
    std::string_view content;
    return take_plain_string(&content) ? content : escaped_string(start);
  }

  // Calls part() at each element or member.
  [[gnu::always_inline]] void container(char opening, char closing, const auto& part) {
    const std::size_t start = offset();
    const std::string_view need = opening == '[' ? "an array" : "an object";
    if (!take(opening) || ++depth_ > kMaximumJsonDepth) refuse(start, need);
    pass_blanks();
    if (!take(closing)) {
      do {
        pass_blanks();
        part();
        pass_blanks();
      } while (take(','));
      if (!take(closing)) refuse(start, need);
    }
    --depth_;
  }

  // The rest of these need a checked text.
  std::string_view name() {
    const std::string_view found = string({});
    pass_blanks();
    take(':');
    pass_blanks();
    return found;
  }

  void pass() {
    for (int open = 0; open > 0 || (peek() != ',' && peek() != '}');) {
      const char byte = peek();
      take(byte);
      if (byte == '"') pass_escapes();
      open += (byte == '[' || byte == '{' ? 1 : 0) - (byte == ']' || byte == '}' ? 1 : 0);
    }
  }

  std::string scratch;
  bool has_left_out = false;

 private:
  [[noreturn]] void fail(std::string_view problem) const {
    argument_internal::refuse(std::string(key_) + ": " + std::string(problem));
  }

  // To the end of a string. False if that is malformed.
  bool pass_escapes() {
    for (std::string_view plain; !take_plain_string(&plain);) {
      const std::string_view rest = text_.substr(offset());
      const std::size_t length = rest.starts_with('\\') ? escape_length(rest) : 0;
      if (length == 0) return false;
      advance(length);
    }
    return true;
  }

  [[gnu::noinline]] std::string_view escaped_string(std::size_t start) {
    if (!pass_escapes()) refuse(start, {});
    scratch = unescape_json(text_.substr(start + 1, offset() - start - 2));
    if (!is_utf8(scratch)) refuse(start, "text without half of a surrogate pair");
    return scratch;
  }

  const std::string_view key_;
  const std::string_view text_;
  int depth_ = 0;
  bool is_checked_ = false;
};

namespace {

constexpr int kNanosecondDigits = 6;  // of a millisecond
constexpr Wide kNanosecondsPerMillisecond = 1'000'000;

// The number times 10^shift, if that is an integer of at most 36 digits.
std::optional<Wide> scaled_integer(std::string_view text, int shift) {
  constexpr int kMaximumDigits = 36;
  const DecimalNumber number(spell_number(text).value_or(NumberSpelling()));
  if (number.digits.empty()) return 0;
  if (number.exponent.size() > 2) return std::nullopt;
  const int length = std::stoi(number.exponent) * (number.exponent_negative ? -1 : 1) + shift;
  if (length > kMaximumDigits || std::cmp_less(length, number.digits.size())) return std::nullopt;
  Wide value = 0;
  for (std::size_t at = 0; std::cmp_less(at, length); ++at)
    value = value * 10 + (at < number.digits.size() ? number.digits[at] - '0' : 0);
  return number.negative ? -value : value;
}

// Whether writing the double would give the number back. Programs print fractions with up to 17
// digits, of which the last may be arbitrary.
bool keeps_digits(const Input::NumberText& number, double value) {
  using Limits = std::numeric_limits<double>;
  if (number.text.size() <= Limits::digits10) return true;
  const std::string digits = DecimalNumber(spell_number(number.text).value_or({})).digits;
  if (std::cmp_less_equal(digits.size(),
                          number.is_integer ? Limits::digits10 : Limits::max_digits10))
    return true;
  std::string printed(digits.size() + 8, ' ');
  std::to_chars(printed.data(), printed.data() + printed.size(), std::abs(value),
                std::chars_format::scientific, static_cast<int>(digits.size() - 1));
  return printed.erase(1, 1).starts_with(digits);
}

std::optional<double> double_of(const Input::NumberText& number) {
  double value = 0;
  const std::errc error = std::from_chars(number.text.begin(), number.text.end(), value).ec;
  return error == std::errc() && keeps_digits(number, value) ? std::optional(value) : std::nullopt;
}

[[gnu::noinline]] Wide unusual_integer(Input& in, Wide least, Wide most) {
  const std::string_view text = in.number("an integer").text;
  const std::optional<Wide> value = scaled_integer(text, 0);
  if (value && *value >= least && *value <= most) return *value;
  in.refuse(in.offset() - text.size(), "an integer from " +
                                           std::to_string(static_cast<int64_t>(least)) + " to " +
                                           std::to_string(static_cast<uint64_t>(most)));
}

// The nanoseconds that follow the milliseconds of a valid timestamp.
int further_nanoseconds(std::string_view text) {
  constexpr std::size_t kPoint = std::string_view("2026-05-04T07:00:00").size();
  if (text[kPoint] != '.') return 0;
  int value = 0;
  for (std::size_t at = kPoint + 1, digits = 0; digits < 3 + kNanosecondDigits; ++digits) {
    const int digit = json_walker_internal::is_digit(text[at]) ? text[at++] - '0' : 0;
    if (digits >= 3) value = value * 10 + digit;
  }
  return value;
}

// After a member whose successors the text does not name next.
const Member* find_member(Input& in, std::span<const Member> members, const Member* expected) {
  const Member* const end = members.data() + members.size();
  for (const Member* each = expected; each != end; ++each) {
    if (in.take_label(each->label)) return each;
  }
  in.check();
  const std::string_view name = in.name();
  const auto found = std::ranges::find(members, name, [](const Member& member) {
    return member.label.substr(1, member.label.size() - 3);
  });
  return found != members.end() ? &*found : nullptr;
}

}  // namespace

bool read_document(std::string_view key, std::string_view text, Read read, void* value) {
  Input in(key, text);
  in.pass_blanks();
  read(in, value);
  in.pass_blanks();
  if (!in.at_end() || (in.has_high_bytes() && !is_utf8(text))) in.refuse(0, {});
  return in.has_left_out;
}

Token next_token(Input& in) {
  return in.token_at(in.offset());
}

bool read_null(Input& in) {
  return in.take_word("null");
}

bool read_bool(Input& in) {
  if (in.take_word("true")) return true;
  if (!in.take_word("false")) in.refuse(in.offset(), "a boolean");
  return false;
}

Wide read_integer(Input& in, Wide least, Wide most) {
  if (const auto [value, size] = in.short_integer(); size != 0 && value >= least && value <= most) {
    in.advance(size);
    return value;
  }
  return unusual_integer(in, least, most);
}

double read_double(Input& in) {
  const std::size_t start = in.offset();
  const std::optional<double> value = double_of(in.number("a number"));
  if (!value) in.refuse(start, "a number whose digits a double keeps");
  return *value;
}

float read_float(Input& in) {
  const std::size_t start = in.offset();
  const bool is_integer = next_token(in) == Token::kInteger;
  const double value = read_double(in);
  if (std::abs(value) > std::numeric_limits<float>::max() ||
      (is_integer && static_cast<float>(value) != value))
    in.refuse(start, "a number that a float holds");
  return static_cast<float>(value);
}

Number read_number(Input& in) {
  if (const auto [value, size] = in.short_integer(); size != 0) {
    in.advance(size);
    return {Number::Kind::kInteger, value, 0};
  }
  const Input::NumberText number = in.number("a number");
  const std::optional<Wide> integer =
      number.is_integer ? scaled_integer(number.text, 0) : std::nullopt;
  if (integer && *integer >= INT64_MIN && *integer <= UINT64_MAX)
    return {Number::Kind::kInteger, *integer, 0};
  const std::optional<double> real = double_of(number);
  return {real ? Number::Kind::kReal : Number::Kind::kInexact, 0, real.value_or(0)};
}

std::string_view read_string(Input& in) {
  return in.string("a string");
}

std::string_view read_bytes(Input& in) {
  const std::size_t start = in.offset();
  std::string bytes;
  if (next_token(in) == Token::kArray) {
    in.container('[', ']', [&] { bytes += static_cast<char>(read_integer(in, 0, UINT8_MAX)); });
  } else if (!from_base64(in.string("Base64"), &bytes)) {
    in.refuse(start, "Base64");
  }
  return in.scratch = std::move(bytes);
}

Wide read_time(Input& in, Wide unit, Wide least, Wide most) {
  constexpr std::string_view kNeed = "a time with an offset, such as 2026-05-04T07:00:00Z";
  const std::size_t start = in.offset();
  const std::string_view text = in.string(kNeed);
  const std::optional<int64_t> ms = read_timestamp(text, true);
  if (!ms) in.refuse(start, kNeed);
  Wide count = *ms;
  if (unit != kNanosecondsPerMillisecond) {
    const Wide nanoseconds = count * kNanosecondsPerMillisecond + further_nanoseconds(text);
    count = nanoseconds / unit - (nanoseconds % unit < 0 ? 1 : 0);
  }
  if (count < least || count > most) in.refuse(start, "a time within its range");
  return count;
}

Wide read_duration(Input& in, Wide unit, Wide least, Wide most) {
  const std::size_t start = in.offset();
  const std::optional<Wide> nanoseconds =
      scaled_integer(in.number("a number of milliseconds").text, kNanosecondDigits);
  if (!nanoseconds || *nanoseconds % unit != 0 || *nanoseconds / unit < least ||
      *nanoseconds / unit > most)
    in.refuse(start, "a whole number of its unit, within its range");
  return *nanoseconds / unit;
}

Wide read_enumerator(Input& in, std::span<const Enumerator> all) {
  constexpr std::string_view kNeed = "the name of an enumerator";
  const std::size_t start = in.offset();
  const auto found =
      next_token(in) == Token::kString
          ? std::ranges::find(all, in.string(kNeed), &Enumerator::name)
          : std::ranges::find(all, scaled_integer(in.number(kNeed).text, 0), &Enumerator::value);
  if (found != all.end()) return found->value;
  std::string names;
  for (const Enumerator& each : all) names.append(names.empty() ? "" : ", ").append(each.name);
  in.refuse(start, "one of the enumerators " + names);
}

void read_struct(Input& in, std::span<const Member> members, void* object) {
  const Member* const end = members.data() + members.size();
  const Member* expected = members.data();
  in.container('{', '}', [&] {
    const Member* const member = expected != end && in.take_label(expected->label)
                                     ? expected
                                     : find_member(in, members, expected);
    if (member == nullptr) {
      in.has_left_out = true;
      in.pass();
      return;
    }
    in.pass_blanks();
    member->read(in, static_cast<char*>(object) + member->offset);
    expected = member + 1;
  });
}

void read_array(Input& in, Read element, void* context) {
  in.container('[', ']', [&] { element(in, context); });
}

void read_object(Input& in, void (*member)(Input& in, std::string_view name, void* context),
                 void* context) {
  in.check();
  in.container('{', '}', [&] { member(in, in.name(), context); });
}

void note_left_out(Input& in) {
  in.has_left_out = true;
}

std::size_t offset_of(const Input& in) {
  return in.offset();
}

void refuse_value(Input& in, std::size_t offset, std::string_view need, std::string_view path,
                  std::string_view type) {
  in.refuse(offset, need, path, type);
}

bool same_document(std::string_view a, std::string_view b) {
  const Result<JsonValue> first = parse_json(a);
  const Result<JsonValue> second = parse_json(b);
  return first.ok() && second.ok() && compare_json(*first, *second, TimeOrder::kText) == 0;
}

}  // namespace ashlar::json_stream
