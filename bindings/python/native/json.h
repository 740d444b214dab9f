// Python values to JSON text and back. The json module is several times slower on small documents,
// and refuses integers of more than 4,300 digits.
#pragma once

#include <string>
#include <string_view>

#include "python.h"

namespace ashlar::python {

// Bounds the recursion in both directions. Release 0.6.0 stored values of this depth.
inline constexpr int kMaximumJsonDepth = 1000;

// How a handle converts values.
struct Codec {
  Codec copy() const {
    return {raw, Ref::to_optional(encode_hook.get()), Ref::to_optional(decode_hook.get()),
            Ref::to_optional(decimal_type.get())};
  }

  bool raw = false;  // keys and values are bytes, not str and JSON
  Ref encode_hook{};
  Ref decode_hook{};
  Ref decimal_type{};  // if set, it is stored as a number, and read in place of float
};

// What a text is for. _codec.py has the same numbers.
enum class Purpose : unsigned char { kValue, kFilter, kUpdate };

// Appends what json.dumps(value, separators=(",", ":"), ensure_ascii=False) returns, as UTF-8 with
// lone surrogates escaped. Values of other types go to substitute() of _codec.py, with the hook
// and `purpose`.
//   TypeError             a value that JSON does not have, or a dict key that is not a str.
//   InvalidArgumentError  NaN, an infinity, a surrogate pair, a cycle, or nesting beyond
//                         kMaximumDocumentDepth.
//   TooLargeError         the text exceeds 1 GiB.
void encode_json(PyObject* value, const Codec& codec, std::string* text,
                 Purpose purpose = Purpose::kValue);
// Must be called once before encode_json().
void import_codec();

// Parses RFC 8259 text. `key`, unless it is empty, is named in the error. The decode hook
// replaces each dict, innermost first.
//   DecodeError  not JSON, or nested beyond kMaximumJsonDepth.
Ref decode_json(std::string_view text, std::string_view key = {}, const Codec& codec = {});

}  // namespace ashlar::python
