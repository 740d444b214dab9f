#include <charconv>
#include <cmath>

#include "ashlar/query.h"
#include "immediate.h"
#include "json.h"

namespace ashlar::python {
namespace {

// A list that holds another list many times can be far larger as text than in memory.
constexpr std::size_t kMaximumTextBytes = std::size_t{1} << 30;
// 602 digits. sys.set_int_max_str_digits() cannot restrict conversions of up to 640.
constexpr std::size_t kDirectlyFormattedBits = 2000;

// From _codec.py.
PyObject* substitute_function = nullptr;
PyObject* decimal_function = nullptr;
PyObject* describe_function = nullptr;
PyTypeObject* datetime_type = nullptr;

// The position of a value in its document, for error messages. A substitute has neither a name nor
// an index.
struct Field {
  // Returns a list of names and indexes, outermost first.
  Ref path() const {
    Ref steps(PyList_New(0));
    for (const Field* field = this; field != nullptr; field = field->parent) {
      if (field->name == nullptr && field->index < 0) continue;
      const Ref step = field->name ? Ref::to(field->name) : Ref(PyLong_FromSsize_t(field->index));
      check(PyList_Insert(steps.get(), 0, step.get()));
    }
    return steps;
  }
  Ref description() const { return call_function(describe_function, path().get()); }

  const Field* parent = nullptr;
  int depth = 0;   // of the recursion, which includes substitutes
  int levels = 0;  // of arrays and objects
  PyObject* name = nullptr;
  Py_ssize_t index = -1;
};

class Encoder {
 public:
  Encoder(const Codec& codec, std::string* text, Purpose purpose)
      : codec_(codec),
        hook_(codec.encode_hook.get() ? codec.encode_hook.get() : Py_None),
        decimal_type_(reinterpret_cast<PyTypeObject*>(codec.decimal_type.get())),
        purpose_(purpose),
        text_(*text) {}

  void add(PyObject* value, const Field& field) {
    const unsigned long flags = PyType_GetFlags(Py_TYPE(value));
    if (flags & Py_TPFLAGS_UNICODE_SUBCLASS) {
      add_string(value);
    } else if (value == Py_None) {
      text_ += "null";
    } else if (PyBool_Check(value)) {
      text_ += value == Py_True ? "true" : "false";
    } else if (flags & Py_TPFLAGS_LONG_SUBCLASS) {
      add_integer(value);
    } else if (flags & Py_TPFLAGS_DICT_SUBCLASS) {
      add_object(value, inside(field));
    } else if (flags & Py_TPFLAGS_LIST_SUBCLASS) {
      add_array<PyList_GetItem>(value, inside(field));
    } else if (flags & Py_TPFLAGS_TUPLE_SUBCLASS) {
      add_array<PyTuple_GetItem>(value, inside(field));
    } else if (PyFloat_Check(value)) {
      add_float(PyFloat_AsDouble(value), field);
    } else if (decimal_type_ != nullptr && PyObject_TypeCheck(value, decimal_type_)) {
      const Ref digits =
          call_function(decimal_function, value, field.path().get(), purpose().get());
      text_ += utf8_of(digits.get()).value_or("");
    } else {
      // A hook, or a model's serializer, is the application's code.
      if (hook_ != Py_None || Py_TYPE(value) != datetime_type) require_worker_thread(codec_);
      add(call_function(substitute_function, value, hook_, field.path().get(), purpose().get())
              .get(),
          deeper(field));
    }
    if (text_.size() > kMaximumTextBytes) fail("TooLargeError", "the JSON text exceeds 1 GiB");
  }

 private:
  Ref purpose() const { return Ref(PyLong_FromLong(std::to_underlying(purpose_))); }

  [[noreturn]] static void refuse_depth() {
    fail("InvalidArgumentError", "the value contains itself, or is nested more than " +
                                     std::to_string(kMaximumDocumentDepth) + " deep");
  }
  static Field deeper(const Field& field) {
    if (field.depth == kMaximumJsonDepth) refuse_depth();
    return {&field, field.depth + 1, field.levels};
  }
  static Field inside(const Field& container) {
    Field part = deeper(container);
    if (++part.levels > kMaximumDocumentDepth) refuse_depth();
    return part;
  }

  // Elements are held while they are encoded: a hook or a dict subclass can run any code.
  template <auto GetItem>
  void add_array(PyObject* array, Field element) {
    text_ += '[';
    for (Py_ssize_t i = 0; i < Py_SIZE(array); ++i) {
      if (i > 0) text_ += ',';
      element.index = i;
      add(Ref::to(GetItem(array, i)).get(), element);
    }
    text_ += ']';
  }

  void add_object(PyObject* object, Field member) {
    const Ref members = PyDict_CheckExact(object) ? Ref::to(object) : plain_copy(object);
    text_ += '{';
    PyObject* name = nullptr;
    PyObject* value = nullptr;
    bool is_first = true;
    for (Py_ssize_t position = 0; PyDict_Next(members.get(), &position, &name, &value);) {
      const Ref held_name = Ref::to(name), held_value = Ref::to(value);
      if (!PyUnicode_CheckExact(name) && !PyUnicode_Check(name)) {
        fail(PyExc_TypeError, "the keys of a JSON object must be str, not %U%U",
             type_name(name).get(), member.parent->description().get());
      }
      if (!std::exchange(is_first, false)) text_ += ',';
      member.name = name;
      add_string(name);
      text_ += ':';
      add(value, member);
    }
    text_ += '}';
  }

  // A subclass such as OrderedDict has its own order.
  static Ref plain_copy(PyObject* object) {
    Ref copy(PyDict_New());
    check(PyDict_MergeFromSeq2(copy.get(), Ref(PyMapping_Items(object)).get(), 1));
    return copy;
  }

