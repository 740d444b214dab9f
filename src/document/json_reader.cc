#include "document/json_reader.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/try.h"
#include "document/json_number.h"
#include "document/json_string.h"
#include "document/json_walker.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

// Objects with more members look for equal names in a hash table, and the largest by sorting.
constexpr std::size_t kMaximumComparedNames = 12;
constexpr std::size_t kMaximumHashedNames = 8192;
// Counting values is much faster than building them. After this many, a text that may have too many
// is counted first, so that it is refused quickly.
constexpr std::size_t kValuesBeforeCounting = std::size_t{1} << 16;

// Recursive descent. Functions that return bool return false after setting error_. A null `out`
// means that the value is only checked; a null `wanted`, that all of it is built.
class JsonReader {
 public:
  JsonReader(std::string_view text, const JsonReading& reading) : text_(text), reading_(reading) {}

  Status read(JsonValue* out) {
    skip_blanks();
    if (at_end()) {
      fail(at_, "there is no value");
    } else if (read_value(reading_.wanted, 0, out)) {
      skip_blanks();
      if (!at_end()) {
        fail(at_, "something follows the value");
      } else if (!is_utf8(text_)) {
        fail(first_invalid_utf8(text_), "not UTF-8");
      }
    }
    return error_;
  }
  std::optional<JsonFault> check_grammar() {
    const bool is_valid =
        pass_any_value() && (at_end() || fail(at_, "something follows the value"));
    if (!is_utf8(text_.substr(0, at_))) return JsonFault{first_invalid_utf8(text_), "not UTF-8"};
    return is_valid ? std::nullopt : std::optional(JsonFault{at_, reason_});
  }
  // After read(nullptr).
  const LocatedMember& located() const { return located_; }
  bool has_met_depth_limit() const { return has_met_depth_limit_; }

 private:
  using Node = WantedParts::Node;

  struct Token {
    std::string_view text;  // with its quotes
    bool has_escapes = false;

    std::string_view content() const { return text.substr(1, text.size() - 2); }
    bool needs_spelling() const { return has_escapes && has_optional_escape(content()); }
    std::string value() const {
      return has_escapes ? unescape_json(content()) : std::string(content());
    }
  };
  struct Name {
    uint64_t hash;
    std::size_t offset;

    friend auto operator<=>(const Name&, const Name&) = default;
  };
  struct OpenObject {
    JsonValue::Object members;
    JsonValue::NameSpellings spellings;
  };

  bool at_end() const { return at_ == text_.size(); }
  char peek() const { return at_end() ? '\0' : text_[at_]; }
  bool take(char byte) {
    if (peek() != byte) return false;
    ++at_;
    return true;
  }
  static bool is_blank(char byte) {
    return byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r';
  }
  void skip_blanks() {
    for (; peek() <= ' ' && is_blank(peek()); ++at_) located_.has_blanks = true;
  }
  bool skip_digits() {
    const std::size_t start = at_;
    while (json_walker_internal::is_digit(peek())) ++at_;
    return at_ > start;
  }

  [[gnu::noinline]] bool fail(std::size_t offset, std::string_view what) {
    reason_ = what;
    error_ = Status::invalid_argument("not JSON at offset " + std::to_string(offset) + ": " +
                                      std::string(what));
    return false;
  }
  bool fail_in_container() {
    return fail(at_, at_end() ? "an array or object is not closed"
                              : "a value, a name or a sign between them is wrong or missing");
  }
  [[gnu::noinline]] bool fail_by_depth() {
    has_met_depth_limit_ = true;
    return fail(at_, "nested deeper than " + std::to_string(kMaximumJsonDepth));
  }
  [[gnu::noinline]] bool fail_by_size() {
    error_ = Status::too_large("the parts of the document that are needed have more than " +
                               std::to_string(reading_.most_values) + " JSON values");
    return false;
  }
  bool count_value() {
    if (++values_ == kValuesBeforeCounting && !only_counts_ && !count_ahead()) return false;
    return values_ <= reading_.most_values || fail_by_size();
  }
  [[gnu::noinline]] bool count_ahead() {
    if (text_.size() / 2 < reading_.most_values) return true;
    JsonReader counter(text_, reading_);
    counter.only_counts_ = true;
    JsonValue scratch;
    error_ = counter.read(&scratch);
    return error_.ok();
  }

  bool read_value(const Node* wanted, int depth, JsonValue* out) {
    if (out != nullptr && !count_value()) return false;
    if (wanted != nullptr && wanted->whole) wanted = nullptr;
    switch (peek()) {
      case '{':
        return read_object(wanted, depth + 1, out);
      case '[':
        return read_array(wanted, depth + 1, out);
      case '"':
        return read_string(out);
      default:
        return at_end() ? fail_in_container() : read_scalar(out);
    }
  }

