// The methods of Handle that read and write keys.
#include "convert.h"
#include "handle.h"
#include "iterator.h"
#include "json.h"

namespace ashlar::python {
namespace {

// The year 2262, where std::chrono::system_clock ends.
constexpr double kLatestExpirySeconds = 9.2e9;

Status delete_key(Database& database, std::string_view key, const WriteOptions& options) {
  return database.del(key, options);
}
Status delete_key(Transaction& transaction, std::string_view key, const WriteOptions& options) {
  options_for(transaction, options);
  return transaction.del(key);
}

// Returns no reference if the key is absent.
Ref read_value(const Handle& handle, PyObject* key_object, bool as_bytes = false) {
  const Bytes key = Bytes::of_key(key_object);
  Buffer value;
  const Status status =
      run_briefly(handle.scope(), [&](auto& from) { return from.get(key.view(), &value.text); });
  if (status.is(StatusCode::kNotFound)) return {};
  check(status);
  return as_bytes ? make_bytes(value.text) : make_value(value.text, key.view(), handle.codec);
}

void write_value(const Handle& handle, PyObject* key_object, PyObject* value,
                 const WriteOptions& options) {
  const Bytes key = Bytes::of_key(key_object);
  const auto write = [&](std::string_view bytes) {
    check(handle.write_briefly(
        [&](auto& to) { return to.set(key.view(), bytes, options_for(to, options)); }));
  };
  if (handle.codec.raw) return write(Bytes::of_value(value).view());
  Buffer json;
  encode_json(value, handle.codec, &json.text);
  write(json.text);
}

void remove_key(const Handle& handle, PyObject* key_object, const WriteOptions& options) {
  const Bytes key = Bytes::of_key(key_object);
  check(handle.write_briefly([&](auto& from) { return delete_key(from, key.view(), options); }));
}

int contains(PyObject* self, PyObject* key_object) {
  const Bytes key = Bytes::of_key(key_object);
  return check(
      run_briefly(handle_of(self).scope(), [&](auto& in) { return in.exists(key.view()); }));
}

Ref get(PyObject* self, PyObject* const* arguments, Py_ssize_t count, PyObject* keywords) {
  static constexpr Signature<2> kSignature{"get", 1, {"key", "default"}};
  const auto [key, otherwise] = kSignature.match(arguments, count, keywords);
  Ref value = read_value(handle_of(self), key);
  if (value.get() != nullptr) return value;
  return Ref::to(otherwise != nullptr ? otherwise : Py_None);
}

Ref get_bytes(PyObject* self, PyObject* key) {
  Ref value = read_value(handle_of(self), key, true);
  return value.get() != nullptr ? std::move(value) : Ref::none();
}

Ref set(PyObject* self, PyObject* const* arguments, Py_ssize_t count, PyObject* keywords) {
  static constexpr Signature<4> kSignature{"set", 2, {"key", "value", "ttl", "durability"}};
  const auto [key, value, ttl, durability] = kSignature.match(arguments, count, keywords);
  write_value(handle_of(self), key, value, {to_durability(durability), to_ttl(ttl)});
  return Ref::none();
}

Ref del(PyObject* self, PyObject* const* arguments, Py_ssize_t count, PyObject* keywords) {
  static constexpr Signature<2> kSignature{"delete", 1, {"key", "durability"}};
  const auto [key, durability] = kSignature.match(arguments, count, keywords);
  remove_key(handle_of(self), key, {to_durability(durability)});
  return Ref::none();
}

Ref exists(PyObject* self, PyObject* const* arguments, Py_ssize_t count, PyObject* keywords) {
  static constexpr Signature<1> kSignature{"exists", 1, {"key"}};
  return Ref::boolean(contains(self, kSignature.match(arguments, count, keywords)[0]) != 0);
}

[[noreturn]] void fail_for_key(PyObject* key) {
  PyErr_SetObject(PyExc_KeyError, key);
  throw PythonError();
}

Ref get_item(PyObject* self, PyObject* key) {
  Ref value = read_value(handle_of(self), key);
  if (value.get() == nullptr) fail_for_key(key);
  return value;
}

// A null value means `del`.
int assign_item(PyObject* self, PyObject* key, PyObject* value) {
  if (value != nullptr) {
    write_value(handle_of(self), key, value, {});
  } else {
    if (contains(self, key) == 0) fail_for_key(key);
    remove_key(handle_of(self), key, {});
  }
  return 0;
}

Ref encode_value(PyObject* self, PyObject* value) {
  if (handle_of(self).codec.raw) return make_bytes(Bytes::of_value(value).view());
  Buffer json;
  encode_json(value, handle_of(self).codec, &json.text);
  return make_bytes(json.text);
}

Ref decode_value(PyObject* self, PyObject* arguments) {
  PyObject *key, *value;
  int uses_hook;
  parse(arguments, "OSp", &key, &value, &uses_hook);
  const Codec& codec = handle_of(self).codec;
  const Codec plain{.raw = codec.raw, .decimal_type = Ref::to_optional(codec.decimal_type.get())};
  return make_value(view_of_bytes(value), Bytes::of_key(key).view(), uses_hook ? codec : plain);
}

Ref get_many(PyObject* self, PyObject* arguments) {
  PyObject *list, *otherwise;
  int are_unrelated = 0;
  parse(arguments, "OO|p", &list, &otherwise, &are_unrelated);
  const std::vector<std::string> owned = to_strings(list);
  const std::vector<std::string_view> keys(owned.begin(), owned.end());
  const Handle& handle = handle_of(self);
  const Scope scope = handle.scope();
  const auto values = check(run(scope, [&](auto& from) {
    return are_unrelated != 0 && !scope.transaction ? get_each(*scope.connection.database, keys)
                                                    : from.get_many(keys);
  }));
  auto key = keys.begin();
  return make_list(values, [&](const std::optional<std::string>& value) {
    const std::string_view its_key = *key++;
    return value ? make_value(*value, its_key, handle.codec) : Ref::to(otherwise);
  });
}

// `write` is (Batch::Operation, key, value or end of the range, ttl).
void add_write(PyObject* write, Batch* batch) {
  int operation;
  PyObject *key, *value, *ttl;
  if (!PyTuple_Check(write)) fail(PyExc_TypeError, "a write must be a tuple");
  parse(write, "iOOO", &operation, &key, &value, &ttl);
  if (operation == static_cast<int>(Batch::Operation::kSet)) {
    batch->set(Bytes::of_key(key).view(), Bytes::of_value(value).view(), to_ttl(ttl));
  } else if (operation == static_cast<int>(Batch::Operation::kDelete)) {
    batch->del(Bytes::of_key(key).view());
  } else {
    batch->del_range(Bytes::of_key(key).view(), Bytes::of_key(value).view());
  }
}

Ref write_batch(PyObject* self, PyObject* arguments) {
  PyObject *writes, *durability;
  parse(arguments, "O!O", &PyTuple_Type, &writes, &durability);
  const WriteOptions options{to_durability(durability)};
  Batch batch;
  for (Py_ssize_t i = 0; i < PyTuple_Size(writes); ++i) {
    add_write(PyTuple_GetItem(writes, i), &batch);
  }
  check(run(handle_of(self).scope(Access::kWrite),
            [&](auto& to) { return to.write(batch, options_for(to, options)); }));
  return Ref::none();
}

Ref increment(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *amount_object, *ttl;
  parse(arguments, "OOO", &key_object, &amount_object, &ttl);
  require_integer(amount_object, "amount");
  const long long amount = PyLong_AsLongLong(amount_object);
  if (amount == -1 && PyErr_Occurred() != nullptr) throw PythonError();
  const Bytes key = Bytes::of_key(key_object);
  const WriteOptions options{.ttl = to_ttl(ttl)};
  return Ref(PyLong_FromLongLong(check(handle_of(self).write_briefly(
      [&](auto& in) { return in.increment(key.view(), amount, options_for(in, options)); }))));
}

// Takes stored bytes, and None for an absent key.
Ref compare_and_set(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *expected_object, *desired_object, *ttl;
  parse(arguments, "OOOO", &key_object, &expected_object, &desired_object, &ttl);
  const auto optional = [](PyObject* bytes) {
    return bytes == Py_None ? std::nullopt : std::optional(view_of_bytes(bytes));
  };
  const auto expected = optional(expected_object), desired = optional(desired_object);
  const Bytes key = Bytes::of_key(key_object);
  const WriteOptions options{.ttl = to_ttl(ttl)};
  return Ref::boolean(check(handle_of(self).write_briefly([&](auto& in) {
    return in.compare_and_set(key.view(), expected, desired, options_for(in, options));
  })));
}

Ref check_ttl(PyObject* /*self*/, PyObject* ttl) {
  to_ttl(ttl);
  return Ref::none();
}

Ref seconds_left(PyObject* self, PyObject* key_object) {
  const Bytes key = Bytes::of_key(key_object);
  const auto left =
      check(run_briefly(handle_of(self).scope(), [&](auto& in) { return in.ttl(key.view()); }));
  if (!left) return Ref::none();
  return Ref(PyFloat_FromDouble(std::chrono::duration<double>(*left).count()));
}

// Returns the type's number, and a list of (member, value, score).
Ref get_collection(PyObject* self, PyObject* key_object) {
  const Handle& handle = handle_of(self);
  const Bytes key = Bytes::of_key(key_object);
  const CollectionValue collection =
      check(run(handle.scope(), [&](auto& from) { return from.get_collection(key.view()); }));
  const auto make_text = handle.codec.raw ? make_bytes : make_str;
  const Ref elements = make_list(collection.elements, [&](const CollectionValue::Element& each) {
    return Ref(Py_BuildValue("OOd", make_text(each.member).get(), make_text(each.value).get(),
                             each.score));
  });
  return Ref(Py_BuildValue("iO", static_cast<int>(collection.type), elements.get()));
}

Ref persist(PyObject* self, PyObject* key_object) {
  const Bytes key = Bytes::of_key(key_object);
  check(handle_of(self).write_briefly([&](auto& in) { return in.persist(key.view()); }));
  return Ref::none();
}

Ref expire(PyObject* self, PyObject* arguments) {
  PyObject *key_object, *when;
  int is_from_now;
  parse(arguments, "OOp", &key_object, &when, &is_from_now);
  double timestamp = to_seconds(when, "when");
  if (is_from_now != 0) {
    refuse_timestamp(when, timestamp);
    // Python's clock may be a test's.
    const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
    timestamp += now.count();
  }
  if (!(timestamp <= kLatestExpirySeconds)) {
    fail("InvalidArgumentError", "the expiry must be a time before the year 2261");
  }
  const std::chrono::system_clock::time_point at(std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::duration<double>(std::max(timestamp, 0.0))));
  const Bytes key = Bytes::of_key(key_object);
  check(handle_of(self).write_briefly([&](auto& in) { return in.expire(key.view(), at); }));
  return Ref::none();
}

Ref count_keys(PyObject* self, PyObject* prefix_object) {
  const Bytes prefix = Bytes::of_key(prefix_object);
  return make_number(check(run(handle_of(self).scope(), [&](auto& in) {
    const CallScope interruptible(keep_going, time_of_queueing());
    return in.count(prefix.view());
  })));
}

Ref new_key(PyObject* self, PyObject* prefix) {
  const std::string key = to_string(prefix) + new_id();
  return handle_of(self).codec.raw ? make_bytes(key) : make_str(key);
}

// Calls open(database, RangeOptions) or open(transaction, reverse, limit).
template <typename Open>
Ref scan(PyObject* self, Shape shape, int reverse, PyObject* limit, Open&& open) {
  const RangeOptions options{.reverse = reverse != 0, .limit = to_count(limit, "limit")};
  return make_iterator(handle_of(self), shape, [&]<typename Target>(Target& target) {
    if constexpr (std::is_same_v<Target, Database>) {
      return open(target, options);
    } else {
      return open(target, options.reverse, options.limit);
    }
  });
}

Ref scan_range(PyObject* self, PyObject* arguments) {
  PyObject *start, *stop, *limit;
  int reverse;
  parse(arguments, "OOpO", &start, &stop, &reverse, &limit);
  const std::string from = to_string(start), to = to_string(stop);
  return scan(self, Shape::kEntries, reverse, limit,
              [&](auto& in, auto... options) { return in.range(from, to, options...); });
}

template <Shape Other>
Ref scan_prefix(PyObject* self, PyObject* arguments) {
  PyObject *prefix_object, *limit;
  int reverse, keys_only;
  parse(arguments, "OpOp", &prefix_object, &reverse, &limit, &keys_only);
  const std::string prefix = to_string(prefix_object);
  if (keys_only != 0) {
    return scan(self, Shape::kKeys, reverse, limit,
                [&](auto& in, auto... options) { return in.keys(prefix, options...); });
  }
  return scan(self, Other, reverse, limit,
              [&](auto& in, auto... options) { return in.prefix(prefix, options...); });
}

}  // namespace