  void add_string(PyObject* string) {
    text_ += '"';
    if (const std::optional<std::string_view> utf8 = utf8_of(string)) {
      add_utf8(*utf8);
    } else {
      const Py_ssize_t length = PyUnicode_GetLength(string);
      Py_UCS4 previous = 0;
      for (Py_ssize_t i = 0; i < length; ++i) {
        const Py_UCS4 code = PyUnicode_ReadChar(string, i);
        if (std::exchange(previous, code) >> 10 == 0xd800 >> 10 && code >> 10 == 0xdc00 >> 10) {
          fail("InvalidArgumentError",
               "a surrogate pair in a str would be read back as one character; join it with "
               "text.encode('utf-16', 'surrogatepass').decode('utf-16')");
        }
        add_character(code);
      }
    }
    text_ += '"';
  }

  static bool needs_escape(Py_UCS4 code) { return code < 0x20 || code == '"' || code == '\\'; }

  void add_utf8(std::string_view utf8) {
    std::size_t start = 0;
    for (std::size_t i = 0; i < utf8.size(); ++i) {
      const auto code = static_cast<unsigned char>(utf8[i]);
      if (!needs_escape(code)) continue;
      text_ += utf8.substr(start, i - start);
      add_escape(code);
      start = i + 1;
    }
    text_ += utf8.substr(start);
  }

  void add_character(Py_UCS4 code) {
    if (needs_escape(code) || (code >= 0xd800 && code <= 0xdfff)) return add_escape(code);
    static constexpr Py_UCS4 kLeadBits[] = {0x00, 0xc0, 0xe0, 0xf0};
    int following = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    text_ += static_cast<char>(kLeadBits[following] | code >> (6 * following));
    while (following-- > 0) text_ += static_cast<char>(0x80 | (code >> (6 * following) & 0x3f));
  }

  void add_escape(Py_UCS4 code) {
    constexpr std::string_view kCharacters = "\"\\\b\f\n\r\t", kLetters = "\"\\bfnrt";
    text_ += '\\';
    const std::size_t at = kCharacters.find(static_cast<char>(code));
    if (code < 0x80 && at != std::string_view::npos) {
      text_ += kLetters[at];
      return;
    }
    text_ += 'u';
    for (int shift = 12; shift >= 0; shift -= 4) text_ += "0123456789abcdef"[code >> shift & 15];
  }

  void add_float(double number, const Field& field) {
    if (!std::isfinite(number)) {
      fail("InvalidArgumentError",
           "JSON has no NaN or infinity" +
               std::string(utf8_of(field.description().get()).value_or("")));
    }
    // The text of repr(), several times faster.
    const bool is_fixed = number == 0 || (std::abs(number) >= 1e-4 && std::abs(number) < 1e16);
    const auto format = is_fixed ? std::chars_format::fixed : std::chars_format::scientific;
    char digits[32];
    text_.append(digits, std::to_chars(digits, std::end(digits), number, format).ptr - digits);
    if (is_fixed && number == std::trunc(number)) text_ += ".0";
  }

  void add_integer(PyObject* integer) {
    int overflow = 0;
    const long long small = PyLong_AsLongLongAndOverflow(integer, &overflow);
    if (overflow == 0) {
      char digits[24];
      text_.append(digits, std::to_chars(digits, std::end(digits), small).ptr - digits);
      return;
    }
    if (overflow < 0) text_ += '-';
    // int.__abs__ returns a plain int, whatever a subclass overrides.
    const auto absolute = reinterpret_cast<unaryfunc>(PyType_GetSlot(&PyLong_Type, Py_nb_absolute));
    add_digits(Ref(absolute(integer)).get(), 0);
  }

  // Pads with zeros to `width` digits.
  void add_digits(PyObject* natural, std::size_t width) {
    const std::size_t bits =
        PyLong_AsSize_t(Ref(PyObject_CallMethod(natural, "bit_length", nullptr)).get());
    if (bits <= kDirectlyFormattedBits) {
      const Ref string(PyObject_Str(natural));
      const std::string_view digits = utf8_of(string.get()).value_or("");
      if (digits.size() < width) text_.append(width - digits.size(), '0');
      text_ += digits;
      return;
    }
    const std::size_t low_digits = bits * 3 / 20;  // just under half of all digits
    const Ref scale(PyNumber_Power(Ref(PyLong_FromLong(10)).get(),
                                   Ref(PyLong_FromSize_t(low_digits)).get(), Py_None));
    const Ref halves(PyNumber_Divmod(natural, scale.get()));
    add_digits(PyTuple_GetItem(halves.get(), 0), width > low_digits ? width - low_digits : 0);
    add_digits(PyTuple_GetItem(halves.get(), 1), low_digits);
  }

  const Codec& codec_;
  PyObject* const hook_;
  PyTypeObject* const decimal_type_;
  const Purpose purpose_;
  std::string& text_;
};

}  // namespace

void import_codec() {
  const Ref codec(PyImport_ImportModule("ashlar._codec"));
  substitute_function = Ref(PyObject_GetAttrString(codec.get(), "substitute")).release();
  decimal_function = Ref(PyObject_GetAttrString(codec.get(), "decimal_digits")).release();
  describe_function = Ref(PyObject_GetAttrString(codec.get(), "describe_field")).release();
  const Ref datetime(PyImport_ImportModule("datetime"));
  datetime_type = reinterpret_cast<PyTypeObject*>(
      Ref(PyObject_GetAttrString(datetime.get(), "datetime")).release());
}

void encode_json(PyObject* value, const Codec& codec, std::string* text, Purpose purpose) {
  Encoder(codec, text, purpose).add(value, {});
}

}  // namespace ashlar::python