  bool read_array(const Node* wanted, int depth, JsonValue* out) {
    if (depth > kMaximumJsonDepth) return fail_by_depth();
    // Names find something only in the elements that are objects.
    if (wanted != nullptr && (out == nullptr || reading_.keeps_rest || wanted->has_index))
      wanted = nullptr;
    JsonValue::Array elements;
    ++at_;
    skip_blanks();
    if (peek() != ']') {
      do {
        skip_blanks();
        const bool is_built = out != nullptr && (wanted == nullptr || peek() == '{');
        if (only_counts_) elements.clear();
        if (!read_value(wanted, depth, is_built ? &elements.emplace_back() : nullptr)) return false;
        skip_blanks();
      } while (take(','));
    }
    if (!take(']')) return fail_in_container();
    if (out != nullptr) *out = JsonValue::array(std::move(elements));
    return true;
  }

  bool read_object(const Node* wanted, int depth, JsonValue* out) {
    if (depth > kMaximumJsonDepth) return fail_by_depth();
    OpenObject object;
    const std::size_t first_name = names_.size();
    ++at_;
    skip_blanks();
    if (peek() != '}') {
      do {
        skip_blanks();
        if (!read_member(wanted, depth, out != nullptr ? &object : nullptr)) return false;
        skip_blanks();
      } while (take(','));
    }
    if (!take('}')) return fail_in_container();
    if (!check_names(std::span(names_).subspan(first_name))) return false;
    names_.resize(first_name);
    if (out == nullptr) return true;
    *out = object.spellings.empty()
               ? JsonValue::object(std::move(object.members))
               : JsonValue::spelled_object(std::move(object.members), std::move(object.spellings));
    return true;
  }

  bool read_member(const Node* wanted, int depth, OpenObject* object) {
    const std::size_t offset = at_;
    if (peek() != '"') return fail_in_container();
    Token token;
    if (!take_string(&token)) return false;
    const std::string decoded = token.has_escapes ? token.value() : std::string();
    const std::string_view name = token.has_escapes ? decoded : token.content();
    names_.push_back({hash_key(name), offset});
    skip_blanks();
    if (!take(':')) return fail_in_container();
    skip_blanks();

    const Node* const part = wanted != nullptr ? wanted->find(name) : nullptr;
    const bool is_wanted = wanted == nullptr || part != nullptr;
    const std::size_t start = at_;
    if (object == nullptr && part != nullptr) {
      if (!read_value(part, depth, nullptr)) return false;
      if (part->whole) located_.value = text_.substr(start, at_ - start);
      return true;
    }
    if (object == nullptr || (!is_wanted && !reading_.keeps_rest)) {
      return read_value(nullptr, depth, nullptr);
    }
    if (only_counts_) *object = {};
    if (token.needs_spelling()) object->spellings.emplace(name, token.text);
    JsonValue* const value = &object->members.emplace_back(std::string(name), JsonValue()).value;
    if (is_wanted) return read_value(part, depth, value);
    if (!count_value() || !read_value(nullptr, depth, nullptr)) return false;
    *value = JsonValue::unparsed(text_.substr(start, at_ - start));
    return true;
  }

  // False also if finding out would take long.
  static bool have_distinct_hashes(std::span<const Name> names) {
    if (names.size() > kMaximumHashedNames) return false;
    std::vector<uint16_t> slots(std::bit_ceil(8 * names.size()));  // positions, from 1
    const std::size_t mask = slots.size() - 1;
    std::size_t collisions = 0;
    uint16_t position = 0;
    for (const Name& name : names) {
      std::size_t slot = name.hash & mask;
      for (; slots[slot] != 0; slot = (slot + 1) & mask) {
        if (names[slots[slot] - 1U].hash == name.hash || ++collisions > names.size()) return false;
      }
      slots[slot] = ++position;
    }
    return true;
  }

  // Refuses the second of two members with one name.
  bool check_names(std::span<Name> names) {
    const bool is_sorted = names.size() > kMaximumComparedNames;
    if (is_sorted && have_distinct_hashes(names)) return true;
    if (is_sorted) std::sort(names.begin(), names.end());
    for (std::size_t later = 1; later < names.size(); ++later) {
      for (std::size_t earlier = later; earlier-- > 0;) {
        if (names[earlier].hash == names[later].hash) {
          if (!check_different(names[earlier], names[later])) return false;
        } else if (is_sorted) {
          break;
        }
      }
    }
    return true;
  }

  [[gnu::noinline]] bool check_different(const Name& earlier, const Name& later) {
    const std::string name = name_at(later.offset);
    if (name != name_at(earlier.offset)) return true;
    return fail(later.offset,
                "the name \"" + utf8_or_printable(name) + "\" a second time in one object");
  }

  std::string name_at(std::size_t offset) {
    const std::size_t here = std::exchange(at_, offset);
    Token token;
    take_string(&token);
    at_ = here;
    return token.value();
  }