Methods key_value_methods() {
  constexpr int kFast = METH_FASTCALL | METH_KEYWORDS;
  return {
      method<get>("get", kFast,
                  "get($self, key, default=None)\n--\n\n"
                  "Return the value of the key, or `default` if there is none."),
      method<set>("set", kFast,
                  "set($self, key, value, ttl=None, durability=None)\n--\n\n"
                  "Store the value. It expires after `ttl`, in seconds or as a timedelta."),
      method<del>("delete", kFast,
                  "delete($self, key, durability=None)\n--\n\nDelete the key, if it exists."),
      method<exists>("exists", kFast, "exists($self, key)\n--\n\nReturn whether the key exists."),
      method<encode_value>("_encode", METH_O),
      method<check_ttl>("_check_ttl", METH_O),
      method<decode_value>("_decode"),
      method<get_bytes>("_get_bytes", METH_O),
      method<get_many>("_get_many"),
      method<get_collection>("_get_collection", METH_O),
      method<write_batch>("_write"),
      method<increment>("_increment"),
      method<compare_and_set>("_compare_and_set"),
      method<seconds_left>("_ttl", METH_O),
      method<persist>("_persist", METH_O),
      method<expire>("_expire"),
      method<count_keys>("_count", METH_O),
      method<scan_range>("_range"),
      method<scan_prefix<Shape::kEntries>>("_prefix"),
      method<scan_prefix<Shape::kEntryValues>>("_values"),
      method<new_key>("_new_key", METH_O),
  };
}

std::vector<PyType_Slot> key_value_slots() {
  return {slot<get_item>(Py_mp_subscript), slot<assign_item>(Py_mp_ass_subscript),
          slot<contains>(Py_sq_contains)};
}

}  // namespace ashlar::python
