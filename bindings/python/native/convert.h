// Arguments from Python, and keys and values to Python.
#pragma once

#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/index.h"
#include "ashlar/options.h"
#include "json.h"
#include "python.h"

namespace ashlar::python {

// The bytes of an argument. They stay valid and unchanged without the GIL, for as long as both this
// object and the argument live.
class Bytes {
 public:
  // A bytes-like object, or a str as UTF-8. Escaped surrogates (PEP 383) stand for single bytes.
  static Bytes of_key(PyObject* key) {
    if (PyBytes_CheckExact(key)) return Bytes(key);
    return of_other_key(key);
  }
  // A bytes-like object.
  static Bytes of_value(PyObject* value);

  std::string_view view() const { return view_; }

 private:
  Bytes() = default;
  explicit Bytes(PyObject* bytes) : view_(view_of_bytes(bytes)) {}
  explicit Bytes(Ref bytes) : Bytes(bytes.get()) { copy_ = std::move(bytes); }
  static Bytes of_other_key(PyObject* key);

  std::string_view view_;
  Ref copy_;
};

// An empty string that usually has memory already. Made and destroyed with the GIL.
class Buffer {
 public:
  Buffer() { text.swap(spare()); }
  ~Buffer() {
    Finalization::stop_if_ending_this_thread();
    text.clear();
    if (text.capacity() <= kMaximumKeptBytes) text.swap(spare());
  }
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  std::string text;

 private:
  static constexpr std::size_t kMaximumKeptBytes = std::size_t{1} << 20;
  static std::string& spare() {
    static auto* const kept = new std::string();
    return *kept;
  }
};

// Each takes what Bytes::of_key() takes, or a list of such.
std::string to_string(PyObject* text);
std::vector<std::string> to_strings(PyObject* list);
std::vector<IndexField> to_fields(PyObject* list);
// One field, or a list of fields. None is an empty list.
std::vector<std::string> to_paths(PyObject* fields);
// A filter or an update, from text or a mapping. None is the empty filter.
std::string to_json_text(PyObject* argument, const Codec& codec, Purpose purpose);
bool is_mapping(PyObject* object);
// Refuses a bool too.
void require_integer(PyObject* number, const char* name);
// A natural number; None is UINT64_MAX.
uint64_t to_count(PyObject* count, const char* name);
// A number, or the length of a timedelta.
double to_seconds(PyObject* duration, const char* name);
// Refuses a time to live that is a number within two years of time.time().
void refuse_timestamp(PyObject* duration, double seconds);
// Positive seconds or a timedelta, rounded up; null or None is zero.
std::chrono::milliseconds to_duration(PyObject* duration, const char* name);
std::chrono::milliseconds to_ttl(PyObject* ttl);
// "disk" or "process"; null or None is nullopt.
std::optional<Durability> to_durability(PyObject* durability);

Ref make_bytes(std::string_view bytes);
// Bytes that are not UTF-8 become escaped surrogates, which Bytes::of_key() turns back.
Ref make_str(std::string_view utf8);

Ref make_value(std::string_view value, std::string_view key, const Codec& codec);

inline Ref make_number(uint64_t number) {
  return Ref(PyLong_FromUnsignedLongLong(number));
}

template <typename... Refs>
Ref make_record(const Refs&... fields) {
  return Ref(PyTuple_Pack(sizeof...(fields), fields.get()...));
}

template <typename Elements, typename Make>
Ref make_list(const Elements& elements, Make&& make) {
  Ref list(PyList_New(0));
  for (const auto& element : elements) check(PyList_Append(list.get(), make(element).get()));
  return list;
}

// The parameters of a METH_FASTCALL | METH_KEYWORDS method.
template <std::size_t Count>
struct Signature {
  const char* function;
  std::size_t required;
  std::array<const char*, Count> names;

  // One borrowed reference for each name; null for those that were not given.
  std::array<PyObject*, Count> match(PyObject* const* arguments, Py_ssize_t positional,
                                     PyObject* keywords) const;
};

void match_keywords(const char* function, std::span<const char* const> names, PyObject* keywords,
                    PyObject* const* values, PyObject** matched);

template <std::size_t Count>
std::array<PyObject*, Count> Signature<Count>::match(PyObject* const* arguments,
                                                     Py_ssize_t positional,
                                                     PyObject* keywords) const {
  const auto given = static_cast<std::size_t>(positional);
  if (given > Count) fail(PyExc_TypeError, "%s() takes at most %zu arguments", function, Count);
  std::array<PyObject*, Count> matched{};
  for (std::size_t i = 0; i < Count; ++i) matched[i] = i < given ? arguments[i] : nullptr;
  if (keywords != nullptr) {
    match_keywords(function, names, keywords, arguments + given, matched.data());
  }
  for (std::size_t i = given; i < required; ++i) {
    if (matched[i] != nullptr) continue;
    fail(PyExc_TypeError, "%s() is missing the argument '%s'", function, names[i]);
  }
  return matched;
}

}  // namespace ashlar::python
