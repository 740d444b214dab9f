#include "convert.h"

#include <algorithm>
#include <cmath>

#include "ashlar/query.h"
#include "json.h"

namespace ashlar::python {
namespace {

// About 3,000 years.
constexpr double kMaximumDurationSeconds = 1e11;

bool is_bytes_like(PyObject* object) {
  return PyBytes_Check(object) || PyByteArray_Check(object) || PyMemoryView_Check(object);
}

bool equals(PyObject* object, const char* ascii) {
  return PyUnicode_Check(object) && PyUnicode_CompareWithASCIIString(object, ascii) == 0;
}

}  // namespace

double to_seconds(PyObject* duration, const char* name) {
  const bool is_number = PyNumber_Check(duration) && !PyBool_Check(duration);
  if (!is_number && !PyObject_HasAttrString(duration, "total_seconds")) {
    fail(PyExc_TypeError, "%s must be seconds or a timedelta, not %U", name,
         type_name(duration).get());
  }
  const Ref number =
      is_number ? Ref::to(duration) : Ref(PyObject_CallMethod(duration, "total_seconds", nullptr));
  const double seconds = PyFloat_AsDouble(number.get());
  if (seconds == -1 && PyErr_Occurred()) throw PythonError();
  return seconds;
}

void refuse_timestamp(PyObject* duration, double seconds) {
  constexpr std::chrono::years kSinceEpochIn2020{50}, kMargin{2};
  const std::chrono::duration<double> length(seconds);
  if (length >= kSinceEpochIn2020 && PyNumber_Check(duration) != 0 &&
      std::chrono::abs(length - std::chrono::system_clock::now().time_since_epoch()) <= kMargin) {
    fail("InvalidArgumentError",
         "a time to live is seconds from now, but this number is a timestamp; pass the time left, "
         "or give expire() a datetime");
  }
}

void require_integer(PyObject* number, const char* name) {
  if (PyBool_Check(number) || PyIndex_Check(number) == 0)
    fail(PyExc_TypeError, "%s must be an int, not %U", name, type_name(number).get());
}

Bytes Bytes::of_other_key(PyObject* key) {
  if (!PyUnicode_Check(key)) {
    if (is_bytes_like(key)) return of_value(key);
    fail(PyExc_TypeError, "expected str or bytes, not %U", type_name(key).get());
  }
  const std::optional<std::string_view> utf8 = utf8_of(key);
  if (!utf8) return Bytes(Ref(PyUnicode_AsEncodedString(key, "utf-8", "surrogateescape")));
  Bytes text;
  text.view_ = *utf8;
  return text;
}

Bytes Bytes::of_value(PyObject* value) {
  if (PyBytes_Check(value)) return Bytes(value);
  // Copied, because another thread could change it during the call.
  if (PyObject_CheckBuffer(value)) return Bytes(Ref(PyBytes_FromObject(value)));
  fail(PyExc_TypeError, "a raw value must be bytes-like, not %U", type_name(value).get());
}

std::string to_string(PyObject* text) {
  return std::string(Bytes::of_key(text).view());
}

std::vector<std::string> to_strings(PyObject* list) {
  const Ref items(PySequence_Tuple(list));
  std::vector<std::string> strings;
  strings.reserve(PyTuple_Size(items.get()));
  for (Py_ssize_t i = 0; i < PyTuple_Size(items.get()); ++i) {
    strings.push_back(to_string(PyTuple_GetItem(items.get(), i)));
  }
  return strings;
}

std::vector<IndexField> to_fields(PyObject* list) {
  std::vector<IndexField> fields;
  for (std::string& path : to_strings(list)) fields.push_back(signed_field(std::move(path)));
  return fields;
}

bool is_mapping(PyObject* object) {
  if (PyDict_CheckExact(object)) return true;
  if (PyUnicode_CheckExact(object) || PyBytes_CheckExact(object) || PyList_CheckExact(object) ||
      PyTuple_CheckExact(object))
    return false;
  const Ref classes(PyImport_ImportModule("collections.abc"));
  const int is_instance =
      PyObject_IsInstance(object, Ref(PyObject_GetAttrString(classes.get(), "Mapping")).get());
  check(is_instance);
  return is_instance != 0;
}

std::vector<std::string> to_paths(PyObject* fields) {
  if (fields == Py_None) return {};
  if (PyUnicode_Check(fields)) return {to_string(fields)};
  if (is_mapping(fields)) fail(PyExc_TypeError, "fields are a str or a list of str, not a dict");
  return to_strings(fields);
}

std::string to_json_text(PyObject* argument, const Codec& codec, Purpose purpose) {
  if (argument == Py_None && purpose == Purpose::kFilter) return {};
  if (PyUnicode_Check(argument)) return to_string(argument);
  if (!is_mapping(argument))
    fail(PyExc_TypeError, "expected str or dict, not %U", type_name(argument).get());
  const Ref dict = PyDict_CheckExact(argument)
                       ? Ref::to(argument)
                       : call_function(reinterpret_cast<PyObject*>(&PyDict_Type), argument);
  Buffer json;
  encode_json(dict.get(), codec, &json.text, purpose);
  return json.text;
}

uint64_t to_count(PyObject* count, const char* name) {
  if (count == Py_None) return UINT64_MAX;
  require_integer(count, name);
  const Py_ssize_t number = PyNumber_AsSsize_t(count, nullptr);  // clips instead of overflowing
  if (number >= 0) return static_cast<uint64_t>(number);
  if (PyErr_Occurred()) throw PythonError();
  fail("InvalidArgumentError", std::string(name) + " must not be negative");
}

std::chrono::milliseconds to_duration(PyObject* duration, const char* name) {
  if (duration == nullptr || duration == Py_None) return {};
  const double seconds = to_seconds(duration, name);
  if (!(seconds > 0 && seconds <= kMaximumDurationSeconds)) {
    fail("InvalidArgumentError",
         std::string(name) + " must be positive and at most 1e11 seconds, or None for no limit");
  }
  return std::chrono::milliseconds(static_cast<int64_t>(std::ceil(seconds * 1000)));
}

std::chrono::milliseconds to_ttl(PyObject* ttl) {
  const std::chrono::milliseconds duration = to_duration(ttl, "ttl");
  if (duration.count() != 0) refuse_timestamp(ttl, std::chrono::duration<double>(duration).count());
  return duration;
}

std::optional<Durability> to_durability(PyObject* durability) {
  if (durability == nullptr || durability == Py_None) return std::nullopt;
  if (equals(durability, "disk")) return Durability::kDisk;
  if (equals(durability, "process")) return Durability::kProcess;
  fail("InvalidArgumentError", "durability must be 'disk' or 'process'");
}

Ref make_bytes(std::string_view bytes) {
  return Ref(PyBytes_FromStringAndSize(bytes.data(), static_cast<Py_ssize_t>(bytes.size())));
}

Ref make_str(std::string_view utf8) {
  return Ref(
      PyUnicode_DecodeUTF8(utf8.data(), static_cast<Py_ssize_t>(utf8.size()), "surrogateescape"));
}

Ref make_value(std::string_view value, std::string_view key, const Codec& codec) {
  return codec.raw ? make_bytes(value) : decode_json(value, key, codec);
}

void match_keywords(const char* function, std::span<const char* const> names, PyObject* keywords,
                    PyObject* const* values, PyObject** matched) {
  for (Py_ssize_t i = 0; i < PyTuple_Size(keywords); ++i) {
    PyObject* const keyword = PyTuple_GetItem(keywords, i);
    const auto name = std::find_if(names.begin(), names.end(),
                                   [&](const char* each) { return equals(keyword, each); });
    if (name == names.end()) {
      fail(PyExc_TypeError, "%s() got an unexpected keyword argument %R", function, keyword);
    }
    if (std::exchange(matched[name - names.begin()], values[i]) != nullptr) {
      fail(PyExc_TypeError, "%s() got multiple values for the argument %R", function, keyword);
    }
  }
}

}  // namespace ashlar::python
