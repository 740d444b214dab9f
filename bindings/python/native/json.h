// Python values to JSON text and back. The json module is several times slower on small documents,
// and refuses integers of more than 4,300 digits.
#pragma once

#include <string>
#include <string_view>

#include "python.h"

namespace ashlar::python {

// Bounds the recursion in both directions.
inline constexpr int kMaximumJsonDepth = 1000;

// Appends what json.dumps(value, separators=(",", ":"), ensure_ascii=False) returns, as UTF-8 with
// lone surrogates escaped. Values of other types go to substitute() of _codec.py, with `hook`,
// which may be null.
//   TypeError             a value that JSON does not have, or a dict key that is not a str.
//   InvalidArgumentError  NaN, an infinity, a cycle, or nesting beyond kMaximumJsonDepth.
//   TooLargeError         the text exceeds 1 GiB.
void encode_json(PyObject* value, PyObject* hook, std::string* text);
// Must be called once before encode_json().
void import_codec();

// Parses RFC 8259 text. `key`, unless it is empty, is named in the error. `hook`, unless it is
// null, replaces each dict, innermost first.
//   DecodeError  not JSON, or nested beyond kMaximumJsonDepth.
Ref decode_json(std::string_view text, std::string_view key = {}, PyObject* hook = nullptr);

}  // namespace ashlar::python