  // Without recursion. After a failure, at_ is at the fault.
  bool pass_any_value() {
    for (std::string closers;;) {
      skip_blanks();
      if (closers.ends_with('}') && !pass_name()) return false;
      if (peek() == '{' || peek() == '[') {
        closers.push_back(text_[at_++] == '{' ? '}' : ']');
        skip_blanks();
        if (peek() != closers.back()) continue;
      } else if (!pass_scalar()) {
        return false;
      }
      for (skip_blanks(); !closers.empty() && take(closers.back()); skip_blanks())
        closers.pop_back();
      if (closers.empty()) return true;
      if (!take(',')) return fail(at_, std::string("expected ',' or '") + closers.back() + "'");
    }
  }

  bool pass_name() {
    if (peek() != '"') return fail(at_, "expected a name in double quotes");
    if (!read_string(nullptr)) return false;
    skip_blanks();
    if (!take(':')) return fail(at_, "expected ':'");
    skip_blanks();
    return true;
  }

  bool pass_scalar() {
    if (peek() == '"') return read_string(nullptr);
    return take_word("true") || take_word("false") || take_word("null") || take_number() ||
           fail(at_, "expected a value");
  }

  bool read_string(JsonValue* out) {
    Token token;
    if (!take_string(&token)) return false;
    if (out == nullptr || only_counts_) return true;
    *out = token.needs_spelling() ? JsonValue::spelled_string(token.value(), token.text)
                                  : JsonValue::string(token.value());
    return true;
  }

  bool take_string(Token* token) {
    const std::size_t start = at_++;
    for (skip_plain_characters(); !take('"'); skip_plain_characters()) {
      if (at_end()) return fail(at_, "a string is not closed");
      if (peek() != '\\') return fail(at_, "a control character in a string");
      const std::size_t length = escape_length(text_.substr(at_));
      if (length == 0) return fail(at_, "a wrong escape in a string");
      at_ += length;
      token->has_escapes = true;
    }
    token->text = text_.substr(start, at_ - start);
    return true;
  }

  void skip_plain_characters() {
    uint64_t unused = 0;
    const char* const begin = text_.data();
    at_ = static_cast<std::size_t>(
        json_walker_internal::end_of_plain(begin + at_, begin + text_.size(), &unused) - begin);
  }

  bool read_scalar(JsonValue* out) {
    const std::size_t start = at_;
    const char first = peek();
    const bool is_word = first == 't' || first == 'f' || first == 'n';
    const bool is_valid =
        is_word ? take_word("true") || take_word("false") || take_word("null") : take_number();
    const char next = peek();
    if (!is_valid || !(next == ',' || next == ']' || next == '}' || is_blank(next) || at_end())) {
      return fail(start, "no value");
    }
    if (out == nullptr || only_counts_ || first == 'n') return true;
    *out = is_word ? JsonValue::boolean(first == 't')
                   : parse_number(text_.substr(start, at_ - start)).value_or(JsonValue());
    return true;
  }

  bool take_word(std::string_view word) {
    if (!text_.substr(at_).starts_with(word)) return false;
    at_ += word.size();
    return true;
  }

  bool take_number() {
    take('-');
    if (!take('0') && !skip_digits()) return false;
    if (take('.') && !skip_digits()) return false;
    if (!take('e') && !take('E')) return true;
    if (!take('-')) take('+');
    return skip_digits();
  }

  const std::string_view text_;
  const JsonReading reading_;
  std::size_t at_ = 0;
  std::size_t values_ = 0;
  bool only_counts_ = false;  // values are counted and not kept
  std::vector<Name> names_;   // of the members read so far of all open objects
  bool has_met_depth_limit_ = false;
  LocatedMember located_;
  Status error_;
  std::string reason_;  // of error_
};

}  // namespace

Result<JsonValue> read_json(std::string_view text, const JsonReading& reading) {
  JsonValue value;
  ASHLAR_TRY(JsonReader(text, reading).read(&value));
  return value;
}

Status check_json_document(std::string_view text) {
  return JsonReader(text, {}).read(nullptr);
}

std::optional<JsonFault> find_grammar_fault(std::string_view text) {
  return JsonReader(text, {}).check_grammar();
}

bool is_too_deep_json(std::string_view text) {
  if (text.size() <= std::size_t{2} * kMaximumJsonDepth) return false;
  JsonReader reader(text, {});
  return !reader.read(nullptr).ok() && reader.has_met_depth_limit() && !find_grammar_fault(text);
}

Result<LocatedMember> locate_member(std::string_view text, const WantedParts::Node& wanted) {
  JsonReader reader(text, {.wanted = &wanted});
  ASHLAR_TRY(reader.read(nullptr));
  return reader.located();
}

}  // namespace ashlar
