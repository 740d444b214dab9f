#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstring>
#include <limits>

#include "json.h"

#if defined(__SSE2__)
#include <emmintrin.h>
#endif

namespace ashlar::python {
namespace {

// sys.set_int_max_str_digits() cannot restrict conversions of up to 640 digits.
constexpr std::size_t kDirectlyParsedDigits = 600;
constexpr std::size_t kMaximumCachedNameBytes = 32;
constexpr std::size_t kMaximumQuotedKeyBytes = 200;
constexpr Py_UCS4 kHighSurrogate = 0xd800, kLowSurrogate = 0xdc00, kSurrogateBits = 0x3ff;

Ref ascii_string(std::string_view ascii) {
  return Ref(PyUnicode_DecodeASCII(ascii.data(), static_cast<Py_ssize_t>(ascii.size()), nullptr));
}

// Documents repeat their member names, mostly in the same order. Reusing the str saves allocating
// and hashing it, and a right guess of the next name also saves scanning it.
struct CachedName {
  // Whether the text from `at` on is the name in quotes, and a colon.
  bool is_at(const char* at, const char* end) const {
    return static_cast<std::size_t>(end - at) >= size && std::memcmp(at, quoted.data(), size) == 0;
  }

  PyObject* string = nullptr;
  // The guesses for the next member, and for the first member of an object in this one's value.
  CachedName* next = nullptr;
  CachedName* first_inner = nullptr;
  std::size_t size = 0;
  std::array<char, kMaximumCachedNameBytes + 3> quoted{};
};

CachedName& cached_name(std::string_view ascii) {
  static constinit std::array<CachedName, 512> names{};
  std::size_t hash = 0;
  for (const char byte : ascii) hash = hash * 31 + static_cast<unsigned char>(byte);
  CachedName& name = names[hash % names.size()];
  if (name.string == nullptr || ascii != std::string_view(&name.quoted[1], name.size - 3)) {
    Py_XDECREF(std::exchange(name.string, ascii_string(ascii).release()));
    name.size = ascii.size() + 3;
    name.quoted.fill('"');
    ascii.copy(&name.quoted[1], ascii.size());
    name.quoted[name.size - 1] = ':';
  }
  return name;
}

Ref natural_number(std::string_view digits) {
  if (digits.size() <= kDirectlyParsedDigits) {
    return Ref(PyLong_FromString(std::string(digits).c_str(), nullptr, 10));
  }
  const std::size_t high_digits = digits.size() / 2;
  const Ref scale(PyNumber_Power(Ref(PyLong_FromLong(10)).get(),
                                 Ref(PyLong_FromSize_t(digits.size() - high_digits)).get(),
                                 Py_None));
  const Ref high(
      PyNumber_Multiply(natural_number(digits.substr(0, high_digits)).get(), scale.get()));
  return Ref(PyNumber_Add(high.get(), natural_number(digits.substr(high_digits)).get()));
}

class Decoder {
 public:
  Decoder(std::string_view text, std::string_view key, const Codec& codec)
      : begin_(text.data()),
        end_(begin_ + text.size()),
        at_(begin_),
        key_(key),
        hook_(codec.decode_hook.get()),
        decimal_type_(codec.decimal_type.get()) {}

  Ref document() {
    static constinit CachedName* first_name = nullptr;
    Ref result = value(0, &first_name);
    skip_space();
    if (at_ != end_) refuse("text after the value");
    return result;
  }

 private:
  [[noreturn]] void refuse(const char* problem) const {
    const std::string of_key =
        key_.empty() ? "" : " of key '" + std::string(key_.substr(0, kMaximumQuotedKeyBytes)) + "'";
    fail("DecodeError", "the value" + of_key + " is not JSON (" + problem + " at offset " +
                            std::to_string(at_ - begin_) + "); use db.raw to read its bytes");
  }

  char peek() const { return at_ == end_ ? '\0' : *at_; }
  bool take(char wanted) {
    if (peek() != wanted) return false;
    ++at_;
    return true;
  }
  bool take(std::string_view word) {
    if (!std::string_view(at_, end_).starts_with(word)) return false;
    at_ += word.size();
    return true;
  }
  void skip_space() {
    while (take(' ') || take('\n') || take('\t') || take('\r')) continue;
  }
  bool take_token(char wanted) {
    if (peek() <= ' ') skip_space();  // compact text saves the call
    return take(wanted);
  }

