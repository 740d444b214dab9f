// The library's JSON reader and writer, one value at a time. ashlar/json_conversion.h builds the
// conversions of C++ types on them. Programs do not name them.
//
// A function that fails throws an ashlar::Error with kInvalidArgument, which names the path.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#pragma GCC visibility push(default)
namespace ashlar::json_stream {

// A text that is being read. It stands before a value, which exactly one read_…() must take.
class Input;

struct Output {
  std::string text;
  int depth = 0;
  bool names_enumerators = true;
  bool has_enumerator = false;
};

using Read = void (*)(Input& in, void* value);
using Write = void (*)(Output& out, const void* value);
__extension__ using Wide = __int128;

struct Member {
  std::string_view label;  // "name": with its quotes and colon, and without escapes
  std::size_t offset;
  Read read;
  Write write;
};

struct Enumerator {
  std::string_view name;
  Wide value;
};

// kInteger has neither a fraction nor an exponent.
enum class Token : unsigned char { kNull, kBool, kInteger, kReal, kString, kArray, kObject };

// --- Reading ---

// Calls read(in, value) for the one value of the text. Errors start with `key`. Returns whether a
// part of the text may have been left out.
bool read_document(std::string_view key, std::string_view text, Read read, void* value);
Token next_token(Input& in);
// Takes the value only if it is null.
bool read_null(Input& in);
bool read_bool(Input& in);
Wide read_integer(Input& in, Wide least, Wide most);
// A number whose digits a double would lose is an error.
double read_double(Input& in);
float read_float(Input& in);
// The content is valid until the next read.
std::string_view read_string(Input& in);
// Base64, or an array of numbers.
std::string_view read_bytes(Input& in);
// These count units of so many nanoseconds. A time is rounded down, and a duration must be whole.
Wide read_time(Input& in, Wide unit, Wide least, Wide most);
Wide read_duration(Input& in, Wide unit, Wide least, Wide most);
// By its name or number.
Wide read_enumerator(Input& in, std::span<const Enumerator> all);
// It passes over the members that are not listed.
void read_struct(Input& in, std::span<const Member> members, void* object);
// Each call of `element` or `member` must take one value. A name is valid until the next read.
void read_array(Input& in, Read element, void* context);
void read_object(Input& in, void (*member)(Input& in, std::string_view name, void* context),
                 void* context);

// For a tree of values.
struct Number {
  enum class Kind : unsigned char { kInteger, kReal, kInexact } kind;
  Wide integer;  // fits int64_t or uint64_t
  double real;
};
Number read_number(Input& in);
void note_left_out(Input& in);

// The offset of the next value.
std::size_t offset_of(const Input& in);
// Refuses the value at that offset, or its part at `path`, such as ".items[0]". `need` is what the
// C++ type takes, such as "a string", and may be empty.
[[noreturn]] void refuse_value(Input& in, std::size_t offset, std::string_view need,
                               std::string_view path = {}, std::string_view type = {});

// --- Writing ---

void write_integer(Output& out, Wide value);
void write_double(Output& out, double value);
void write_string(Output& out, std::string_view value);
void write_bytes(Output& out, std::span<const std::byte> bytes);
// In the form of ashlar::Time, with any further digits.
void write_time(Output& out, Wide nanoseconds);
// As a number of milliseconds.
void write_duration(Output& out, Wide nanoseconds);
void write_enumerator(Output& out, std::span<const Enumerator> all, Wide value);
void write_struct(Output& out, std::span<const Member> members, const void* object);
// Between these two, a comma follows each element or member, including the last.
void open_container(Output& out, char bracket);
void close_container(Output& out, char bracket);
// Sorts the elements or members that were written from these offsets on, by their text.
void sort_parts(Output& out, std::span<const std::size_t> starts);
// For the value that would be written next.
[[noreturn]] void refuse_writing(const Output& out, std::string_view problem);
// Refuses an object with a name twice.
void check_names(const Output& out);

// Whether both are JSON and have equal values. The order of members does not count.
bool same_document(std::string_view a, std::string_view b);

}  // namespace ashlar::json_stream
#pragma GCC visibility pop
