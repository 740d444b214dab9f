// A JSON value in memory (RFC 8259).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ashlar {

// A tree of values that own their content. The members of an object keep their order; their names
// are distinct.
//
// Numbers are kept as what they are: 64-bit integers where they fit, else doubles; an integer too
// large for 64 bits, and a number too large for a double, keep their text.
//
// A parsed value remembers how it was written wherever the writer would write it differently
// (19.90, "\u00e9"). This spelling never affects comparisons.
//
// Threads: as a plain value.
class JsonValue {
 public:
  enum class Kind : unsigned char {
    kNull,
    kBool,
    kInt,        // fits int64_t
    kUint,       // larger than INT64_MAX, fits uint64_t
    kDouble,     // finite
    kBigNumber,  // its text, as JSON spells it
    kString,     // UTF-8, in which a lone surrogate is encoded like a character (WTF-8)
    kArray,
    kObject,
  };
  struct Member;
  using Array = std::vector<JsonValue>;
  using Object = std::vector<Member>;
  using NameSpellings = std::map<std::string, std::string, std::less<>>;

  JsonValue() = default;  // null
  JsonValue(const JsonValue& other);
  JsonValue& operator=(const JsonValue& other);
  JsonValue(JsonValue&& other) noexcept;
  JsonValue& operator=(JsonValue&& other) noexcept;
  ~JsonValue();

  static JsonValue boolean(bool value);
  static JsonValue integer(int64_t value);
  static JsonValue unsigned_integer(uint64_t value);  // kInt if it fits
  static JsonValue number(double value);              // must be finite
  // The number that `text` spells, in the smallest kind that holds it. It must be a JSON number;
  // see `document/json_number.h` for text that may be none.
  static JsonValue big_number(std::string text);
  static JsonValue string(std::string value);
  static JsonValue array();
  static JsonValue array(Array elements);
  static JsonValue object();
  static JsonValue object(Object members);

  // Values with the JSON text that they were parsed from, quotes included.
  static JsonValue spelled_number(double value, std::string_view text);
  static JsonValue negative_zero();  // the integer -0
  static JsonValue spelled_string(std::string value, std::string_view text);
  static JsonValue spelled_object(Object members, NameSpellings names);
  // Valid JSON text that is only to be copied or written; its kind() is kNull. The text must
  // outlive the value. See document/json_routes.h.
  static JsonValue unparsed(std::string_view text);

  // The remembered text of the value, or of a member's name; empty if there is none.
  std::string_view spelling() const;
  std::string_view spelling_of_name(std::string_view name) const;
  bool is_unparsed() const;

  Kind kind() const;
  bool is_null() const { return kind() == Kind::kNull; }
  bool is_number() const { return kind() >= Kind::kInt && kind() <= Kind::kBigNumber; }
  bool is_string() const { return kind() == Kind::kString; }
  bool is_array() const { return kind() == Kind::kArray; }
  bool is_object() const { return kind() == Kind::kObject; }

  // The content; the kind must be the one named.
  bool as_bool() const;
  int64_t as_int() const;
  uint64_t as_uint() const;            // of kUint
  double as_double() const;            // of kDouble
  const std::string& as_text() const;  // of kString, kBigNumber
  const Array& as_array() const;
  Array& as_array();
  const Object& as_object() const;
  Object& as_object();

  // The member of an object; null if it has none of that name, or this is no object.
  const JsonValue* find(std::string_view name) const;
  JsonValue* find(std::string_view name);

 private:
  struct BigNumber {
    std::string text;
  };
  struct Double {
    double value;
    std::string text;  // empty if it was computed
  };
  struct Members {
    Object members;
    std::shared_ptr<const NameSpellings> names;
  };
  struct NegativeZero {};
  struct SpelledString {
    std::string value;
    std::string text;
  };
  struct Unparsed {
    std::string_view text;
  };
  using SharedString = std::shared_ptr<const SpelledString>;
  std::variant<std::monostate, bool, int64_t, uint64_t, Double, BigNumber, std::string, Array,
               Members, NegativeZero, SharedString, Unparsed>
      content_;
};

struct JsonValue::Member {
  std::string name;
  JsonValue value;
};

}  // namespace ashlar