  // `guess` holds the guess for the first name of an object, and is corrected.
  [[gnu::always_inline]] Ref value(int depth, CachedName** guess) {
    if (take_token('"')) return string();
    if (peek() == '-' || is_digit(peek())) return number();
    if (take('{')) return through_hook(object(deeper(depth), guess));
    if (take('[')) return array(deeper(depth), guess);
    if (take("true")) return Ref::boolean(true);
    if (take("false")) return Ref::boolean(false);
    if (take("null")) return Ref::none();
    refuse("expected a value");
  }

  Ref through_hook(Ref dict) const {
    return hook_ == nullptr ? std::move(dict) : call_function(hook_, dict.get());
  }

  int deeper(int depth) const {
    if (depth == kMaximumJsonDepth) refuse("nested too deeply");
    return depth + 1;
  }

  [[gnu::noinline]] Ref array(int depth, CachedName** guess) {
    Ref list(PyList_New(0));
    if (take_token(']')) return list;
    do {
      check(PyList_Append(list.get(), value(depth, guess).get()));
    } while (take_token(','));
    if (!take(']')) refuse("expected ',' or ']'");
    return list;
  }

  [[gnu::noinline]] Ref object(int depth, CachedName** guess) {
    Ref dict(PyDict_New());
    if (take_token('}')) return dict;
    do {
      CachedName* known = *guess;
      Ref name;
      if (known != nullptr && known->is_at(at_, end_)) {
        at_ += known->size;
        name = Ref::to(known->string);
      } else {
        name = member_name(&known);
        if (known != nullptr) *guess = known;
      }
      if (known != nullptr) guess = &known->next;
      const Ref member = value(depth, known != nullptr ? &known->first_inner : guess);
      check(PyDict_SetItem(dict.get(), name.get(), member.get()));
    } while (take_token(','));
    if (!take('}')) refuse("expected ',' or '}'");
    return dict;
  }

  // Also takes the colon. Sets `known` to null for a name that is not cached.
  [[gnu::noinline]] Ref member_name(CachedName** known) {
    if (!take_token('"')) refuse("expected a name");
    const char* const start = at_;
    bool is_ascii = true;
    const std::string_view run = take_unescaped(&is_ascii);
    const bool is_cached = is_ascii && run.size() <= kMaximumCachedNameBytes && take('"');
    *known = is_cached ? &cached_name(run) : nullptr;
    if (!is_cached) at_ = start;
    Ref name = is_cached ? Ref::to((*known)->string) : string();
    if (!take_token(':')) refuse("expected ':'");
    return name;
  }

  static bool is_digit(char byte) { return byte >= '0' && byte <= '9'; }
  void take_digits() {
    if (!is_digit(peek())) refuse("expected a digit");
    while (is_digit(peek())) ++at_;
  }

  [[gnu::always_inline]] Ref number() {
    constexpr std::ptrdiff_t kSafeDigits = std::numeric_limits<long long>::digits10;
    const char* const last = at_ + std::min(end_ - at_ - 1, kSafeDigits);
    const char* at = at_;
    long long natural = 0;
    for (; at != last && is_digit(*at); ++at) natural = natural * 10 + (*at - '0');
    const bool is_small_member = at != at_ && (*at == ',' || *at == '}' || *at == ']');
    if (!is_small_member || (*at_ == '0' && at != at_ + 1)) return any_number();
    at_ = at;
    return Ref(PyLong_FromLongLong(natural));
  }

  Ref any_number() {
    const char* const start = at_;
    take('-');
    if (!take('0')) take_digits();
    const char* const integer_end = at_;
    if (take('.')) take_digits();
    if (take('e') || take('E')) {
      if (!take('+')) take('-');
      take_digits();
    }
    return at_ == integer_end ? integer_from(start) : float_from(start);
  }

  Ref integer_from(const char* start) const {
    long long small = 0;
    if (std::from_chars(start, at_, small).ec == std::errc()) {
      return Ref(PyLong_FromLongLong(small));
    }
    if (*start != '-') return natural_number({start, at_});
    return Ref(PyNumber_Negative(natural_number({start + 1, at_}).get()));
  }

  Ref float_from(const char* start) const {
    if (decimal_type_) return call_function(decimal_type_, ascii_string({start, at_}).get());
    double number = 0;
    if (std::from_chars(start, at_, number).ec == std::errc()) {
      return Ref(PyFloat_FromDouble(number));
    }
    // Out of range: float() rounds to zero or an infinity.
    return Ref(PyFloat_FromString(ascii_string({start, at_}).get()));
  }

