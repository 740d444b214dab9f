// The native side of ashlar/_keys.py.
#include "ashlar/key.h"
#include "handle.h"

namespace ashlar::python {
namespace {

std::string_view bytes_in(PyObject* bytes) {
  char* data = nullptr;
  Py_ssize_t size = 0;
  check(PyBytes_AsStringAndSize(bytes, &data, &size));
  return {data, static_cast<std::size_t>(size)};
}

KeyPart to_key_part(PyObject* part) {
  if (PyBytes_Check(part)) return std::string(bytes_in(part));
  if (PyTuple_Check(part))
    return Time::Point(std::chrono::milliseconds(PyLong_AsLongLong(PyTuple_GetItem(part, 0))));
  int overflow = 0;
  const int64_t number = PyLong_AsLongLongAndOverflow(part, &overflow);
  if (overflow == 0) return number;
  const uint64_t large = PyLong_AsUnsignedLongLong(part);
  if (PyErr_Occurred() == nullptr) return large;
  PyErr_Clear();
  fail(Status::invalid_argument("an integer in a key must fit into 64 bits"));
}

Ref make_key_part(const KeyPart& part) {
  if (const auto* text = std::get_if<std::string>(&part)) return make_str(*text);
  if (const auto* number = std::get_if<int64_t>(&part)) return Ref(PyLong_FromLongLong(*number));
  if (const auto* large = std::get_if<uint64_t>(&part)) return make_number(*large);
  return make_record(Ref(PyLong_FromLongLong((std::get<Time>(part) - Time()).count())));
}

Ref join_parts(PyObject* /*module*/, PyObject* list) {
  const Py_ssize_t size = PyList_Size(list);
  if (size < 0) throw PythonError();
  std::vector<KeyPart> parts;
  parts.reserve(static_cast<std::size_t>(size));
  for (Py_ssize_t at = 0; at < size; ++at) parts.push_back(to_key_part(PyList_GetItem(list, at)));
  return make_str(join_key(parts));
}

Ref parse_parts(PyObject* /*module*/, PyObject* key) {
  const Result<std::vector<KeyPart>> parts = parse_key(bytes_in(key));
  check(parts.status());
  return make_list(*parts, make_key_part);
}

}  // namespace

Methods key_functions() {
  return {method<join_parts>("join_key", METH_O), method<parse_parts>("parse_key", METH_O)};
}

}  // namespace ashlar::python