  // Starts after the opening quote.
  [[gnu::always_inline]] Ref string() {
    bool is_ascii = true;
    const std::string_view run = take_unescaped(&is_ascii);
    if (take('"')) return is_ascii ? ascii_string(run) : from_utf8(run);
    return escaped_string(run, is_ascii);
  }

  // Starts after `run`, the first unescaped part.
  Ref escaped_string(std::string_view run, bool is_ascii) {
    std::wstring characters;
    append(run, is_ascii, &characters);
    while (!take('"')) {
      if (!take('\\')) refuse(at_ == end_ ? "unterminated string" : "control character");
      characters += static_cast<wchar_t>(escaped_character());
      const std::string_view next = take_unescaped(&is_ascii);
      append(next, is_ascii, &characters);
    }
    return Ref(PyUnicode_FromWideChar(characters.data(), std::ssize(characters)));
  }

  [[gnu::always_inline]] std::string_view take_unescaped(bool* is_ascii) {
    const char* const start = at_;
    const char* at = start;
    unsigned seen = 0;
#if defined(__SSE2__)
    while (end_ - at >= static_cast<std::ptrdiff_t>(sizeof(__m128i))) {
      __m128i bytes;
      std::memcpy(&bytes, at, sizeof bytes);
      const __m128i ends =
          _mm_or_si128(_mm_cmpeq_epi8(_mm_min_epu8(bytes, _mm_set1_epi8(0x1f)), bytes),
                       _mm_or_si128(_mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')),
                                    _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\'))));
      const int plain =
          std::countr_zero(static_cast<unsigned>(_mm_movemask_epi8(ends)) | 1U << sizeof bytes);
      if ((_mm_movemask_epi8(bytes) & ((1 << plain) - 1)) != 0) seen = 0x80;
      at += plain;
      if (plain != sizeof bytes) break;
    }
#endif
    for (; at != end_; ++at) {
      const auto byte = static_cast<unsigned char>(*at);
      if (byte == '"' || byte == '\\' || byte < 0x20) break;
      seen |= byte;
    }
    *is_ascii = seen < 0x80;
    at_ = at;
    return {start, at};
  }

  Ref from_utf8(std::string_view utf8) const {
    PyObject* const string =
        PyUnicode_DecodeUTF8(utf8.data(), static_cast<Py_ssize_t>(utf8.size()), nullptr);
    if (string == nullptr && PyErr_ExceptionMatches(PyExc_UnicodeDecodeError)) {
      PyErr_Clear();
      refuse("invalid UTF-8 in the string that ends");
    }
    return Ref(string);
  }

  void append(std::string_view run, bool is_ascii, std::wstring* characters) const {
    if (is_ascii) {
      characters->resize(characters->size() + run.size());
      std::copy_backward(run.begin(), run.end(), characters->end());
      return;
    }
    const Ref string = from_utf8(run);
    const Py_ssize_t length = PyUnicode_GetLength(string.get());
    const std::size_t start = characters->size();
    characters->resize(start + length);
    if (PyUnicode_AsWideChar(string.get(), &(*characters)[start], length) < 0) throw PythonError();
  }

  // Starts after the backslash.
  char32_t escaped_character() {
    constexpr std::string_view kLetters = "\"\\/bfnrt", kCharacters = "\"\\/\b\f\n\r\t";
    if (const std::size_t at = kLetters.find(peek()); at != std::string_view::npos) {
      ++at_;
      return static_cast<unsigned char>(kCharacters[at]);
    }
    if (!take('u')) refuse("unknown escape");
    const Py_UCS4 first = code_unit();
    const char* const after_first = at_;
    if ((first & ~kSurrogateBits) == kHighSurrogate && take("\\u")) {
      const Py_UCS4 second = code_unit();
      if ((second & ~kSurrogateBits) == kLowSurrogate) {
        return 0x10000 + ((first & kSurrogateBits) << 10 | (second & kSurrogateBits));
      }
      at_ = after_first;
    }
    return first;
  }

  Py_UCS4 code_unit() {
    Py_UCS4 unit = 0;
    if (end_ - at_ < 4 || std::from_chars(at_, at_ + 4, unit, 16).ptr != at_ + 4) {
      refuse("expected four hexadecimal digits");
    }
    at_ += 4;
    return unit;
  }

  const char* const begin_;
  const char* const end_;
  const char* at_;
  const std::string_view key_;
  PyObject* const hook_;
  PyObject* const decimal_type_;
};

}  // namespace

Ref decode_json(std::string_view text, std::string_view key, const Codec& codec) {
  return Decoder(text, key, codec).document();
}

}  // namespace ashlar::python
